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

// ReportAside says that a log was set aside, in the server's log and in the copy.
func ReportAside(fsys vfs.FS, logger *slog.Logger, name, why string) {
	_ = logfile.WriteSetAsideReason(fsys, name, why) // the copy is listed without it too
	logger.Warn("set a copy of the metadata log aside", "copy", name, "cause", why,
		"action", "if the cluster has all its topics, remove the copy with "+logfile.RemoveSetAsideCommand+"; "+
			"otherwise stop the controllers, and give it to gregor recover --config FILE with --from")
}

// AsideName returns a new name for a log that is set aside, without its suffix. With -stray it is that of a stray partition: Apache
// Kafka and gregor both start with such a directory, and neither deletes it.
func AsideName(dir string) string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return fmt.Sprintf("%s.%x", dir, id)
}

// CopyAside copies the directory of a log, and returns the name of the copy. Until it is complete it is named like a deleted
// partition, so that a crash cannot leave an incomplete copy under the final name.
func CopyAside(fsys vfs.FS, dir string) (string, error) {
	removeIncompleteCopies(fsys, filepath.Dir(dir))
	name := AsideName(dir)
	part, complete := name+"-delete", name+"-stray"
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

// removeIncompleteCopies removes what a crash during copyAside has left. Nothing else does that on a controller, or in a
// metadata.log.dir outside log.dirs. A failure costs only space.
func removeIncompleteCopies(fsys vfs.FS, parent string) {
	entries, _ := fsys.ReadDir(parent)
	for _, entry := range entries {
		if name := entry.Name(); strings.HasPrefix(name, TopicDir+".") && strings.HasSuffix(name, "-delete") {
			_ = fsys.RemoveAll(filepath.Join(parent, name))
		}
	}
}

// copyDir copies the files of a log to a new directory, and syncs them. It leaves out snapshots that are still being written.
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
	defer source.Close()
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
