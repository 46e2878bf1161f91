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

// AsideNote is the content of gregor-set-aside.json, which records why a directory was set aside.
// The stray logs of Apache Kafka and of releases before 0.4.0 lack this file.
type AsideNote struct {
	Version   int    `json:"version"`
	Topic     string `json:"topic"` // Topic is the full name, which the directory's name may shorten.
	Partition int32  `json:"partition"`
	Reason    string `json:"reason"`

	// ComesBack is true if the directory holds a whole log, and not just a part of one. The broker
	// serves that log again if the metadata assigns the partition to it.
	ComesBack bool `json:"comesBack"`
	// Empty is true for a log in the trash that never had records.
	Empty bool `json:"empty,omitempty"`
	// LostID is set if the log has lost its topic id. It explains to the operator how to restore
	// the id, without which the log cannot be served again.
	LostID string `json:"lostId,omitempty"`

	// These are the log's checkpoint entries at the time when it was set aside.
	LogStartOffset int64 `json:"logStartOffset"`
	RecoveryPoint  int64 `json:"recoveryPoint"`
	HighWatermark  int64 `json:"highWatermark"`
}

// ReasonStray is the AsideNote.Reason of a stray log.
const ReasonStray = "the metadata does not place this log on this broker"

// Write durably stores n as gregor-set-aside.json in dir.
func (n AsideNote) Write(fsys vfs.FS, dir string) error {
	return jsonfile.Write(fsys, filepath.Join(dir, SetAsideFile), n)
}

// ReadAsideNote reads gregor-set-aside.json, which says why a log was moved to a -stray directory.
// Without that file, the directory counts as an ordinary stray log.
//
// If the file is damaged or has an unknown version, the directory may hold only a part of a log.
// The result then forbids serving it again: ComesBack is false.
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

// firstEpochStart returns the start offset of a log's first leader epoch, or 0 if unknown. The
// first epoch always begins at the log start offset, in Apache Kafka too, so this recovers the
// start offset of a log that has no checkpoint entry.
func firstEpochStart(fsys vfs.FS, dir string) int64 {
	epochs, err := inspectFile(fsys, filepath.Join(dir, EpochCheckpointFile), DecodeEpochCheckpoint)
	if err != nil || len(epochs) == 0 {
		return 0
	}
	return epochs[0].Start
}

// ReasonTrash is recorded for a log that was moved to a -stray directory because its topic was
// deleted, but may still be restored.
const ReasonTrash = "the topic was deleted, and was put into the trash"

// Data that cannot be rebuilt is set aside instead of erased. Its directory is named like Apache
// Kafka's stray logs, TOPIC-PARTITION.<32 hex digits>-stray, because Kafka refuses to start if it
// finds a directory with an unknown kind of name.

// RemoveSetAsideCommand is the command that lists what was set aside, and removes it with
// --execute.
const RemoveSetAsideCommand = "gregor recover --config FILE --remove-set-aside"

// SetAside describes a -stray directory, which holds log data that is kept on disk but not served.
type SetAside struct {
	Name      string // Name is the base name of the directory.
	Topic     string // may be truncated if it had to be taken from the directory's name
	Partition int32
	TopicID   [16]byte // zero if unknown
	LostID    string   // LostID explains how to restore a lost topic id, and is usually empty.
	Reason    string
	Bytes     int64

	StartOffset, EndOffset int64 // StartOffset and EndOffset bound the records in the directory.
	// Unreadable is true if the segments are not empty, but contain no valid batch header.
	Unreadable bool

	// ComesBack is true if the broker will serve this log again once the metadata assigns the
	// partition to it.
	ComesBack   bool
	MetadataLog bool // MetadataLog is true for a copy of the metadata log.
}

// ListSetAside describes the set-aside directories in a log directory, sorted by name. It changes
// nothing, and may be called while a node is running.
func ListSetAside(fsys vfs.FS, dir string) ([]SetAside, error) {
	paths, err := SetAsidePaths(fsys, dir)
	if err != nil {
		return nil, err
	}
	var list []SetAside
	for _, path := range paths {
		a, err := describeSetAside(fsys, path)
		// The log has been restored or removed since the listing.
		if logio.IsNotExist(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		list = append(list, a)
	}
	return list, nil
}

// SetAsideSize returns the number and total size of the set-aside directories in a log directory,
// without reading records. It skips the topics for which inTrash returns true. inTrash may be nil.
func SetAsideSize(fsys vfs.FS, dir string, inTrash func(topicID [16]byte) bool) (directories int, bytes int64, err error) {
	paths, err := SetAsidePaths(fsys, dir)
	for _, path := range paths {
		if id, _ := ReadTopicID(fsys, path); inTrash != nil && inTrash(id) {
			continue
		}
		directories++
		n, _ := SizeOf(fsys, path) // An unreadable directory counts as empty.
		bytes += n
	}
	return directories, bytes, err
}

// SetAsidePaths returns the paths of the -stray directories in a log directory.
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

// RemoveSetAside removes a directory that ListSetAside has returned. It may be called while a node
// is running. It returns ErrNotFound if the directory no longer exists, for example because the log
// has been restored.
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

// RetireSetAside prepares the removal of a -stray directory: it gives the directory the suffix
// -delete, and returns the new path. A running broker may try to put the same log back into use.
// The rename is atomic, so the broker gets either the whole log or nothing.
func RetireSetAside(fsys vfs.FS, dir, name string) (string, error) {
	doomed, err := RenameSetAside(fsys, dir, name)
	if err != nil {
		return "", err
	}
	return doomed, fsys.SyncDir(dir)
}

// RenameSetAside is like RetireSetAside, but leaves the sync of dir to the caller, so that many
// renames can share it. No file may be removed before that sync. Otherwise a power failure could
// bring back an incomplete log under its old name.
func RenameSetAside(fsys vfs.FS, dir, name string) (string, error) {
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
	return doomed, nil
}

// WriteSetAsideReason records why a metadata log is set aside, for ListSetAside. dir is the log's
// directory, before or after its rename.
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
