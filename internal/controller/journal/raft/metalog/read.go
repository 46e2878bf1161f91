package metalog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sort"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Read returns the batch of an entry.
func (e *Entry) Read() (record.Batch, error) {
	if e.data != nil {
		return e.data, nil
	}
	return readEntries([]Entry{*e})
}

// readEntries reads the batches of consecutive entries from disk, with one read for each segment.
// Every entry has its batch on disk, because the batch is written before the entry is added in
// memory.
func readEntries(entries []Entry) ([]byte, error) {
	var batches []byte
	for len(entries) > 0 {
		n, size := 0, 0
		for n < len(entries) && entries[n].seg == entries[0].seg {
			size += int(entries[n].Size)
			n++
		}
		batches = append(batches, make([]byte, size)...)
		if err := readFromSegment(entries[:n], batches[len(batches)-size:]); err != nil {
			return nil, err
		}
		entries = entries[n:]
	}
	return batches, nil
}

// readFromSegment fills buf with the batches of consecutive entries in one segment, and verifies
// their checksums.
func readFromSegment(entries []Entry, buf []byte) error {
	file := entries[0].seg.log
	if _, err := file.ReadAt(buf, entries[0].pos); err != nil {
		return fmt.Errorf("%s at position %d: %w", file.Name(), entries[0].pos, err)
	}
	for _, e := range entries {
		if err := record.Batch(buf[:e.Size]).CheckCRC(); err != nil {
			return fmt.Errorf("%w: %s at position %d, offset %d: %v", journal.ErrCorrupt, file.Name(), e.pos, e.Offset, err)
		}
		buf = buf[e.Size:]
	}
	return nil
}

// Decode returns the entry's batch in the form that a journal.Handler receives. stored contains the
// batch's bytes if the caller has them; if it is empty, Decode reads them.
func (e *Entry) Decode(stored record.Batch) (b journal.Batch, err error) {
	if len(stored) == 0 {
		if stored, err = e.Read(); err != nil {
			return b, err
		}
	}
	if b, err = journal.Decode(stored); err != nil {
		return b, fmt.Errorf("%w: %s at position %d: %v", journal.ErrCorrupt, e.seg.log.Name(), e.pos, err)
	}
	// The checksum covers neither the base offset nor the epoch, so take them from the in-memory
	// entry.
	b.Offset, b.LastOffset, b.Epoch = e.Offset, e.End()-1, e.Epoch
	return b, nil
}

// Fetch answers a replica's fetch of the metadata log with the batches between from.Offset and
// upTo. Only the first batch may exceed maxBytes. If the replica needs a snapshot or has a
// diverging log, the result says so instead. s is the leader's current status.
func (l *Log) Fetch(s journal.Status, from journal.FetchPosition, upTo int64, maxBytes int) (journal.LogRead, error) {
	r := journal.LogRead{HighWatermark: s.Committed, StartOffset: s.StartOffset}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.snapshot.Epoch < s.Epoch && s.Committed <= l.EndOfEpoch(s.Epoch-1).Offset {
		// Until it has committed a batch of its own epoch, a new leader's high watermark may be
		// lower than its predecessor's. Report it as unknown, because Apache Kafka halts if the
		// high watermark decreases.
		r.HighWatermark = -1
	}
	checked := from.LastEpoch >= 0 && from.Offset > 0
	if from.Offset < 0 || !checked && from.Offset > l.EndOffset() {
		return r, fmt.Errorf("%w: %d, the end is %d", journal.ErrOffsetOutOfRange, from.Offset, l.EndOffset())
	}
	if from.Offset < l.snapshot.End || checked && from.LastEpoch < l.snapshot.Epoch {
		r.Snapshot = new(l.snapshot.ID())
		return r, nil
	}
	if end := l.EndOfEpoch(from.LastEpoch); checked && (end.Epoch != from.LastEpoch || end.Offset < from.Offset) {
		r.Diverging = &end
		return r, nil
	}
	i := sort.Search(len(l.entries), func(i int) bool { return l.entries[i].End() > from.Offset })
	end := i
	for size := 0; end < len(l.entries); end++ {
		size += int(l.entries[end].Size)
		if l.entries[end].End() > upTo || end > i && size > maxBytes {
			break
		}
	}
	var err error
	r.Records, err = l.lastRead.read(l.entries[i:end])
	return r, err
}

// EndOfEpoch returns the log's highest epoch that is at most the given epoch, and the offset at
// which it ends. If no entry qualifies, it returns the snapshot's epoch and end.
func (l *Log) EndOfEpoch(epoch int32) journal.EpochEnd {
	i := sort.Search(len(l.entries), func(i int) bool { return l.entries[i].Epoch > epoch })
	if i > 0 {
		return journal.EpochEnd{Epoch: l.entries[i-1].Epoch, Offset: l.entries[i-1].End()}
	}
	return journal.EpochEnd{Epoch: l.snapshot.Epoch, Offset: l.snapshot.End}
}

// ReadSnapshot returns up to maxBytes of a snapshot file from position on, and the size of the
// file.
func (l *Log) ReadSnapshot(id journal.SnapshotID, position int64, maxBytes int) (data []byte, sizeBytes int64, err error) {
	c := Checkpoint{End: id.End, Epoch: id.Epoch}
	l.mu.RLock()
	newer := c.End > l.snapshot.End
	l.mu.RUnlock()
	if newer || c.End <= 0 || c.Epoch < 0 {
		return nil, 0, fmt.Errorf("%w: %s", journal.ErrSnapshotNotFound, c.Name())
	}
	f, err := l.fs.Open(filepath.Join(l.dir, c.Name()))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, fmt.Errorf("%w: %s", journal.ErrSnapshotNotFound, c.Name())
	}
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, 0, err
	}
	if position < 0 || position >= size {
		return nil, size, fmt.Errorf("%w: %d, the file has %d bytes", journal.ErrPositionOutOfRange, position, size)
	}
	data = make([]byte, min(int64(min(max(maxBytes, 1), maxPartBytes)), size-position))
	if _, err := f.ReadAt(data, position); err != nil && err != io.EOF {
		return nil, size, err
	}
	return data, size, nil
}

// maxPartBytes limits the bytes that one call of ReadSnapshot returns.
const maxPartBytes = 8 << 20

// batchFile is a segment or snapshot that is open for a scan of its batches.
type batchFile struct {
	*record.Scanner
	file vfs.File
	size int64
}

func openBatchFile(fsys vfs.FS, path string) (*batchFile, error) {
	file, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	size, err := file.Size()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &batchFile{record.NewScanner(file, logfile.ScanChunk), file, size}, nil
}

func (f *batchFile) close() {
	f.Scanner.Close()
	_ = f.file.Close() // The file was only read.
}

// readValid is like validBatch, but returns the whole batch. The next read overwrites the result.
func (f *batchFile) readValid(pos int64) (record.Batch, error) {
	if _, _, err := validBatch(f.Scanner, pos, f.size); err != nil {
		return nil, err
	}
	return f.Batch(pos, f.size)
}
