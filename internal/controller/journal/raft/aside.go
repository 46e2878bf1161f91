package raft

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
)

const asideForRecovery = "the controllers have a log that gregor recover has made"

// aside makes a copy of a log before a leader's records replace some that cannot be rebuilt. If the disk has no room for it, the
// node leaves its log as it is, and tries again later.
type aside struct {
	copied batchID // the last batch of the log when it was copied
	pause  int     // ticks after the last failure
	left   int     // ticks until the next attempt
}

// maxAsidePause limits the ticks between two attempts. Each may fill the disk for a moment, so they get rarer.
const maxAsidePause = 60 * electionTicks

func (a *aside) tick() { a.left = max(a.left-1, 0) }

// ensure reports whether there is a copy of the log as it is now.
func (a *aside) ensure(o *Options, l *metaLog, why string) bool {
	last := l.idAt(l.endOffset())
	if last.end == 0 || last == a.copied {
		return true
	}
	if a.left > 0 {
		return false
	}
	name, err := copyAside(withoutRetries(l.fs), l.dir)
	if err != nil {
		a.pause = min(max(2*a.pause, electionTicks), maxAsidePause)
		a.left = a.pause
		o.Logger.Warn("cannot set a copy of the metadata log aside; this node keeps the log unchanged, and tries again", "directory", l.dir, "cause", why,
			"error", err, "action", "if the disk is full, make room for a copy of the log in "+o.Dir)
		return false
	}
	*a = aside{copied: last}
	reportAside(l.fs, o.Logger, name, why)
	return true
}

// reportAside says that a log was set aside, in the server's log and in the copy.
func reportAside(fsys vfs.FS, logger *slog.Logger, name, why string) {
	_ = log.WriteSetAsideReason(fsys, name, why) // the copy is listed without it too
	logger.Warn("set a copy of the metadata log aside", "copy", name, "cause", why,
		"action", "if the cluster has all its topics, remove the copy with "+log.RemoveSetAsideCommand+"; "+
			"otherwise stop the controllers, and give it to gregor recover --config FILE with --from")
}

// asideName returns a new name for a log that is set aside, without its suffix. With -stray it is that of a stray partition: Apache
// Kafka and gregor both start with such a directory, and neither deletes it.
func asideName(dir string) string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return fmt.Sprintf("%s.%x", dir, id)
}

// copyAside copies the directory of a log, and returns the name of the copy. Until it is complete it is named like a deleted
// partition, so that a crash cannot leave an incomplete copy under the final name.
func copyAside(fsys vfs.FS, dir string) (string, error) {
	removeIncompleteCopies(fsys, filepath.Dir(dir))
	name := asideName(dir)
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
