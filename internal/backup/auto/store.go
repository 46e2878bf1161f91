package auto

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/setup"
)

// storeTimeout limits the first requests of a backup, so that a hung store shows as an error.
const storeTimeout = time.Minute

// Store is where a broker saves backups. The caller must call Close.
type Store struct {
	storage setup.Storage
	archive *archive.Archive
	// identity names the place and the key. It has no secret.
	identity string
}

// NewStore sends no request.
func NewStore(storage setup.Storage) (*Store, error) {
	a, err := archive.New(storage)
	if err != nil {
		return nil, err
	}
	identity := a.String() + ", without encryption"
	if a.Encrypts() {
		identity = fmt.Sprintf("%s, with the key %s", a, storage.Layout.Keys[storage.Layout.KeyID].Fingerprint())
	}
	return &Store{storage: storage, archive: a, identity: identity}, nil
}

// Close closes the connections to the store.
func (s *Store) Close() error { return s.storage.Store.Close() }

// Feature returns the name that the broker must announce in its registration.
func (s *Store) Feature() string { return metadata.BackupStoreFeaturePrefix + s.identity }

// identityOf returns the identity of a broker's store, or "" if it has none.
func identityOf(b *metadata.Broker) string {
	for feature := range b.Features {
		if identity, found := strings.CutPrefix(feature, metadata.BackupStoreFeaturePrefix); found {
			return identity
		}
	}
	return ""
}

// checkBrokers fails if a broker has another store or another key. A broker that is down counts
// too. Otherwise one that lacks the key would write plain text whenever it is the first to start.
func (s *Store) checkBrokers(image *metadata.Image) error {
	for b := range image.Brokers() {
		if other := identityOf(b); other != "" && other != s.identity {
			return fmt.Errorf("no backup is made, because this broker saves to %s, but broker %d to %s. "+
				"Give them the same settings, or unregister a broker that is gone", s.identity, b.ID, other)
		}
	}
	return nil
}

func (s *Store) markKey(cluster string, broker int32) string {
	return fmt.Sprintf("%s%sbrokers/%s.%d", s.storage.Layout.Prefix, archive.Folder, cluster, broker)
}

// findMark returns an error that wraps [objstore.ErrNotFound] if a broker has not marked this
// store.
func (s *Store) findMark(ctx context.Context, cluster string, broker int32) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return inventory.Retry(ctx, func() error {
		body, err := s.storage.Store.Get(ctx, s.markKey(cluster, broker), 0, -1)
		if err != nil {
			return err
		}
		return body.Close()
	})
}

// mark writes the object by which others see that they share the store with a broker. Only that
// broker may call it.
func (s *Store) mark(ctx context.Context, cluster string, broker int32) error {
	if err := s.findMark(ctx, cluster, broker); !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	return inventory.Retry(ctx, func() error { return s.storage.Store.Put(ctx, s.markKey(cluster, broker), strings.NewReader(""), 0) })
}
