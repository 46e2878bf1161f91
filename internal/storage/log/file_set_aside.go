package log

import (
	"path/filepath"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
)

// asideNote is the content of gregor-set-aside.json, which says why a directory was set aside. A stray log of Apache Kafka, or
// of an older version, has no such file.
type asideNote struct {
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

// reasonStray is the reason of a stray log.
const reasonStray = "the metadata does not place this log on this broker"

// write stores the note in a directory, durably.
func (n asideNote) write(fsys vfs.FS, dir string) error {
	return jsonfile.Write(fsys, filepath.Join(dir, setAsideFile), n)
}

// readAsideNote reads the note of a directory named -stray. Without one the directory is a stray log. With a damaged one it
// may be a part of a log, which must not come back.
func readAsideNote(fsys vfs.FS, dir string) (asideNote, error) {
	n := asideNote{Reason: reasonStray, ComesBack: true}
	n.Topic, n.Partition, _, _ = parseRetiredName(filepath.Base(dir), strayDirSuffix)
	b, err := readFile(fsys, filepath.Join(dir, setAsideFile))
	if isNotExist(err) {
		n.LogStartOffset = firstEpochStart(fsys, dir)
		return n, nil
	}
	if err != nil {
		return n, err
	}
	read := n
	if err := jsonfile.Decode(b, 0, &read); err != nil {
		n.Reason, n.ComesBack = "unknown: "+setAsideFile+" is damaged", false
		return n, nil
	}
	return read, nil
}

// firstEpochStart returns where the first leader epoch of a log begins; 0 if unknown. That follows the log start offset, in
// Apache Kafka too, so it tells the start of a log that the checkpoints have forgotten.
func firstEpochStart(fsys vfs.FS, dir string) int64 {
	path := filepath.Join(dir, epochCheckpointFile)
	b, err := readFile(fsys, path)
	if err != nil {
		return 0
	}
	epochs, err := decodeEpochCheckpoint(path, b)
	if err != nil || len(epochs) == 0 {
		return 0
	}
	return epochs[0].start
}
