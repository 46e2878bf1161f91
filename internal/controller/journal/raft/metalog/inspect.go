package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Summary describes the metadata log in a directory.
type Summary struct {
	// Used is true if the log has been part of a quorum: it contains records, a snapshot beyond
	// offset 0, or an epoch in quorum-state. The snapshot that Format writes does not count.
	Used bool
	// Damaged is true if a file is invalid, in which case the other fields are incomplete. Opening
	// the log reports the details.
	Damaged bool

	EndOffset int64
	LastEpoch int32
	// The caller of Inspect may name a batch that it knows to be committed. Contradicts is true if
	// the log has a different batch at the same offset.
	Contradicts bool

	// Voters is the newest voter set in the log, whether committed or not. It is empty for a static
	// quorum.
	Voters []journal.Voter
	// FormerVoters lists the voters that gregor recover has left out of the quorum, and that have
	// not been added again.
	FormerVoters []journal.Voter

	// ClusterID comes from quorum-state. It is empty unless a gregor observer created that file.
	ClusterID string
	// LastVoters contains the sorted ids of the voters at the time of this node's last election.
	LastVoters []int32
	// Observer is true if the node wrote the log as an observer.
	Observer bool
}

// Inspect summarizes the metadata log in dir, which is metadata.log.dir. It takes no lock, changes
// nothing, and does not verify the checksums of metadata records. A directory without a log yields
// the zero Summary. Only I/O failures are returned as errors; damage is reported in the Summary.
func Inspect(fsys vfs.FS, dir string, mark journal.Mark) (Summary, error) {
	i := inspection{fs: fsys, dir: filepath.Join(dir, TopicDir), mark: mark}
	err := i.run()
	i.Voters = i.voters.Voters
	// Ignore the error. The Raft engine reads this file again at startup, and warns if it cannot.
	i.FormerVoters, _ = ReadFormerVoters(fsys, i.dir)
	switch {
	case errors.Is(err, journal.ErrCorrupt):
		i.Used, i.Damaged = true, true
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return Summary{}, err
	}
	return i.Summary, nil
}

type inspection struct {
	Summary
	fs     vfs.FS
	dir    string
	mark   journal.Mark
	voters VoterSet
}

func (i *inspection) run() error {
	files, err := i.fs.ReadDir(i.dir)
	if err != nil {
		return err
	}
	if err := i.readState(); err != nil {
		return err
	}
	if found := checkpointsIn(files); len(found) > 0 {
		if err := i.readSnapshot(found[len(found)-1]); err != nil {
			return err
		}
	}
	bases := segmentsIn(files)
	for len(bases) > 1 && bases[1] <= i.EndOffset {
		bases = bases[1:]
	}
	for _, base := range bases {
		if err := i.readSegment(base); err != nil {
			return err
		}
	}
	return nil
}

func (i *inspection) readState() error {
	state, _, err := ReadQuorumState(i.fs, i.dir)
	if err != nil {
		return err
	}
	i.Used, i.ClusterID, i.Observer = state.LeaderEpoch > 0, state.ClusterID, state.Observer
	i.LastVoters = state.VoterIDs()
	return nil
}

func (i *inspection) readSnapshot(c Checkpoint) error {
	header, err := readCheckpointHeader(i.fs, filepath.Join(i.dir, c.Name()))
	if err != nil {
		return err
	}
	i.voters, i.EndOffset, i.LastEpoch = header.voters, c.End, c.Epoch
	i.Used = i.Used || c.End > 0
	i.Contradicts = c.End > i.mark.Offset && c.Epoch < i.mark.Epoch
	return nil
}

// readSegment reads a segment up to its first invalid batch. It sets i.Damaged if that batch is
// known to have been committed.
func (i *inspection) readSegment(base int64) error {
	s, err := openBatchFile(i.fs, logfile.SegmentPath(i.dir, base, logfile.LogSuffix))
	if err != nil {
		return err
	}
	defer s.close()
	i.Used = i.Used || s.size > 0
	for pos, next := int64(0), base; pos < s.size; {
		b, length, err := s.Header(pos, s.size)
		if err == nil && b.IsControl() {
			b, err = s.Batch(pos, s.size)
		}
		if err != nil && !record.IsBadBatch(err) && !errors.Is(err, record.ErrOldMagic) {
			return err
		}
		if err != nil || b.BaseOffset() != next || b.IsControl() && b.CheckCRC() != nil {
			// The log is known to be committed up to i.mark.Offset. An invalid batch at or below
			// that offset is therefore damage, and not a write that a crash interrupted.
			i.Damaged = i.Damaged || i.EndOffset <= i.mark.Offset && !i.mark.IsZero()
			return nil
		}
		i.add(b)
		pos, next = pos+length, b.NextOffset()
	}
	return nil
}

func (i *inspection) add(b record.Batch) {
	if !i.mark.IsZero() && b.BaseOffset() <= i.mark.Offset && i.mark.Offset <= b.LastOffset() {
		i.Contradicts = i.mark != journal.Mark{Offset: b.LastOffset(), Epoch: b.LeaderEpoch(), TimestampMs: b.MaxTimestamp()}
	}
	if b.BaseOffset() < i.EndOffset {
		return // The snapshot covers this batch.
	}
	i.EndOffset, i.LastEpoch = b.NextOffset(), b.LeaderEpoch()
	voters, _, err := VotersAfter(b, i.voters)
	i.voters, i.Damaged = voters, i.Damaged || err != nil
}
