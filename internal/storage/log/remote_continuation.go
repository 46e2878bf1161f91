package log

import (
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/producer"
)

// ContinuationTag is a tagged field of a partition in a ListOffsets response. It carries a
// Continuation as JSON, for the command "gregor recover".
const ContinuationTag = 26530

// HighWatermarkTag is a tagged field of a partition in a ListOffsets response. It carries the
// replica's high watermark in eight bytes.
const HighWatermarkTag = 26539

// CleanSinceTag is a tagged field of a partition in a ListOffsets response. It carries a four-byte
// leader epoch. The partition is known to have had no unclean election since that epoch.
const CleanSinceTag = 26538

// Continuation describes where a new leader of a tiered partition has resumed writing. It applies
// to a leader that first had to find out whether the remote store has newer records than its own
// log.
type Continuation struct {
	Compared bool                      `json:"compared"`
	End      int64                     `json:"end"` // End is the offset at which the leader's new records begin.
	Cut      []producer.CutTransaction `json:"cut,omitempty"`
}

// olderCopyFile is an empty file which records that a log was replaced by an older, shorter copy,
// such as a backup. The copy looks intact, so after a restart only this file shows that records are
// missing.
const olderCopyFile = "gregor-older-copy"

// MarkOlderCopy marks the closed log in dir as an outdated copy, such as a backup. The partition
// once had newer records, and the remote tier may still contain them.
func MarkOlderCopy(fsys vfs.FS, dir string) error {
	if err := vfs.WriteFile(fsys, filepath.Join(dir, olderCopyFile), nil, vfs.Synced); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// IsOlderCopy reports whether MarkOlderCopy has marked the log as outdated, because a longer log of
// the partition has existed.
func (l *Log) IsOlderCopy() bool {
	_, err := l.fs.Stat(filepath.Join(l.dir, olderCopyFile))
	return err == nil
}

// UnmarkOlderCopy durably removes the mark that MarkOlderCopy has set.
func (l *Log) UnmarkOlderCopy() error {
	if !l.IsOlderCopy() {
		return nil
	}
	if err := l.fs.Remove(filepath.Join(l.dir, olderCopyFile)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}
