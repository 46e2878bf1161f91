package log

import (
	"fmt"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// ContinuationTag is the tagged field of a partition in which ListOffsets gives gregor recover a Continuation, as JSON.
const ContinuationTag = 26530

// HighWatermarkTag is the tagged field beside it that has the replica's high watermark, in eight bytes.
const HighWatermarkTag = 26539

// CleanSinceTag has the leader epoch since which all elections are known to be clean, in four bytes.
const CleanSinceTag = 26538

// Continuation says how a leader has gone on after it had waited for the remote tier.
type Continuation struct {
	Compared bool             `json:"compared"`
	End      int64            `json:"end"` // the first offset of its own records
	Cut      []CutTransaction `json:"cut,omitempty"`
}

// CutTransaction is a transaction whose marker was lost with the end of a log, and perhaps its last records too.
type CutTransaction struct {
	ProducerID    int64 `json:"producerId"`
	ProducerEpoch int16 `json:"producerEpoch"`
	FirstOffset   int64 `json:"firstOffset"`
	End           int64 `json:"endOffset"` // its records from here on are lost
	Committed     bool  `json:"committed"`
}

// CutAt returns the open transaction of a producer in a log that has lost the records from an offset on.
func (p ProducerState) CutAt(end int64, committed bool) CutTransaction {
	return CutTransaction{
		ProducerID:    p.ProducerID,
		ProducerEpoch: p.ProducerEpoch,
		FirstOffset:   p.CurrentTxnStartOffset,
		End:           end,
		Committed:     committed,
	}
}

func (c CutTransaction) String() string {
	name := fmt.Sprintf("the transaction of producer %d (epoch %d) that began at offset %d", c.ProducerID, c.ProducerEpoch, c.FirstOffset)
	if c.Committed {
		return fmt.Sprintf("%s is committed without the records that it had from offset %d on", name, c.End)
	}
	return name + " is aborted, because the store has no commit of it"
}

// olderCopyFile is empty. It is the only sign that a sound log has taken the place of a longer one, so it must outlast restarts.
const olderCopyFile = "gregor-older-copy"

// MarkOlderCopy notes in the directory of a closed log that a later copy of it has existed, whose records the remote tier may have.
func MarkOlderCopy(fsys vfs.FS, dir string) error {
	if err := vfs.WriteFile(fsys, filepath.Join(dir, olderCopyFile), nil, vfs.Synced); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// IsOlderCopy reports whether the log has the mark of MarkOlderCopy.
func (l *Log) IsOlderCopy() bool {
	_, err := l.fs.Stat(filepath.Join(l.dir, olderCopyFile))
	return err == nil
}

// UnmarkOlderCopy removes that mark.
func (l *Log) UnmarkOlderCopy() error {
	if !l.IsOlderCopy() {
		return nil
	}
	if err := l.fs.Remove(filepath.Join(l.dir, olderCopyFile)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}
