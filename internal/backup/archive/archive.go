package archive

import (
	"context"
	"fmt"
	"iter"
	"regexp"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/packed"
	"gregor/internal/tiered/setup"
)

// Folder has all objects of a backup, so a prefix may be shared with tiered storage.
const Folder = "gregor-backup/"

// ErrDamaged is wrapped by the error for an object that fails a check.
var ErrDamaged = packed.ErrUnreadable

// Archive is the backup at one URL. It is safe for concurrent use.
type Archive struct {
	store  objstore.Store
	prefix string
	keys   *keyring
}

// New returns the archive in a store. It sends no request.
func New(storage setup.Storage) (*Archive, error) {
	keys, err := newKeyring(storage.Layout)
	return &Archive{store: storage.Store, prefix: storage.Layout.Prefix, keys: keys}, err
}

// String names the archive in messages.
func (a *Archive) String() string {
	if a.prefix == "" {
		return a.store.String()
	}
	return fmt.Sprintf("%s, prefix %s", a.store, a.prefix)
}

// list yields the objects below a folder of the archive, with keys that lack that folder.
func (a *Archive) list(ctx context.Context, folder string) iter.Seq2[objstore.Object, error] {
	folder = a.prefix + Folder + folder
	return func(yield func(objstore.Object, error) bool) {
		hasBegun := false
		err := inventory.Retry(ctx, func() error {
			for object, err := range objstore.List(ctx, a.store, folder) {
				if err != nil && hasBegun {
					return inventory.Final(err) // List has tried to go on.
				}
				if err != nil {
					return err
				}
				hasBegun = true
				object.Key = object.Key[len(folder):]
				if !yield(object, nil) {
					break
				}
			}
			return nil
		})
		if err != nil {
			yield(objstore.Object{}, err)
		}
	}
}

// Delete removes the objects with these keys.
func (a *Archive) Delete(ctx context.Context, keys []string) error {
	return inventory.Retry(ctx, func() error { return a.store.Delete(ctx, keys...) })
}

// AbortUploads removes what killed writers have left of objects that they began before a time.
func (a *Archive) AbortUploads(ctx context.Context, before time.Time) (int, error) {
	return a.store.AbortUploads(ctx, a.prefix+Folder, before)
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// ClusterWord returns the word that stands for a cluster in keys. With ZooKeeper, an id can be any
// text.
func ClusterWord(id string) string {
	if plainWord.MatchString(id) {
		return id
	}
	return packed.Checksum([]byte(id))
}
