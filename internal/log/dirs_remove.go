package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// Name names a log.
type Name struct {
	Topic     string
	Partition int32
}

// Delete removes logs, and deletes their files after file.delete.delay.ms. It writes the checkpoints once for all of them. It
// ignores names without a log. An error about one log does not stop the others.
func (d *Dirs) Delete(logs ...Name) error {
	_, err := d.remove(logs, deleteDirSuffix)
	return err
}

// MarkStray removes a log that the cluster does not place on this node. Its files are kept in a directory named -stray. Error:
// ErrNotFound.
func (d *Dirs) MarkStray(topic string, partition int32) error {
	n, err := d.remove([]Name{{topic, partition}}, strayDirSuffix)
	if n == 0 {
		err = fmt.Errorf("%w: %s", ErrNotFound, PartitionDirName(topic, partition))
	}
	return err
}

// removedLog is a log on its way out.
type removedLog struct {
	Name
	dir     *logDir
	log     *Log // nil if it could not be opened
	path    string
	retired string // the new name of its directory
}

// remove removes logs and returns how many there were.
func (d *Dirs) remove(logs []Name, suffix string) (found int, err error) {
	d.moving.Lock()
	defer d.moving.Unlock()
	var errs []error
	byDir := map[*logDir][]removedLog{}
	for _, name := range logs {
		errs = append(errs, d.deleteFuture(name.Topic, name.Partition))
		if l, ok := d.takeOut(name, suffix); ok {
			byDir[l.dir] = append(byDir[l.dir], l)
			found++
		}
	}
	for dir, list := range byDir {
		errs = append(errs, d.retire(dir, list, suffix))
	}
	return found, errors.Join(errs...)
}

// takeOut removes a log from the maps. ok is false if there is none.
func (d *Dirs) takeOut(name Name, suffix string) (l removedLog, ok bool) {
	key := partitionKey{name.Topic, name.Partition}
	d.mu.Lock()
	p, found := d.logs[key]
	broken, isBroken := d.broken[key]
	if found {
		p.dir.logs--
	}
	if isBroken {
		broken.dir.logs--
	}
	delete(d.logs, key)
	delete(d.broken, key)
	d.mu.Unlock()
	l.Name = name
	switch {
	case isBroken:
		l.dir, l.path = broken.dir, broken.path
	case found:
		l.dir, l.path, l.log = p.dir, p.l.Dir(), p.l
	default:
		return l, false
	}
	var id [16]byte
	randomID(&id)
	l.retired = filepath.Join(l.dir.path, retiredDirName(name.Topic, name.Partition, id, suffix))
	if suffix == strayDirSuffix && !strings.Contains(filepath.Base(l.retired), name.Topic) {
		d.slog.Warn("the name of a stray directory is shortened", "topic", name.Topic, "dir", l.retired)
	}
	return l, true
}

// retireLater renames the directory of a log later. Until then the partition cannot be created here again.
func (d *Dirs) retireLater(dir *logDir, l removedLog, suffix string) {
	d.background.later(time.Second, func() {
		d.moving.Lock()
		defer d.moving.Unlock()
		if dir.offline() == nil && exists(d.fs, l.path) {
			_ = d.retire(dir, []removedLog{l}, suffix)
		}
	})
}

// retire renames the directories of logs that takeOut has removed, all from one log directory.
func (d *Dirs) retire(dir *logDir, list []removedLog, suffix string) error {
	// The checkpoints must not have the offsets of this log when a partition of the same name is created. A full disk is no
	// reason to stop: the deletion makes space.
	if err := d.checkpoint(dir, true); err != nil && retriable(err) == nil {
		return err
	}
	var errs []error
	moved := list[:0]
	for _, l := range list {
		dir.run.remove(l.path)
		var err error
		if l.log == nil {
			err = d.fs.Rename(l.path, l.retired)
		} else {
			err = l.log.moveAway(l.retired)
		}
		if err != nil {
			errs = append(errs, err)
			if retriable(err) != nil {
				d.retireLater(dir, l, suffix)
			}
			continue
		}
		moved = append(moved, l)
	}
	if err := d.fs.SyncDir(dir.path); err != nil && retriable(err) == nil { // else the removal does it
		if isDiskFailure(err) {
			d.fail(dir, err)
		}
		return errors.Join(append(errs, err)...)
	}
	for _, l := range moved {
		what := "log marked as stray"
		if suffix == deleteDirSuffix {
			what = "log deleted"
		}
		d.slog.Info(what, "topic", l.Topic, "partition", l.Partition, "dir", l.retired)
		if suffix == deleteDirSuffix {
			delay := time.Minute
			if l.log != nil {
				delay = time.Duration(l.log.Config().FileDeleteDelayMs) * time.Millisecond
			}
			d.background.later(delay, func() { d.removeDir(l.retired) })
		}
	}
	return errors.Join(errs...)
}
