package objstore

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// The errors of a Store. Any other error may be transient, and leaves open whether a write or a
// deletion has taken effect.
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrChanged  = errors.New("somebody else has written the object")
	// ErrRefused means that the store has rejected a request, and retrying will not help until a
	// setting or permission changes. Examples are a missing bucket and wrong credentials.
	ErrRefused = errors.New("the store refuses the request")
	// ErrArchived is returned together with ErrRefused for an object that must be restored from an
	// archive before it can be read.
	ErrArchived = errors.New("the object has been moved to an archive")
)

// Store holds objects under keys, whose parts are separated by '/'. Its methods may be called from
// any goroutine, and return soon after their context has ended.
type Store interface {
	// Put stores an object of the given size, which may be -1 if unknown. When Put returns nil, the
	// object is durable. If reading the body fails or yields a different size, nothing is stored.
	Put(ctx context.Context, key string, body io.Reader, size int64) error
	// Get returns a reader for length bytes of an object, starting at offset. A length of -1 reads
	// to the end. The reader returns io.EOF early only at the end of the object. A transfer that
	// breaks or stalls fails with another error.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	// ListAfter is like [List], but starts after the given key, and does not resume after a
	// failure.
	ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Object, error]
	// Delete removes objects. It ignores keys that do not exist.
	Delete(ctx context.Context, keys ...string) error

	// Load returns a small object and its version.
	Load(ctx context.Context, key string) (content []byte, version string, err error)
	// Swap stores a small object if its current version equals version, and otherwise returns
	// ErrChanged. An empty version requires that the object does not exist.
	Swap(ctx context.Context, key string, content []byte, version string) error

	// AbortUploads removes the unfinished uploads below prefix that began before the given time,
	// and returns their number.
	AbortUploads(ctx context.Context, prefix string, before time.Time) (int, error)

	// String names the store in messages, without any secret.
	String() string
	Close() error
}

// Object is an entry of a listing.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time
	// Archived is set if the object has an archive storage class. The object is still readable if
	// it has been restored temporarily.
	Archived bool
}

// Find returns the size and other attributes of one object, by listing with its key as the prefix.
// It returns ErrNotFound if the object does not exist.
func Find(ctx context.Context, store Store, key string) (Object, error) {
	for object, err := range List(ctx, store, key) {
		if err != nil || object.Key == key {
			return object, err
		}
	}
	return Object{}, ErrNotFound
}

// LacksConditions reports whether the store has turned out to lack conditional writes, so that Swap
// is not atomic.
func LacksConditions(store Store) bool {
	s, ok := store.(interface{ LacksConditions() bool })
	return ok && s.LacksConditions()
}
