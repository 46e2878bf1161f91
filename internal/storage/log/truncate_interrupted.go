package log

import (
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// truncatingFile is an empty file that exists while a truncation runs. If Open finds it, Open syncs
// the files that the truncation has changed.
//
// A process may be killed after it has truncated a file, but before it has synced the file. The
// next process sees the short file in the page cache, and would normally not sync it. A later power
// failure could then bring back the removed records, even between new ones.
//
// truncatingFile itself needs no sync, because after a power failure Open sees the real content of
// the disk.
const truncatingFile = "gregor-truncating" + vfs.TmpSuffix

// markTruncation creates truncatingFile, before a truncation changes any segment. It ignores a full
// disk, which must not prevent the truncation that frees space.
func (l *Log) markTruncation() error {
	f, err := l.fs.Create(filepath.Join(l.dir, truncatingFile))
	if logio.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// unmarkTruncation removes truncatingFile once the truncation is durable.
func (l *Log) unmarkTruncation() {
	// If the file stays, the next Open merely does two needless syncs.
	_ = logio.RemoveFile(l.fs, filepath.Join(l.dir, truncatingFile))
}

// syncInterruptedTruncation syncs the log's files if the previous process was killed during a
// truncation. The names argument is the sorted listing of the log's directory. Only the directory
// and the last segment need a sync, because a truncation removes all later segments before it
// shortens a file.
func (l *Log) syncInterruptedTruncation(names []fs.DirEntry) error {
	if !hasFile(names, truncatingFile) {
		return nil
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return err
	}
	for _, e := range slices.Backward(names) {
		if _, suffix, ok := logfile.ParseSegmentName(e.Name()); ok && suffix == logfile.LogSuffix {
			return logio.SyncFile(l.fs, filepath.Join(l.dir, e.Name()))
		}
	}
	return nil
}

// settingAsideFile is an empty marker file. It exists during a truncation that must keep the
// removed segments, by moving them to a -stray directory.
//
// The marker protects these segments in a power failure. A truncation begins by lowering the
// recovery point and removing producer snapshots. After that, recovery can no longer tell the
// offset gaps of a compacted log from lost records, and would delete the segments that follow a
// gap. If recovery finds the marker, it moves them to a -stray directory instead.
//
// The power may fail again, so the marker stays until a truncation has finished moving its
// segments, or the broker has stopped cleanly.
const settingAsideFile = "gregor-setting-aside"

func (l *Log) markSettingAside() error {
	if err := vfs.WriteFile(l.fs, filepath.Join(l.dir, settingAsideFile), nil, vfs.Unsynced); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func (l *Log) unmarkSettingAside() {
	// Ignore errors. If the file stays, recovery at worst moves segments to a -stray directory
	// instead of deleting them.
	_ = logio.RemoveFile(l.fs, filepath.Join(l.dir, settingAsideFile))
}

func (l *Log) wasSettingAside() bool { return vfs.Exists(l.fs, filepath.Join(l.dir, settingAsideFile)) }
