package log

import (
	"bytes"
	"encoding/json"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// cleanShutdown is the content of .kafka_cleanshutdown, the marker of a log directory whose logs were all closed. It is
// JSON since Kafka 3.7 (KIP-966); the empty file of an older version is a marker too.
type cleanShutdown struct {
	Version     int   `json:"version"`
	BrokerEpoch int64 `json:"brokerEpoch"`
}

func (c cleanShutdown) encode() []byte {
	b, err := json.Marshal(c)
	if err != nil {
		panic(err) // two numbers
	}
	return b
}

// decodeCleanShutdown never fails: what counts is that the file exists. The epoch is -1 if it cannot be read.
func decodeCleanShutdown(b []byte) cleanShutdown {
	c := cleanShutdown{BrokerEpoch: -1}
	if err := json.NewDecoder(bytes.NewReader(b)).Decode(&c); err != nil {
		return cleanShutdown{BrokerEpoch: -1}
	}
	return c
}

// readCleanShutdown reads a directory's marker.
func readCleanShutdown(fsys vfs.FS, dir string) (c cleanShutdown, found bool, err error) {
	b, err := readFile(fsys, filepath.Join(dir, cleanShutdownFile))
	if isNotExist(err) {
		return cleanShutdown{BrokerEpoch: -1}, false, nil
	}
	return decodeCleanShutdown(b), err == nil, err
}

// removeCleanShutdown removes a directory's marker, so that the next start notices a crash.
func removeCleanShutdown(fsys vfs.FS, dir string) error {
	if err := fsys.Remove(filepath.Join(dir, cleanShutdownFile)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
