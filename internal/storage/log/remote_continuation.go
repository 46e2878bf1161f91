package log

import (
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/producer"
)

// ContinuationTag is the tagged field of a partition in which ListOffsets gives gregor recover a Continuation, as JSON.
const ContinuationTag = 26530

// HighWatermarkTag is the tagged field beside it that has the replica's high watermark, in eight bytes.
const HighWatermarkTag = 26539

// CleanSinceTag has the leader epoch since which all elections are known to be clean, in four bytes.
const CleanSinceTag = 26538

// Continuation says how a leader has gone on after it had waited for the remote tier.
type Continuation struct {
	Compared bool                      `json:"compared"`
	End      int64                     `json:"end"` // the first offset of its own records
	Cut      []producer.CutTransaction `json:"cut,omitempty"`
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
