package metalog

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// A snapshot file has batches like the log, with offsets from 0: a control batch with the header,
// the records of the state, and a control batch with the footer. A file without a footer is
// incomplete.

// snapshotBatchBytes is the approximate size of a snapshot's batches.
const snapshotBatchBytes = 64 << 10

// WriteCheckpoint atomically and durably writes the snapshot s into the log directory dir. voters
// is the voter set at the snapshot's end, which is stored only with kraft.version 1 (KIP-853).
func WriteCheckpoint(fsys vfs.FS, dir string, c Checkpoint, voters VoterSet, s journal.Snapshot, nowMs int64) error {
	w := checkpointWriter{epoch: c.Epoch, nowMs: nowMs, values: s.Values}
	w.header = snapshotHeader{lastContainedMs: s.TimestampMs, raftIndex: c.Index, voters: voters}
	return w.writeFile(WithoutRetries(fsys), filepath.Join(dir, c.Name()), vfs.AtomicOptions{Suffix: ".part"})
}

type checkpointWriter struct {
	header snapshotHeader
	values iter.Seq2[[]byte, error]
	file   *vfs.AtomicFile
	offset int64
	epoch  int32
	nowMs  int64
}

func (w *checkpointWriter) writeFile(fsys vfs.FS, path string, o vfs.AtomicOptions) (err error) {
	if w.file, err = vfs.CreateAtomic(fsys, path, o); err != nil {
		return err
	}
	defer w.file.Abort()
	if err := w.writeBatches(); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return w.file.Commit()
}

func (w *checkpointWriter) writeBatches() error {
	head := record.NewBuilder(w.options(true))
	head.Append(w.nowMs, record.AppendControlKey(nil, record.ControlSnapshotHeader), w.header.append(nil))
	if set := w.header.voters; set.Version > 0 {
		set.appendRecords(head, w.nowMs, true)
	}
	if err := w.flush(head); err != nil {
		return err
	}
	b := record.NewBuilder(w.options(false))
	for value, err := range w.values {
		if err != nil {
			return err
		}
		b.Append(w.nowMs, nil, value)
		if b.Len() >= snapshotBatchBytes {
			if err := w.flush(b); err != nil {
				return err
			}
			b.Reset(w.options(false))
		}
	}
	if err := w.flush(b); err != nil {
		return err
	}
	foot := record.NewBuilder(w.options(true))
	foot.Append(w.nowMs, record.AppendControlKey(nil, record.ControlSnapshotFooter), record.SnapshotFooter{}.AppendTo(nil))
	return w.flush(foot)
}

func (w *checkpointWriter) options(control bool) record.BuilderOptions {
	return record.BuilderOptions{BaseOffset: w.offset, LeaderEpoch: w.epoch, Control: control}
}

func (w *checkpointWriter) flush(b *record.Builder) error {
	if b.Count() == 0 {
		return nil
	}
	w.offset += int64(b.Count())
	_, err := w.file.Write(b.BuildShared())
	return err
}

// readCheckpointHeader reads the first batch of a snapshot file, which contains the header and the
// voter set.
func readCheckpointHeader(fsys vfs.FS, path string) (h snapshotHeader, err error) {
	s, err := openBatchFile(fsys, path)
	if err != nil {
		return h, err
	}
	defer s.close()
	b, _, err := validBatch(s.Scanner, 0, s.size)
	if err == nil && !b.IsControl() {
		err = errors.New("no control batch")
	}
	if err == nil {
		b, err = s.Batch(0, s.size)
	}
	if err != nil {
		return h, fmt.Errorf("%w: %s at position 0: %v", journal.ErrCorrupt, path, err)
	}
	first := true
	for r, err := range b.RecordsWithin(journal.MaxBatchBytes) {
		if err == nil {
			err = h.read(r, first)
		}
		if err != nil {
			return h, fmt.Errorf("%w: %s does not begin with a snapshot header: %v", journal.ErrCorrupt, path, err)
		}
		first = false
	}
	if first {
		return h, fmt.Errorf("%w: %s begins with an empty batch", journal.ErrCorrupt, path)
	}
	h.epoch = b.LeaderEpoch()
	return h, nil
}

func (h *snapshotHeader) read(r record.Record, first bool) error {
	_, kind, err := record.ParseControlKey(r.Key)
	if err != nil {
		return err
	}
	if (kind == record.ControlSnapshotHeader) != first {
		return fmt.Errorf("record of type %s", kind)
	}
	if first {
		*h, err = parseSnapshotHeader(r.Value)
		return err
	}
	h.voters, _, err = h.voters.with(kind, r.Value)
	return err
}

// readCheckpoint yields the record values in a snapshot file. It yields an error if the file is
// damaged or has no footer.
func readCheckpoint(fsys vfs.FS, path string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		err := walkCheckpoint(fsys, path, func(v []byte) bool { return yield(v, nil) })
		if err != nil {
			yield(nil, err)
		}
	}
}

func walkCheckpoint(fsys vfs.FS, path string, visit func([]byte) bool) error {
	s, err := openBatchFile(fsys, path)
	if err != nil {
		return err
	}
	defer s.close()
	footer := false
	for pos := int64(0); pos < s.size; {
		b, err := s.readValid(pos)
		if err != nil && !errors.Is(err, ErrBadBatch) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: %s at position %d: %v", journal.ErrCorrupt, path, pos, err)
		}
		b = slices.Clone(b) // visit may keep the values, and the scanner reuses its buffer.
		for r, err := range b.Records() {
			if err != nil {
				return fmt.Errorf("%w: %s at position %d: %v", journal.ErrCorrupt, path, pos, err)
			}
			if b.IsControl() {
				_, kind, _ := record.ParseControlKey(r.Key)
				footer = kind == record.ControlSnapshotFooter
			} else if !visit(r.Value) {
				return nil
			}
		}
		pos += int64(len(b))
	}
	if !footer {
		return fmt.Errorf("%w: %s ends without a snapshot footer", journal.ErrCorrupt, path)
	}
	return nil
}

// VerifyCheckpoint reads a whole snapshot file, and returns an error if it is damaged or
// incomplete. It returns the Raft index in the file's header, which is 0 if Apache Kafka wrote the
// file.
func VerifyCheckpoint(fsys vfs.FS, path string) (index uint64, err error) {
	header, err := readCheckpointHeader(fsys, path)
	if err != nil {
		return 0, err
	}
	return header.raftIndex, walkCheckpoint(fsys, path, func([]byte) bool { return true })
}

// LoadSnapshot passes the newest snapshot to the handler. It skips a snapshot at offset 0, which
// holds the bootstrap records of kafka-storage. Those take effect only when the first leader
// appends them to the log.
func (l *Log) LoadSnapshot(h journal.Handler) error {
	if l.snapshot.End == 0 {
		return nil
	}
	s, _, err := OpenCheckpoint(l.fs, l.dir, l.snapshot)
	if err != nil {
		return err
	}
	return h.Load(s)
}

// OpenCheckpoint returns a snapshot of the log in dir, and the voters at its end. The records are
// read only when the caller iterates over Values.
func OpenCheckpoint(fsys vfs.FS, dir string, c Checkpoint) (journal.Snapshot, VoterSet, error) {
	path := filepath.Join(dir, c.Name())
	header, err := readCheckpointHeader(fsys, path)
	return journal.Snapshot{
		LastOffset: c.End - 1, Epoch: c.Epoch, TimestampMs: header.lastContainedMs, Values: readCheckpoint(fsys, path),
	}, header.voters, err
}
