package up

import (
	"os"
	"path/filepath"

	"gregor/internal/tiered/owner"
)

// createPrivateStore creates the directory of the remote store if necessary, and writes a marker
// file into it. The file is rewritten at every start, so it needs no sync.
//
// Brokers that run on copied log directories normally refuse the store, because the original
// cluster may still use it. The marker turns that check off. This is safe here, because the store
// is copied together with the cluster's other data.
func createPrivateStore(dir string) error {
	mark := filepath.Join(dir, filepath.FromSlash(owner.AnyDirectoriesName))
	if _, err := os.Readlink(dir); err == nil {
		// This store is behind a symbolic link, so a copy of the cluster would share it with the
		// original. Remove the marker, or the copy could take the store over.
		return os.RemoveAll(mark)
	}
	if err := os.MkdirAll(filepath.Dir(mark), 0o755); err != nil {
		return err
	}
	return os.WriteFile(mark, nil, 0o644)
}
