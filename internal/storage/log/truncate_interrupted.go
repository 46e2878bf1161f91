package log

import (
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A process may be killed after a truncation has cut a file, and before it has synced that. The next start sees the short file in the
// page cache, and does not sync what only a kill has left. A later power failure would bring the removed records back, even between
// new ones. So an empty file says that a truncation runs, and a start that finds it makes up for the syncs.
//
// The file itself needs no sync: after a power failure the start sees what is on disk. Its suffix makes any start remove it.
const truncatingFile = "gregor-truncating" + vfs.TmpSuffix

// markTruncation is called before a truncation changes a file. A disk that has no room even for an empty file must not stop the
// truncation that frees it.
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

// unmarkTruncation is called when the truncation is on disk.
func (l *Log) unmarkTruncation() {
	_ = logio.RemoveFile(l.fs, filepath.Join(l.dir, truncatingFile)) // a mark that stays costs the next start two syncs
}

// syncInterruptedTruncation syncs what a truncation of the last process has done. names are the files in the log's directory, sorted.
// A truncation cuts a file only after it has removed all later segments.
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

// settingAsideFile says that a truncation is setting whole segments aside. A truncation first lowers the recovery point and removes the
// snapshots, so after a power failure the gaps of a compaction look like lost records. The start then sets aside what follows a gap,
// and does not delete it. The file stays until such a truncation has ended or the broker has stopped cleanly, because
// the power may fail again.
const settingAsideFile = "gregor-setting-aside"

func (l *Log) markSettingAside() error {
	if err := vfs.WriteFile(l.fs, filepath.Join(l.dir, settingAsideFile), nil, vfs.Unsynced); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func (l *Log) unmarkSettingAside() {
	_ = logio.RemoveFile(l.fs, filepath.Join(l.dir, settingAsideFile)) // a mark that stays only keeps more records
}

func (l *Log) wasSettingAside() bool { return vfs.Exists(l.fs, filepath.Join(l.dir, settingAsideFile)) }
