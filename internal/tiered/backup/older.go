package backup

import (
	"context"
	"errors"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/packed"
)

// IsOfOlderRelease reports whether the backup file at key may come from an older release of gregor,
// which keeps no history of backup versions. It also returns true for a damaged file.
func IsOfOlderRelease(ctx context.Context, store objstore.Store, key string) (bool, error) {
	f, err := packed.Read(ctx, store, key, Decode)
	if errors.Is(err, ErrUnreadable) {
		return true, nil
	}
	return err == nil && f.Generation == 0, err
}
