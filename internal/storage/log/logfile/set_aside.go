package logfile

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logio"
)

// AsideNote is the content of gregor-set-aside.json, which says why a directory was set aside. A stray log of Apache Kafka, or
// of an older version, has no such file.
type AsideNote struct {
	Version   int    `json:"version"`
	Topic     string `json:"topic"` // the name of the directory may be shortened
	Partition int32  `json:"partition"`
	Reason    string `json:"reason"`

	// ComesBack says that this is a whole log, which is served again when the metadata places it on this broker.
	ComesBack bool `json:"comesBack"`
	// Empty says that this is a log of the trash that never had records.
	Empty bool `json:"empty,omitempty"`
	// LostID tells the operator how to give the log the topic id without which it cannot come back.
	LostID string `json:"lostId,omitempty"`

	// The offsets that the checkpoints had for the log.
	LogStartOffset int64 `json:"logStartOffset"`
	RecoveryPoint  int64 `json:"recoveryPoint"`
	HighWatermark  int64 `json:"highWatermark"`
}

// ReasonStray is the reason of a stray log.
const ReasonStray = "the metadata does not place this log on this broker"

// Write stores the note in a directory, durably.
func (n AsideNote) Write(fsys vfs.FS, dir string) error {
	return jsonfile.Write(fsys, filepath.Join(dir, SetAsideFile), n)
}

// ReadAsideNote reads the note of a directory named -stray. Without one the directory is a stray log. With a damaged one it
// may be a part of a log, which must not come back.
func ReadAsideNote(fsys vfs.FS, dir string) (AsideNote, error) {
	n := AsideNote{Reason: ReasonStray, ComesBack: true}
	n.Topic, n.Partition, _, _ = ParseRetiredName(filepath.Base(dir), StrayDirSuffix)
	b, err := logio.ReadFile(fsys, filepath.Join(dir, SetAsideFile))
	if logio.IsNotExist(err) {
		n.LogStartOffset = firstEpochStart(fsys, dir)
		return n, nil
	}
	if err != nil {
		return n, err
	}
	read := n
	if err := jsonfile.Decode(b, 0, &read); err != nil {
		n.Reason, n.ComesBack = "unknown: "+SetAsideFile+" is damaged", false
		return n, nil
	}
	return read, nil
}

// firstEpochStart returns where the first leader epoch of a log begins; 0 if unknown. That follows the log start offset, in
// Apache Kafka too, so it tells the start of a log that the checkpoints have forgotten.
func firstEpochStart(fsys vfs.FS, dir string) int64 {
	epochs, err := inspectFile(fsys, filepath.Join(dir, EpochCheckpointFile), DecodeEpochCheckpoint)
	if err != nil || len(epochs) == 0 {
		return 0
	}
	return epochs[0].Start
}

// ReasonTrash is the reason of a stray log whose topic has gone into the trash.
const ReasonTrash = "the topic was deleted, and was put into the trash"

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
	paths, err := SetAsidePaths(fsys, dir)
	if err != nil {
		return nil, err
	}
	var list []SetAside
	for _, path := range paths {
		a, err := describeSetAside(fsys, path)
		if logio.IsNotExist(err) { // it has come back meanwhile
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
	paths, err := SetAsidePaths(fsys, dir)
	for _, path := range paths {
		if id, _ := ReadTopicID(fsys, path); inTrash != nil && inTrash(id) {
			continue
		}
		directories++
		n, _ := SizeOf(fsys, path) // what cannot be read counts as empty
		bytes += n
	}
	return directories, bytes, err
}

func SetAsidePaths(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.ReadDir(dir)
	if logio.IsNotExist(err) {
		return nil, nil
	}
	var paths []string
	for _, e := range names {
		if _, _, _, ok := ParseRetiredName(e.Name(), StrayDirSuffix); ok && e.IsDir() {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

func describeSetAside(fsys vfs.FS, path string) (SetAside, error) {
	note, err := ReadAsideNote(fsys, path)
	if err != nil {
		return SetAside{}, err
	}
	a := SetAside{Name: filepath.Base(path), Topic: note.Topic, Partition: note.Partition, Reason: note.Reason, ComesBack: note.ComesBack}
	if PartitionDirName(a.Topic, a.Partition) == MetadataTopicDir {
		a.MetadataLog, a.ComesBack = true, false
		if a.Reason == ReasonStray {
			a.Reason = "the metadata log was replaced"
		}
	}
	if a.TopicID, err = ReadTopicID(fsys, path); err != nil {
		return a, err
	}
	if a.TopicID == [16]byte{} {
		a.LostID = note.LostID
	}
	if a.Bytes, err = SizeOf(fsys, path); err != nil {
		return a, err
	}
	s, err := Summarize(fsys, path)
	a.StartOffset, a.EndOffset = min(max(s.Start, note.LogStartOffset), s.End), s.End
	a.Unreadable = s.Bytes > 0 && s.End <= s.Start
	return a, err
}

// RemoveSetAside removes a directory that ListSetAside has named. It works beside a running node. Error: ErrNotFound if there
// is no such directory, for example because the log has come back.
func RemoveSetAside(fsys vfs.FS, dir, name string) error {
	doomed, err := RetireSetAside(fsys, dir, name)
	if err != nil {
		return err
	}
	if err := fsys.RemoveAll(doomed); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// RetireSetAside gives a directory the name of a deleted one, and returns its new path. The rename decides between the removal and a
// node that takes the log back, and no half of a log is left to come back.
func RetireSetAside(fsys vfs.FS, dir, name string) (string, error) {
	path := filepath.Join(dir, name)
	topic, partition, _, ok := ParseRetiredName(name, StrayDirSuffix)
	if !ok || filepath.Base(path) != name {
		return "", fmt.Errorf("%w: %s was not set aside", ErrNotFound, path)
	}
	doomed := NewRetiredPath(dir, ident.TopicPartition{Topic: topic, Partition: partition}, DeleteDirSuffix)
	err := fsys.Rename(path, doomed)
	if logio.IsNotExist(err) {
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
	n := AsideNote{Reason: reason}
	name := filepath.Base(dir)
	if strings.HasSuffix(name, StrayDirSuffix) {
		n.Topic, n.Partition, _, _ = ParseRetiredName(name, StrayDirSuffix)
	} else {
		n.Topic, n.Partition, _ = ParsePartitionDirName(name)
	}
	return n.Write(fsys, dir)
}

// WentIntoTrash reports whether a log was set aside because its topic was deleted.
func (a SetAside) WentIntoTrash() bool { return a.Reason == ReasonTrash }
