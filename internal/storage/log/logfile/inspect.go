package logfile

import (
	"encoding/binary"
	"errors"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logio"
)

// Inspection describes a log that is not open; see Inspect.
type Inspection struct {
	TopicID        [16]byte // zero if partition.metadata is missing or damaged
	CreatedMs      int64    // when partition.metadata was written
	EndOffset      int64
	LatestEpoch    int32 // LatestEpoch is the newest leader epoch, or -1.
	NextProducerID int64 // NextProducerID is above every producer id found in the log.
	SizeBytes      int64
	// Tiered is true if the log's gregor-remote-part file confirms that it uses tiered storage.
	Tiered        bool
	StartsEarlier bool // the first leader epoch starts before the first local segment

	openTxns map[int64]bool // openTxns holds the ids of the producers with an open transaction.
}

// HasOpenTxn reports whether a transaction lacks its marker.
func (in *Inspection) HasOpenTxn() bool { return len(in.openTxns) > 0 }

// maxAssignedProducerID is above every producer id that a controller assigns. Inspect ignores
// higher ids, because a client can put any id into a batch, and could otherwise make the ids look
// exhausted.
const maxAssignedProducerID = 1 << 62

// Inspect reads the directory of a partition that is not in use, and changes nothing. It reads only
// the batches after the newest producer snapshot, and skips damaged files without an error.
func Inspect(fsys vfs.FS, dir string) (Inspection, error) {
	in := Inspection{LatestEpoch: -1, openTxns: map[int64]bool{}}
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return in, err
	}
	var bases, snapshots []int64 // Both are ascending, because ReadDir sorts by name.
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return in, err
		}
		base, suffix, _ := ParseSegmentName(e.Name())
		switch {
		case suffix == LogSuffix:
			bases = append(bases, base)
			in.SizeBytes += info.Size()
		case suffix == SnapshotSuffix:
			snapshots = append(snapshots, base)
		case e.Name() == PartitionMetadataFile:
			in.CreatedMs = info.ModTime().UnixMilli()
		}
	}
	if in.TopicID, err = inspectFile(fsys, filepath.Join(dir, PartitionMetadataFile), DecodePartitionMetadata); err != nil {
		return in, err
	}
	note, err := inspectFile(fsys, filepath.Join(dir, RemoteNoteFile), DecodeRemoteNote)
	if err != nil {
		return in, err
	}
	in.Tiered = note.Confirmed
	epochs, err := inspectFile(fsys, filepath.Join(dir, EpochCheckpointFile), DecodeEpochCheckpoint)
	if err != nil {
		return in, err
	}
	if len(epochs) > 0 {
		in.LatestEpoch = epochs[len(epochs)-1].Epoch
		in.StartsEarlier = len(bases) > 0 && epochs[0].Start < bases[0]
	}
	from, err := in.readProducers(fsys, dir, snapshots)
	if err != nil {
		return in, err
	}
	for i, base := range bases {
		if i+1 < len(bases) && bases[i+1] <= from {
			continue
		}
		in.EndOffset = base
		if err := in.readBatches(fsys, dir, base, from); err != nil {
			return in, err
		}
	}
	return in, nil
}

// inspectFile decodes a small file. A missing or damaged one gives the zero value.
func inspectFile[T any](fsys vfs.FS, path string, decode func(string, []byte) (T, error)) (T, error) {
	var none T
	b, err := logio.ReadFile(fsys, path)
	if logio.IsNotExist(err) || errors.Is(err, record.ErrCorrupt) {
		return none, nil
	}
	if err != nil {
		return none, err
	}
	value, err := decode(path, b)
	if err != nil {
		return none, nil
	}
	return value, nil
}

// readProducers reads the newest producer snapshot that is not damaged, and returns its offset.
func (in *Inspection) readProducers(fsys vfs.FS, dir string, snapshots []int64) (int64, error) {
	for i := len(snapshots) - 1; i >= 0; i-- {
		producers, err := inspectFile(fsys, SegmentPath(dir, snapshots[i], SnapshotSuffix), DecodeSnapshot)
		if err != nil {
			return 0, err
		}
		if producers == nil {
			continue
		}
		for _, p := range producers {
			in.noteProducer(p.ProducerID)
			in.noteTxn(p.ProducerID, p.TxnFirstOffset >= 0)
		}
		return snapshots[i], nil
	}
	return 0, nil
}

func (in *Inspection) noteProducer(id int64) {
	if id < maxAssignedProducerID {
		in.NextProducerID = max(in.NextProducerID, id+1)
	}
}

func (in *Inspection) noteTxn(producerID int64, isOpen bool) {
	if isOpen {
		in.openTxns[producerID] = true
	} else {
		delete(in.openTxns, producerID)
	}
}

// readBatches updates the Inspection from the batches of a segment, up to the first invalid batch.
// It uses the segment's index to skip the offsets below the from argument.
func (in *Inspection) readBatches(fsys vfs.FS, dir string, base, from int64) error {
	f, err := fsys.Open(SegmentPath(dir, base, LogSuffix))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	s := record.NewScanner(f, 64<<10)
	defer s.Close()
	pos := indexedBefore(fsys, dir, base, from, size)
	if pos > 0 {
		if _, _, err := s.Check(pos, size); err != nil {
			pos = 0 // The index is damaged, so read from the start of the segment.
		}
	}
	for pos < size {
		b, n, err := s.Check(pos, size)
		if record.IsBadBatch(err) || errors.Is(err, record.ErrOldMagic) {
			return nil
		}
		if err != nil {
			return err
		}
		in.EndOffset, in.LatestEpoch = max(in.EndOffset, b.NextOffset()), max(in.LatestEpoch, b.LeaderEpoch())
		in.noteProducer(b.ProducerID())
		if b.IsTransactional() {
			in.noteTxn(b.ProducerID(), !b.IsControl())
		}
		pos += n
	}
	return nil
}

// indexedBefore returns the position of the last batch that a segment's index lists before an
// offset, or 0.
func indexedBefore(fsys vfs.FS, dir string, base, offset, size int64) (pos int64) {
	// Without an index, the whole segment is read.
	index, _ := logio.ReadFile(fsys, SegmentPath(dir, base, IndexSuffix))
	for ; len(index) >= 8; index = index[8:] {
		at, next := base+int64(binary.BigEndian.Uint32(index)), int64(binary.BigEndian.Uint32(index[4:]))
		if at >= offset || next < pos || next >= size {
			break
		}
		pos = next
	}
	return pos
}
