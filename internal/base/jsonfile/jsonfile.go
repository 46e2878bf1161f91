// Package jsonfile encodes and decodes the files named gregor-NAME.json in data directories.
//
// Each file is one object with the field "version". A release may add fields without raising the
// version, because older releases ignore unknown fields. A release must raise the version if an
// older release would misread the file.
package jsonfile

import (
	"encoding/json"
	"fmt"

	"gregor/internal/base/vfs"
)

// maxBytes keeps a damaged file from exhausting the memory.
const maxBytes = 64 << 20

// Read is like [Decode], for a file. The error wraps fs.ErrNotExist if there is no such file.
func Read(fsys vfs.FS, path string, version int, content any) error {
	text, err := vfs.ReadFile(fsys, path, maxBytes)
	if err != nil {
		return err
	}
	return Decode(text, version, content)
}

// Decode parses the text of a file into content. If the file has another version, Decode returns
// an error and leaves content unchanged.
func Decode(text []byte, version int, content any) error {
	var header struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(text, &header); err != nil {
		return err
	}
	if header.Version != version {
		return fmt.Errorf("version %d is unknown, want %d", header.Version, version)
	}
	return json.Unmarshal(text, content)
}

// Write replaces a file atomically and durably. The content must have its field "version" set.
func Write(fsys vfs.FS, path string, content any) error {
	text, err := json.MarshalIndent(content, "", "  ")
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fsys, path, append(text, '\n'), vfs.Synced)
}
