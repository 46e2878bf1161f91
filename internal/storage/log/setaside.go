package log

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// What cannot be rebuilt is not erased, but set aside: in a directory that is named like Apache Kafka's stray logs,
// T-P.<32 hex digits>-stray, because Kafka refuses to start beside other directories.

// RemoveSetAsideCommand is the command that lists what was set aside, and removes it with --execute.
const RemoveSetAsideCommand = "gregor recover --config FILE --remove-set-aside"

// SetAside describes a directory that was set aside.
type SetAside struct {
	Name      string // of the directory, in its log directory
	Topic     string // may be shortened if Apache Kafka or an older version has set it aside
	Partition int32
	TopicID   [16]byte // zero if unknown
	LostID    string   // how to give it the topic id that it has lost; empty for other logs
	Reason    string
	Bytes     int64

	StartOffset, EndOffset int64 // of its records
	Unreadable             bool  // its segments have bytes, but no batch whose header can be read

	ComesBack   bool // a stray log: it is served again when the metadata places it on this broker
	MetadataLog bool // it is no partition, but a metadata log
}

// ListSetAside lists what was set aside in a log directory, by name. It changes nothing, and works beside a running node.
func ListSetAside(fsys vfs.FS, dir string) ([]SetAside, error) {
	paths, err := setAsidePaths(fsys, dir)
	if err != nil {
		return nil, err
	}
	var list []SetAside
	for _, path := range paths {
		a, err := describeSetAside(fsys, path)
		if isNotExist(err) { // it has come back meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		list = append(list, a)
	}
	return list, nil
}

// SetAsideSize counts the directories that were set aside in a log directory, and their bytes. It reads no records. It leaves out the
// topics for which inTrash is true, unless that is nil.
func SetAsideSize(fsys vfs.FS, dir string, inTrash func(topicID [16]byte) bool) (directories int, bytes int64, err error) {
	paths, err := setAsidePaths(fsys, dir)
	for _, path := range paths {
		if id, _ := readTopicID(fsys, path); inTrash != nil && inTrash(id) {
			continue
		}
		directories++
		n, _ := sizeOf(fsys, path) // what cannot be read counts as empty
		bytes += n
	}
	return directories, bytes, err
}

func setAsidePaths(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.ReadDir(dir)
	if isNotExist(err) {
		return nil, nil
	}
	var paths []string
	for _, e := range names {
		if _, _, _, ok := parseRetiredName(e.Name(), strayDirSuffix); ok && e.IsDir() {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

func describeSetAside(fsys vfs.FS, path string) (SetAside, error) {
	note, err := readAsideNote(fsys, path)
	if err != nil {
		return SetAside{}, err
	}
	a := SetAside{Name: filepath.Base(path), Topic: note.Topic, Partition: note.Partition, Reason: note.Reason, ComesBack: note.ComesBack}
	if PartitionDirName(a.Topic, a.Partition) == metadataTopicDir {
		a.MetadataLog, a.ComesBack = true, false
		if a.Reason == reasonStray {
			a.Reason = "the metadata log was replaced"
		}
	}
	if a.TopicID, err = readTopicID(fsys, path); err != nil {
		return a, err
	}
	if a.TopicID == [16]byte{} {
		a.LostID = note.LostID
	}
	if a.Bytes, err = sizeOf(fsys, path); err != nil {
		return a, err
	}
	s, err := summarize(fsys, path)
	a.StartOffset, a.EndOffset = min(max(s.start, note.LogStartOffset), s.end), s.end
	a.Unreadable = s.bytes > 0 && s.end <= s.start
	return a, err
}

// RemoveSetAside removes a directory that ListSetAside has named. It works beside a running node. Error: ErrNotFound if there
// is no such directory, for example because the log has come back.
func RemoveSetAside(fsys vfs.FS, dir, name string) error {
	doomed, err := retireSetAside(fsys, dir, name)
	if err != nil {
		return err
	}
	if err := fsys.RemoveAll(doomed); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// retireSetAside gives a directory the name of a deleted one, and returns its new path. The rename decides between the removal and a
// node that takes the log back, and no half of a log is left to come back.
func retireSetAside(fsys vfs.FS, dir, name string) (string, error) {
	path := filepath.Join(dir, name)
	topic, partition, _, ok := parseRetiredName(name, strayDirSuffix)
	if !ok || filepath.Base(path) != name {
		return "", fmt.Errorf("%w: %s was not set aside", ErrNotFound, path)
	}
	doomed := newRetiredPath(dir, Name{topic, partition}, deleteDirSuffix)
	err := fsys.Rename(path, doomed)
	if isNotExist(err) {
		return "", fmt.Errorf("%w: %s", ErrNotFound, path)
	}
	if err != nil {
		return "", err
	}
	return doomed, fsys.SyncDir(dir)
}

// WriteSetAsideReason stores why a directory is set aside, for ListSetAside. It is for the metadata log. dir is that directory,
// before or after it gets its new name.
func WriteSetAsideReason(fsys vfs.FS, dir, reason string) error {
	n := asideNote{Reason: reason}
	name := filepath.Base(dir)
	if strings.HasSuffix(name, strayDirSuffix) {
		n.Topic, n.Partition, _, _ = parseRetiredName(name, strayDirSuffix)
	} else {
		n.Topic, n.Partition, _ = ParsePartitionDirName(name)
	}
	return n.write(fsys, dir)
}

// newRetiredPath returns an unused path in a log directory for a partition's directory that is not served.
func newRetiredPath(logDir string, name Name, suffix string) string {
	var id [16]byte
	randomID(&id)
	return filepath.Join(logDir, retiredDirName(name.Topic, name.Partition, id, suffix))
}
