package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// Summary is what the metadata log of a directory holds.
type Summary struct {
	// Used says that the log has been part of a quorum: it has records or a snapshot of some, or has known an epoch. The
	// snapshot that Format writes does not count.
	Used bool
	// Damaged says that a file cannot be understood, so the other fields are incomplete. Opening the log tells more.
	Damaged bool

	EndOffset int64
	LastEpoch int32
	// Contradicts says that the log has another batch in the place of the mark that Inspect was given.
	Contradicts bool

	// Voters are those that the log itself names (kraft.version 1), committed or not. A static quorum has none.
	Voters []journal.Voter
	// FormerVoters are those that a recovery has left out, and that are not back yet.
	FormerVoters []journal.Voter

	// The rest is from quorum-state.
	ClusterID  string  // empty unless an observer of gregor has written the file
	LastVoters []int32 // sorted: the voters when this node last took part in an election
	Observer   bool    // the node did not vote when it wrote the log
}

// Inspect reads the metadata log in dir, which is metadata.log.dir, without a lock and without a change. It looks only at the headers
// of the batches with metadata records. A directory without a log has the zero Summary. Errors are those of the disk.
func Inspect(fsys vfs.FS, dir string, mark journal.Mark) (Summary, error) {
	i := inspection{fs: fsys, dir: filepath.Join(dir, TopicDir), mark: mark}
	err := i.run()
	i.Voters = i.voters.Voters
	i.FormerVoters, _ = ReadFormerVoters(fsys, i.dir) // takeBack warns of an error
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

// readSegment reads up to the first batch that is invalid. Whether that is a torn write or damage is decided when the log is opened.
func (i *inspection) readSegment(base int64) error {
	s, err := openBatchFile(i.fs, filepath.Join(i.dir, segmentName(base, ".log")))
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
			i.Damaged = i.Damaged || i.EndOffset <= i.mark.Offset && !i.mark.IsZero() // a committed batch is not torn
			return nil
		}
		i.add(b)
		pos, next = pos+length, b.NextOffset()
	}
	return nil
}

func (i *inspection) add(b record.Batch) {
	if !i.mark.IsZero() && b.BaseOffset() <= i.mark.Offset && i.mark.Offset <= b.LastOffset() {
		i.Contradicts = i.mark != journal.Mark{Offset: b.LastOffset(), Epoch: b.LeaderEpoch(), TimestampMs: b.BaseTimestamp()}
	}
	if b.BaseOffset() < i.EndOffset {
		return // the snapshot has it
	}
	i.EndOffset, i.LastEpoch = b.NextOffset(), b.LeaderEpoch()
	voters, _, err := VotersAfter(b, i.voters)
	i.voters, i.Damaged = voters, i.Damaged || err != nil
}
