package up

import (
	"os"
	"path/filepath"

	"gregor/internal/tiered/owner"
)

// createPrivateStore creates the directory of the remote store if necessary, and writes a marker
// file into it. Normally brokers refuse a store if their log directories are copies, and the marker
// turns that check off. That is safe here, because each copy of the data has its own store. The
// marker is rewritten at every start, so it needs no sync.
func createPrivateStore(dir string) error {
	mark := filepath.Join(dir, filepath.FromSlash(owner.AnyDirectoriesName))
	if _, err := os.Readlink(dir); err == nil {
		// The marker file lets a copy of the cluster's data take over the store. That is unsafe if
		// the store is a symbolic link, because a copied link still points to the original's store.
		return os.RemoveAll(mark)
	}
	if err := os.MkdirAll(filepath.Dir(mark), 0o755); err != nil {
		return err
	}
	return os.WriteFile(mark, nil, 0o644)
}
