package objstore

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// Errors of a Store. Any other error may pass by itself, and says nothing about whether a write or a deletion has happened.
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrChanged  = errors.New("somebody else has written the object")
	// ErrRefused means that the store has answered, and will answer the same until a setting or a permission is changed: the bucket
	// does not exist, or the key is wrong.
	ErrRefused = errors.New("the store refuses the request")
	// ErrArchived comes with ErrRefused for an object that cannot be read until somebody brings it back from an archive.
	ErrArchived = errors.New("the object has been moved to an archive")
)

// Store holds objects under keys, whose parts are separated by '/'. Its methods may be called from any goroutine, and return soon
// after their context has ended.
type Store interface {
	// Put stores an object of size bytes; -1 if the size is not known. When it returns nil, the object outlasts a power failure.
	// Nobody ever sees a part of an object: if body fails or has another size, nothing is stored.
	Put(ctx context.Context, key string, body io.Reader, size int64) error
	// Get opens length bytes of an object from an offset on; length -1 is the rest. The body ends early, with io.EOF, only at the
	// end of the object. One that is cut short or stalls fails with another error.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	// ListAfter is one try of [List] for the keys after a key; "" is before all keys.
	ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Object, error]
	// Delete removes objects. One that does not exist is no error.
	Delete(ctx context.Context, keys ...string) error

	// Load returns a small object and its version.
	Load(ctx context.Context, key string) (content []byte, version string, err error)
	// Swap stores a small object if it still has a version; "" stands for an object that does not exist. Error: ErrChanged.
	Swap(ctx context.Context, key string, content []byte, version string) error

	// AbortUploads removes what unfinished uploads have left below a prefix, if they began before a time. It returns their number.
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
	// Archived says that its storage class is an archive. It may still be readable, if it was brought back for a while.
	Archived bool
}

// Find returns the entry of one object in a listing. Error: ErrNotFound.
func Find(ctx context.Context, store Store, key string) (Object, error) {
	for object, err := range List(ctx, store, key) {
		if err != nil || object.Key == key {
			return object, err
		}
	}
	return Object{}, ErrNotFound
}

// LacksConditions reports whether earlier calls of Swap have shown that a store cannot make them atomic.
func LacksConditions(store Store) bool {
	s, ok := store.(interface{ LacksConditions() bool })
	return ok && s.LacksConditions()
}
