package logfile

import (
	"bytes"
	"errors"
	"math"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logio"
)

// EncodePartitionMetadata returns the content of partition.metadata, which is the two lines
// "version: 0" and "topic_id: <22 characters>".
func EncodePartitionMetadata(id [16]byte) []byte {
	return []byte("version: 0\ntopic_id: " + ident.UUID(id).String())
}

// DecodePartitionMetadata returns the topic id in the content of a partition.metadata.
func DecodePartitionMetadata(path string, b []byte) (id [16]byte, err error) {
	if len(b) > math.MaxUint16 {
		return id, logio.Corruptf(path, "%d bytes are too many", len(b))
	}
	seen := map[string]string{}
	for line := range bytes.Lines(b) {
		key, value, ok := strings.Cut(strings.TrimSpace(string(line)), ":")
		if !ok {
			return id, logio.Corruptf(path, "line %q is not a key and a value", line)
		}
		seen[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	if v := seen["version"]; v != "0" {
		return id, logio.Corruptf(path, "version %q is unknown, 0 was expected", v)
	}
	id, err = ParseID(seen["topic_id"])
	if err == nil && id == [16]byte{} {
		err = errors.New("the topic id is zero")
	}
	if err != nil {
		return id, logio.Corruptf(path, "topic_id: %v", err)
	}
	return id, nil
}
