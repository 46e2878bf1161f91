package metalog

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// ReportAside logs a warning that a backup copy of the metadata log was saved in the directory
// name, and stores the reason in that directory.
func ReportAside(fsys vfs.FS, logger *slog.Logger, name, why string) {
	_ = logfile.WriteSetAsideReason(fsys, name, why) // Tools list the copy even without a reason.
	logger.Warn("set a copy of the metadata log aside", "copy", name, "cause", why,
		"action", "if the cluster has all its topics, remove the copy with "+logfile.RemoveSetAsideCommand+"; "+
			"otherwise stop the controllers, and give it to gregor recover --config FILE with --from")
}

// AsideName returns a unique path for a backup of the metadata log in dir. The caller appends the
// suffix "-stray". Both Apache Kafka and gregor then treat the backup as a stray partition, which
// they neither open nor delete.
func AsideName(dir string) string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // rand.Read never fails.
	return fmt.Sprintf("%s.%x", dir, id)
}

// CopyAside makes a durable backup of a log's directory, and returns the path of the backup. It
// copies the files into a directory named like a deleted partition, and renames that at the end. So
// a crash cannot leave an incomplete backup under the final name.
func CopyAside(fsys vfs.FS, dir string) (string, error) {
	removeIncompleteCopies(fsys, filepath.Dir(dir))
	name := AsideName(dir)
	part, complete := name+logfile.DeleteDirSuffix, name+logfile.StrayDirSuffix
	err := copyDir(fsys, dir, part)
	if err == nil {
		err = fsys.Rename(part, complete)
	}
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(dir))
	}
	if err != nil {
		return "", errors.Join(err, fsys.RemoveAll(part))
	}
	return complete, nil
}

// removeIncompleteCopies removes the -delete directories left by an interrupted CopyAside. The
// usual cleanup of such directories is not enough, because it runs only on brokers, and only in
// log.dirs. Errors are ignored, because leftovers only waste space.
func removeIncompleteCopies(fsys vfs.FS, parent string) {
	entries, _ := fsys.ReadDir(parent)
	for _, entry := range entries {
		if name := entry.Name(); strings.HasPrefix(name, TopicDir+".") && strings.HasSuffix(name, logfile.DeleteDirSuffix) {
			_ = fsys.RemoveAll(filepath.Join(parent, name))
		}
	}
}

// copyDir copies the files of a log to a new directory, and syncs them. It leaves out snapshots
// that are still being written.
func copyDir(fsys vfs.FS, from, to string) error {
	files, err := fsys.ReadDir(from)
	if err != nil {
		return err
	}
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	for _, f := range files {
		if f.IsDir() || strings.HasSuffix(f.Name(), ".part") || strings.HasSuffix(f.Name(), ".tmp") {
			continue
		}
		if err := copyFile(fsys, filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil {
			return err
		}
	}
	return fsys.SyncDir(to)
}

func copyFile(fsys vfs.FS, from, to string) error {
	source, err := fsys.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	size, err := source.Size()
	if err != nil {
		return err
	}
	target, err := fsys.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(target, 0), io.NewSectionReader(source, 0, size))
	if err == nil {
		err = target.Sync()
	}
	return errors.Join(err, target.Close())
}
