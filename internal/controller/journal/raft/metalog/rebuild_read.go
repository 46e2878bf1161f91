package metalog

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Stored summarizes the files of a metadata log that ReadStored has read.
type Stored struct {
	// End and Epoch are the highest end offset and leader epoch in any file or file name. Batches
	// that follow damaged data count too.
	End   int64
	Epoch int32
	// Voters is the newest voter set in the log. If the log has none, it contains the ids from
	// quorum-state.
	Voters []journal.Voter
	// IsCommitted is true if the whole log is known to be committed. That holds for the log of an
	// observer, which stores only committed records.
	IsCommitted bool
	// IsJoining is true if the log belongs to a voter that had not finished joining the quorum.
	// Such a log may lack records that the voter once acknowledged.
	IsJoining bool
	// Damage describes each unreadable part that would keep a node from opening the log.
	Damage []string
}

// ReadStored salvages as much as possible from a metadata log that no process is using, without
// changing it. It calls the load function with each snapshot, newest first, until a call succeeds.
// It then calls the commit function with every valid batch, even those before the snapshot or after
// a damaged segment.
func ReadStored(fsys vfs.FS, dir string, load func(journal.Snapshot) error, commit func(journal.Batch)) (Stored, error) {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return Stored{}, err
	}
	r := storedReader{fs: fsys, dir: dir, commit: commit}
	for _, c := range slices.Backward(checkpointsIn(files)) {
		r.notePosition(c.End, c.Epoch)
		err := r.readSnapshot(c, load)
		if err == nil {
			break
		}
		r.Damage = append(r.Damage, err.Error())
	}
	bases := segmentsIn(files)
	for i, base := range bases {
		r.notePosition(base, 0)
		last := i == len(bases)-1
		err := r.readSegment(base, last)
		if err != nil && (last || bases[i+1] > r.snapshotEnd) {
			r.Damage = append(r.Damage, err.Error())
		}
	}
	state, _, err := ReadQuorumState(fsys, dir)
	if err != nil {
		r.Damage = append(r.Damage, err.Error())
	}
	r.notePosition(0, state.LeaderEpoch)
	r.Voters, r.IsCommitted = r.voters.Voters, state.Observer
	r.IsJoining = state.Joining != nil
	if len(r.Voters) == 0 {
		for _, v := range state.CurrentVoters {
			r.Voters = append(r.Voters, journal.Voter{ID: v.VoterID})
		}
	}
	return r.Stored, nil
}

type storedReader struct {
	Stored
	fs          vfs.FS
	dir         string
	commit      func(journal.Batch)
	snapshotEnd int64
	voters      VoterSet
}

func (r *storedReader) notePosition(end int64, epoch int32) {
	r.End, r.Epoch = max(r.End, end), max(r.Epoch, epoch)
}

func (r *storedReader) readSnapshot(c Checkpoint, load func(journal.Snapshot) error) error {
	s, voters, err := OpenCheckpoint(r.fs, r.dir, c)
	if err != nil {
		return err
	}
	// Skip the snapshot at offset 0. It holds only bootstrap records, which take effect when the
	// first leader appends them to the log.
	if c.End > 0 {
		if err := load(s); err != nil {
			return err
		}
	}
	r.snapshotEnd, r.voters = c.End, voters
	return nil
}

// readSegment reads a segment up to its first invalid batch. A torn write at the end of the last
// segment is no error.
func (r *storedReader) readSegment(base int64, last bool) error {
	s, err := openBatchFile(r.fs, logfile.SegmentPath(r.dir, base, logfile.LogSuffix))
	if err != nil {
		return err
	}
	defer s.close()
	for pos, end := int64(0), base; pos < s.size; {
		b, err := s.readValid(pos)
		if errors.Is(err, ErrBadBatch) && last && isTorn(&segment{log: s.file, size: s.size}, pos, end) {
			return nil
		}
		if err == nil && (b.BaseOffset() != end || b.LeaderEpoch() > MaxEpoch) {
			err = fmt.Errorf("%w: it says offset %d and epoch %d", ErrBadBatch, b.BaseOffset(), b.LeaderEpoch())
		}
		if err == nil {
			err = r.deliver(b)
		}
		if err != nil {
			return fmt.Errorf("%s at position %d, offset %d: %w", s.file.Name(), pos, end, err)
		}
		pos, end = pos+int64(len(b)), b.NextOffset()
	}
	return nil
}

// isTorn reports whether the invalid bytes at pos in the last segment come from a write that a
// crash interrupted, rather than from corruption.
func isTorn(seg *segment, pos, offset int64) bool {
	next, damaged, err := findBatch(seg, pos+1, offset)
	if err == nil && damaged {
		damaged, err = isDamage(seg, pos, next, offset)
	}
	return err == nil && !damaged
}

func (r *storedReader) deliver(raw record.Batch) error {
	b, err := journal.Decode(slices.Clone(raw)) // cloned, because r.commit may keep the batch
	if err != nil {
		return err
	}
	if b.Offset >= r.snapshotEnd {
		if r.voters, _, err = VotersAfter(raw, r.voters); err != nil {
			return err
		}
	}
	r.notePosition(raw.NextOffset(), b.Epoch)
	r.commit(b)
	return nil
}
