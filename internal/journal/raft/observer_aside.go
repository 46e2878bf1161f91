package raft

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"gregor/internal/log/vfs"
)

// setAside copies the log's directory, before the observer changes a log that a voter has left. The copy is named like a stray
// partition: Apache Kafka and gregor both start with such a directory, and neither deletes it. Until it is complete it is named
// like a deleted partition, so that a crash cannot leave an incomplete copy under the final name.
func (e *Observer) setAside() error {
	if e.log.endOffset() == 0 {
		return nil
	}
	e.removeIncompleteCopies()
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	name := fmt.Sprintf("%s.%x", e.dir, id)
	part, aside := name+"-delete", name+"-stray"
	err := copyDir(e.o.FS, e.dir, part)
	if err == nil {
		err = e.o.FS.Rename(part, aside)
	}
	if err == nil {
		err = e.o.FS.SyncDir(e.o.Dir)
	}
	if err != nil {
		err = fmt.Errorf("cannot set a copy of the metadata log %s aside: %w. The log is unchanged. "+
			"If the disk is full, make room for a copy in %s, and start this node again", e.dir, err, e.o.Dir)
		return errors.Join(err, e.o.FS.RemoveAll(part))
	}
	e.o.Logger.Warn("set a copy of the metadata log aside, because the leader could not confirm all of it", "copy", aside, "end", e.log.endOffset(),
		"action", "if the cluster has all its topics, delete the copy; to go back, stop this node, put the copy in the place of "+e.dir+", and restore the previous properties")
	return nil
}

// removeIncompleteCopies removes what a crash during setAside has left. Nothing else does that on a controller, or in a
// metadata.log.dir outside log.dirs. A failure costs only space, so it does not stop the takeover.
func (e *Observer) removeIncompleteCopies() {
	entries, _ := e.o.FS.ReadDir(e.o.Dir)
	for _, entry := range entries {
		if name := entry.Name(); strings.HasPrefix(name, TopicDir+".") && strings.HasSuffix(name, "-delete") {
			_ = e.o.FS.RemoveAll(filepath.Join(e.o.Dir, name))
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
		if f.IsDir() || strings.HasSuffix(f.Name(), ".part") {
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
