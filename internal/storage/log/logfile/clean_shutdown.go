package logfile

import (
	"bytes"
	"encoding/json"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// CleanShutdown is the content of .kafka_cleanshutdown, the marker of a log directory whose logs
// were all closed. It is JSON since Kafka 3.7 (KIP-966); the empty file of an older version is a
// marker too.
type CleanShutdown struct {
	Version     int   `json:"version"`
	BrokerEpoch int64 `json:"brokerEpoch"`
}

// Encode returns the content of the marker.
func (c CleanShutdown) Encode() []byte {
	b, err := json.Marshal(c)
	if err != nil {
		panic(err) // Marshalling two integers cannot fail.
	}
	return b
}

// decodeCleanShutdown decodes a marker. Only the file's existence matters for recovery, so invalid
// content is not an error, and yields the broker epoch -1.
func decodeCleanShutdown(b []byte) CleanShutdown {
	c := CleanShutdown{BrokerEpoch: -1}
	if err := json.NewDecoder(bytes.NewReader(b)).Decode(&c); err != nil {
		return CleanShutdown{BrokerEpoch: -1}
	}
	return c
}

// RemoveCleanShutdown removes a directory's marker, so that the next start notices a crash.
func RemoveCleanShutdown(fsys vfs.FS, dir string) error {
	if err := fsys.Remove(filepath.Join(dir, CleanShutdownFile)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// ReadCleanShutdown reads the clean shutdown marker of a log directory, without removing it.
// brokerEpoch is -1 if the marker is missing or contains no epoch.
func ReadCleanShutdown(fsys vfs.FS, dir string) (brokerEpoch int64, found bool, err error) {
	b, err := logio.ReadFile(fsys, filepath.Join(dir, CleanShutdownFile))
	if logio.IsNotExist(err) {
		return -1, false, nil
	}
	return decodeCleanShutdown(b).BrokerEpoch, err == nil, err
}
