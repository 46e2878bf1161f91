// Package packed stores a value as an object of a backup: JSON, compressed with gzip. An object
// that is never overwritten also has a checksum of its content in its key.
package packed

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
)

const (
	// Suffix ends the key of each object.
	Suffix = ".json.gz"
	// KeyTime is the format of a time in a key.
	KeyTime = "20060102T150405.000Z"
	// ReadTries is how many times an object is read before it counts as damaged. A single read may
	// return wrong bytes for an intact object.
	ReadTries = 3
	// maxBytes limits an object, both before and after decompression. It allows about five million
	// committed offsets.
	maxBytes = 512 << 20
)

// ErrUnreadable is wrapped by the errors for backup objects that are damaged or have an unknown
// format.
var ErrUnreadable = errors.New("the backup cannot be read")

// Encode returns the content of the object for a value.
func Encode(value any) ([]byte, error) {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	if len(text) > maxBytes {
		return nil, fmt.Errorf("the backup has %d bytes, and a restore reads at most %d", len(text), maxBytes)
	}
	_, err = packer.Write(text)
	err = errors.Join(err, packer.Close())
	return packed.Bytes(), err
}

// Decode is the inverse of [Encode].
func Decode(content []byte, into any) error {
	var text []byte
	unpacker, err := gzip.NewReader(bytes.NewReader(content))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(unpacker, maxBytes+1))
	}
	if len(text) > maxBytes {
		return fmt.Errorf("%w: it has more than %d bytes", ErrUnreadable, maxBytes)
	}
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%w: %v", ErrUnreadable, err)
	}
	return nil
}

// Checksum returns the checksum that goes into a key.
func Checksum(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:16])
}

// ReadChecked is like [Read] for an object whose key states a checksum.
func ReadChecked[T any](ctx context.Context, store objstore.Store, key, checksum string, decode func([]byte) (*T, error)) (*T, error) {
	return Read(ctx, store, key, func(content []byte) (*T, error) {
		if Checksum(content) != checksum {
			return nil, fmt.Errorf("%w: it does not have the checksum that its key states", ErrUnreadable)
		}
		return decode(content)
	})
}

// Read downloads and decodes one object, with retries. Each object is retried on its own, because
// an unreliable store might never deliver all objects of a backup without an error.
func Read[T any](ctx context.Context, store objstore.Store, key string, decode func([]byte) (*T, error)) (*T, error) {
	var f *T
	damaged := 0
	err := inventory.Retry(ctx, func() (err error) {
		for ; damaged < ReadTries; damaged++ {
			f, err = readOnce(ctx, store, key, decode)
			if !errors.Is(err, ErrUnreadable) {
				return err
			}
		}
		return inventory.Final(err)
	})
	if err != nil {
		return nil, fmt.Errorf("reading %s in %s: %w", key, store, err)
	}
	return f, nil
}

func readOnce[T any](ctx context.Context, store objstore.Store, key string, decode func([]byte) (*T, error)) (*T, error) {
	body, err := store.Get(ctx, key, 0, -1)
	if errors.Is(err, objstore.ErrArchived) {
		return nil, fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, maxBytes))
	if err != nil {
		return nil, err
	}
	return decode(content)
}
