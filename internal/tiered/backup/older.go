package backup

import (
	"context"
	"errors"

	"gregor/internal/storage/objstore"
)

// IsOfOlderRelease reports whether a release without generations may have written the latest file of a broker.
func IsOfOlderRelease(ctx context.Context, store objstore.Store, key string) (bool, error) {
	f, err := read(ctx, store, key, Decode)
	if errors.Is(err, ErrUnreadable) {
		return true, nil
	}
	return err == nil && f.Generation == 0, err
}
