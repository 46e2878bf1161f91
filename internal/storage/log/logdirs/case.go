package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The default file systems of macOS and Windows ignore case, so the path orders-0 can lead to the
// directory Orders-0. The controller refuses to create such a topic, but the topic may predate this
// broker's registration, or come from a controller without that check.
//
// Loading is safe, because directory listings preserve case. A partition can reach the files of
// another topic only when it gets a new path: when its log is created, restored or moved. Each of
// these operations calls checkCase first.

// errCaseCollision means that a partition's path leads to the directory of a topic whose name
// differs only in case.
var errCaseCollision = errors.New("the file system ignores upper and lower case")

func caseCollision(dir *logDir, key ident.TopicPartition, other string) error {
	return fmt.Errorf("%w, so %s would be the directory of the topic %s; if both topics still exist, delete %s and choose another name, "+
		"or put log.dirs on a case-sensitive file system", errCaseCollision, dir.pathOf(key), other, key.Topic)
}

// IgnoresCase reports whether a log directory is on a file system that ignores upper and lower
// case.
func (d *Dirs) IgnoresCase() bool { return slices.ContainsFunc(d.dirs, d.ignoresCase) }

func (d *Dirs) ignoresCase(dir *logDir) bool {
	return dir.offline() == nil && vfs.Exists(d.fs, filepath.Join(dir.path, strings.ToUpper(logfile.MetaPropertiesFile)))
}

func differsOnlyInCase(k, other ident.TopicPartition) bool {
	return k.Partition == other.Partition && k.Topic != other.Topic && strings.EqualFold(k.Topic, other.Topic)
}

// checkCase fails if a partition's path leads to the directory of another topic. That can happen on
// a file system that ignores case, for example with the topics "orders" and "Orders".
func (d *Dirs) checkCase(dir *logDir, key ident.TopicPartition) error {
	if _, err := d.fs.Stat(dir.pathOf(key)); logio.IsNotExist(err) {
		return nil
	}
	entries, err := d.fs.ReadDir(dir.path)
	if err != nil {
		return err
	}
	var collision error
	for _, entry := range entries {
		topic, partition, _ := logfile.ParsePartitionDirName(entry.Name())
		listed := ident.TopicPartition{Topic: topic, Partition: partition}
		if listed == key {
			return nil
		}
		if differsOnlyInCase(listed, key) {
			collision = caseCollision(dir, key, topic)
		}
	}
	return collision
}

// checkCaseOfUnopened is like checkCase, but compares with the logs that are broken or being
// created, which may have no directory on disk. mu is held.
func (d *Dirs) checkCaseOfUnopened(dir *logDir, key ident.TopicPartition) error {
	for other, place := range d.making {
		if place == dir && differsOnlyInCase(other, key) && d.ignoresCase(dir) {
			return caseCollision(dir, key, other.Topic)
		}
	}
	for other, broken := range d.broken {
		if broken.dir == dir && differsOnlyInCase(other, key) && d.ignoresCase(dir) {
			return caseCollision(dir, key, other.Topic)
		}
	}
	return nil
}
