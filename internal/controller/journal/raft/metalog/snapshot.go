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

// A snapshot file has batches like the log, with offsets from 0: a control batch with the header, the records of the state, and
// a control batch with the footer. A file without a footer is incomplete.

// snapshotBatchBytes is the approximate size of a snapshot's batches.
const snapshotBatchBytes = 64 << 10

// WriteCheckpoint writes a snapshot under a temporary name, syncs it and renames it. voters are those at that offset; they are
// written if they come from the log (KIP-853).
func WriteCheckpoint(fsys vfs.FS, dir string, c Checkpoint, voters VoterSet, s journal.Snapshot, nowMs int64) error {
	fsys = WithoutRetries(fsys)
	final := filepath.Join(dir, c.Name())
	part := final + ".part"
	f, err := fsys.Create(part)
	if err != nil {
		return err
	}
	w := checkpointWriter{file: f, epoch: c.Epoch, nowMs: nowMs}
	err = w.write(snapshotHeader{lastContainedMs: s.TimestampMs, raftIndex: c.Index, voters: voters}, s.Values)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return errors.Join(fmt.Errorf("%s: %w", part, err), fsys.Remove(part))
	}
	if err := fsys.Rename(part, final); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

type checkpointWriter struct {
	file   vfs.File
	pos    int64
	offset int64
	epoch  int32
	nowMs  int64
}

func (w *checkpointWriter) write(header snapshotHeader, values iter.Seq2[[]byte, error]) error {
	head := record.NewBuilder(w.options(true))
	head.Append(w.nowMs, record.AppendControlKey(nil, record.ControlSnapshotHeader), header.append(nil))
	if set := header.voters; set.Version > 0 {
		head.Append(w.nowMs, record.AppendControlKey(nil, record.ControlKRaftVersion), record.KRaftVersion{KRaftVersion: set.Version}.AppendTo(nil))
		head.Append(w.nowMs, record.AppendControlKey(nil, record.ControlKRaftVoters), set.record().AppendTo(nil))
	}
	if err := w.flush(head); err != nil {
		return err
	}
	b := record.NewBuilder(w.options(false))
	for value, err := range values {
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
	batch := b.BuildShared()
	_, err := w.file.WriteAt(batch, w.pos)
	w.pos += int64(len(batch))
	return err
}

// readCheckpointHeader reads the first batch of a snapshot: its header, and the voters at that offset.
func readCheckpointHeader(fsys vfs.FS, path string) (h snapshotHeader, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return h, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return h, err
	}
	s := record.NewScanner(f, scanBytes)
	defer s.Close()
	b, _, err := validBatch(s, 0, size)
	if err == nil && !b.IsControl() {
		err = errors.New("no control batch")
	}
	if err == nil {
		b, err = s.Batch(0, size)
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

// readCheckpoint returns the values of a snapshot, and an error if the file is damaged or has no footer.
func readCheckpoint(fsys vfs.FS, path string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		stopped, err := walkCheckpoint(fsys, path, func(v []byte) bool { return yield(v, nil) })
		if err != nil && !stopped {
			yield(nil, err)
		}
	}
}

func walkCheckpoint(fsys vfs.FS, path string, visit func([]byte) bool) (stopped bool, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	s := record.NewScanner(f, scanBytes)
	defer s.Close()
	footer := false
	for pos := int64(0); pos < size; {
		_, _, err := validBatch(s, pos, size)
		var b record.Batch
		if err == nil {
			b, err = s.Batch(pos, size)
		}
		if err != nil && !errors.Is(err, ErrBadBatch) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return false, err
		}
		if err != nil {
			return false, fmt.Errorf("%w: %s at position %d: %v", journal.ErrCorrupt, path, pos, err)
		}
		b = slices.Clone(b) // visit may keep the values
		for r, err := range b.Records() {
			if err != nil {
				return false, fmt.Errorf("%w: %s at position %d: %v", journal.ErrCorrupt, path, pos, err)
			}
			if b.IsControl() {
				_, kind, _ := record.ParseControlKey(r.Key)
				footer = kind == record.ControlSnapshotFooter
			} else if !visit(r.Value) {
				return true, nil
			}
		}
		pos += int64(len(b))
	}
	if !footer {
		return false, fmt.Errorf("%w: %s ends without a snapshot footer", journal.ErrCorrupt, path)
	}
	return false, nil
}

// VerifyCheckpoint reads a whole snapshot file, and returns an error if it is damaged or incomplete.
// It returns the Raft index in the file's header, which is 0 if Apache Kafka wrote the file.
func VerifyCheckpoint(fsys vfs.FS, path string) (index uint64, err error) {
	header, err := readCheckpointHeader(fsys, path)
	if err != nil {
		return 0, err
	}
	_, err = walkCheckpoint(fsys, path, func([]byte) bool { return true })
	return header.raftIndex, err
}

// LoadSnapshot passes the newest snapshot to the handler. It skips the snapshot at offset 0, whose
// records are not part of the state; see FirstRecords.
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
