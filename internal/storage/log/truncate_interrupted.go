package log

import (
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// truncatingFile is an empty file that exists while a truncation runs. If Open finds it, Open does
// the truncation's syncs.
//
// A process may be killed after it has cut a file, but before it has synced the file. The next
// process sees the short file in the page cache, and normally syncs nothing after a mere kill. A
// later power failure could then bring back the removed records, even between new ones.
//
// The marker itself needs no sync, because after a power failure Open sees the real content of the
// disk. Its .tmp suffix makes every release remove it.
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

// syncInterruptedTruncation makes the changes of a truncation durable that a kill has interrupted.
// names is the sorted listing of the log's directory. Only the last segment needs a sync, because a
// truncation removes all later segments before it cuts a file.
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

// settingAsideFile is an empty file that exists while a truncation sets whole segments aside.
//
// A truncation first lowers the recovery point and removes snapshots. After a power failure at that
// point, gaps from compaction look like lost records, and recovery would delete the segments after
// them. With this marker, recovery sets these segments aside instead. The power may fail again, so
// the marker stays until such a truncation completes or the broker has stopped cleanly.
const settingAsideFile = "gregor-setting-aside"

func (l *Log) markSettingAside() error {
	if err := vfs.WriteFile(l.fs, filepath.Join(l.dir, settingAsideFile), nil, vfs.Unsynced); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func (l *Log) unmarkSettingAside() {
	// If the file stays, recovery merely sets aside segments that it would otherwise delete.
	_ = logio.RemoveFile(l.fs, filepath.Join(l.dir, settingAsideFile))
}

func (l *Log) wasSettingAside() bool { return vfs.Exists(l.fs, filepath.Join(l.dir, settingAsideFile)) }
