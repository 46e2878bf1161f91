package feed

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/metadata/codec"
	"gregor/internal/tiered/catalog"
)

// SnapshotFile is the name of the snapshot in a log directory. It is a plain file, because Apache
// Kafka ignores unknown files in a log directory, but refuses to start with an unknown
// subdirectory.
//
// The snapshot is a sequence of frames, each with a length, a CRC32C, a kind and the content. The
// frames are:
//
//  1. A header frame.
//  2. For each partition of __remote_log_metadata, a frame with the read position, followed by
//     frames with chunks of the partition's state.
//  3. An end frame, which proves that the file is complete.
const SnapshotFile = "remote-log-metadata-snapshot"

const (
	headerFrame byte = iota
	positionFrame
	chunkFrame
	endFrame
)

const (
	// snapshotVersion must be raised when the catalog supports a new kind of record, because older
	// snapshots were built without such records.
	snapshotVersion = 1
	frameHeadBytes  = 8
	// saveAfterRecords is the minimum number of new records before a running broker writes a
	// snapshot.
	saveAfterRecords = 1000
)

// worthSaving reports whether enough new records have been read from __remote_log_metadata to write
// another snapshot. The cost of a snapshot grows with the number of remote segments. Waiting for at
// least one record per ten segments keeps the cost per record constant. The caller holds mu.
func (f *Feed) worthSaving() bool {
	return f.unsaved >= saveAfterRecords && f.unsaved >= f.segments()/10 && !f.catchingUp()
}

// catchingUp reports whether a partition of __remote_log_metadata is being read for the first time.
// The caller holds mu.
func (f *Feed) catchingUp() bool {
	return slices.ContainsFunc(f.shards, func(s *shard) bool { return !s.loaded && s.confirmed() })
}

func (f *Feed) saveWhenDue() {
	for {
		select {
		case <-f.saveDue:
		case <-f.ctx.Done():
			return
		}
		f.mu.Lock()
		due := f.worthSaving()
		f.mu.Unlock()
		if due {
			f.save()
		}
	}
}

// saveAtClose writes a final snapshot at shutdown. It skips the write if there are few new records
// relative to the snapshot's size, because the next start can replay those cheaply.
func (f *Feed) saveAtClose() {
	f.mu.Lock()
	due := f.unsaved > f.segments()/100
	f.mu.Unlock()
	if due {
		f.save()
	}
}

// savedShard is the state of one partition of __remote_log_metadata, as captured for the snapshot
// file.
type savedShard struct {
	position int64
	last     batchMark
	views    []catalog.View
}

// save writes the snapshot to the first log directory where the write succeeds, and removes the
// snapshots in other directories. It holds no lock while it writes.
func (f *Feed) save() {
	if f.o.Dirs == nil {
		return
	}
	f.mu.Lock()
	if slices.ContainsFunc(f.shards, func(s *shard) bool { return s.missed.from > 0 }) {
		f.mu.Unlock()
		// Some records of __remote_log_metadata were deleted before this broker could read them, so
		// its state may still list segments that are gone. Do not write a snapshot. It would not
		// record that anything was missed, so after a restart these segments would stay listed
		// forever.
		return
	}
	id := f.topicID
	var shards []savedShard
	for _, s := range f.shards {
		shards = append(shards, savedShard{position: s.position, last: s.last, views: s.state.Views()})
	}
	f.unsaved = 0
	f.mu.Unlock()

	var failures error
	dirs := f.o.Dirs()
	for i, dir := range dirs {
		err := writeSnapshot(f.o.FS, filepath.Join(dir, SnapshotFile), id, shards)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		for _, other := range slices.Concat(dirs[:i], dirs[i+1:]) {
			// Ignore errors. If an older snapshot remains in another directory, the next start at
			// worst replays more of __remote_log_metadata.
			_ = f.o.FS.Remove(filepath.Join(other, SnapshotFile))
		}
		return
	}
	if failures != nil {
		f.o.Logger.Warn("cannot write the snapshot of the remote segments, so the next start reads more of their topic",
			"error", failures.Error())
	}
}

func writeSnapshot(fsys vfs.FS, path string, id metadata.UUID, shards []savedShard) error {
	file, err := vfs.CreateAtomic(fsys, path, vfs.AtomicOptions{Durability: vfs.Synced})
	if err != nil {
		return err
	}
	defer file.Abort()
	if err := writeFrames(file, id, shards); err != nil {
		return err
	}
	return file.Commit()
}

func writeFrames(out io.Writer, id metadata.UUID, shards []savedShard) error {
	w := bufio.NewWriterSize(out, 256<<10)
	table := crc32.MakeTable(crc32.Castagnoli)
	// The writer keeps its first error, and Flush returns it.
	frame := func(kind byte, content []byte) {
		head := make([]byte, frameHeadBytes+1)
		head[frameHeadBytes] = kind
		binary.BigEndian.PutUint32(head, uint32(1+len(content)))
		binary.BigEndian.PutUint32(head[4:], crc32.Update(crc32.Checksum(head[frameHeadBytes:], table), table, content))
		_, _ = w.Write(head)
		_, _ = w.Write(content)
	}
	frame(headerFrame, header(id, len(shards)))
	for _, s := range shards {
		var e codec.Encoder
		e.Int64(s.position)
		e.Bool(s.last.known)
		e.Int64(s.last.base)
		e.Int32(int32(s.last.crc))
		frame(positionFrame, e.B)
		for _, view := range s.views {
			for chunk := range view.Chunks() {
				frame(chunkFrame, chunk)
			}
		}
	}
	frame(endFrame, nil)
	return w.Flush()
}

func header(id metadata.UUID, partitions int) []byte {
	var e codec.Encoder
	e.Int16(snapshotVersion)
	e.UUID(id)
	e.Int32(int32(partitions))
	return e.B
}

// loadShards returns the state of each partition of __remote_log_metadata, from the first usable
// snapshot file. If there is no such file, the states are empty.
func (f *Feed) loadShards(topic *metadata.Topic) []*shard {
	var dirs []string
	if f.o.Dirs != nil {
		dirs = f.o.Dirs()
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, SnapshotFile)
		shards, err := f.readSnapshot(path, topic)
		if err == nil {
			return shards
		}
		if !errors.Is(err, fs.ErrNotExist) && f.ctx.Err() == nil {
			f.o.Logger.Warn("cannot use the snapshot of the remote segments, so this broker reads their whole topic",
				"file", path, "error", err.Error())
		}
	}
	shards := make([]*shard, len(topic.Partitions))
	for i := range shards {
		shards[i] = newShard(int32(i))
	}
	return shards
}

func (f *Feed) readSnapshot(path string, topic *metadata.Topic) ([]*shard, error) {
	file, err := f.o.FS.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	frames := frameReader{r: bufio.NewReaderSize(io.NewSectionReader(file, 0, size), 256<<10), left: size}
	kind, content, err := frames.next()
	if err != nil {
		return nil, err
	}
	if kind != headerFrame || !slices.Equal(content, header(topic.ID, len(topic.Partitions))) {
		return nil, errors.New("it is of another topic id, number of partitions or version")
	}
	var shards []*shard
	for f.ctx.Err() == nil {
		kind, content, err := frames.next()
		switch {
		case err != nil:
		case kind == endFrame && len(shards) == len(topic.Partitions):
			return shards, nil
		case kind == positionFrame:
			s := newShard(int32(len(shards)))
			shards = append(shards, s)
			err = s.readPosition(content)
		case kind == chunkFrame && len(shards) > 0:
			err = shards[len(shards)-1].state.Load(content)
		default:
			err = fmt.Errorf("unexpected frame of kind %d", kind)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, ErrClosed
}

func (s *shard) readPosition(content []byte) error {
	d := codec.Decoder{B: content}
	s.position = d.Int64()
	s.last.known = d.Bool()
	s.last.base = d.Int64()
	s.last.crc = uint32(d.Int32())
	return d.End()
}

type frameReader struct {
	r    io.Reader
	left int64 // unread bytes in the file
	buf  []byte
}

// next reads the next frame and verifies its checksum. The content is valid until the next call.
func (r *frameReader) next() (kind byte, content []byte, err error) {
	var head [frameHeadBytes]byte
	if _, err := io.ReadFull(r.r, head[:]); err != nil {
		return 0, nil, fmt.Errorf("it is incomplete: %w", err)
	}
	r.left -= frameHeadBytes
	size := int64(binary.BigEndian.Uint32(head[:]))
	if size == 0 || size > r.left {
		return 0, nil, fmt.Errorf("it is damaged: a frame has %d bytes, and %d are left", size, r.left)
	}
	r.buf = slices.Grow(r.buf[:0], int(size))[:size]
	if _, err := io.ReadFull(r.r, r.buf); err != nil {
		return 0, nil, err
	}
	r.left -= size
	if crc32.Checksum(r.buf, crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(head[4:]) {
		return 0, nil, errors.New("it is damaged: a checksum is wrong")
	}
	return r.buf[0], r.buf[1:], nil
}
