package up

import (
	"os"
	"path/filepath"

	"gregor/internal/tiered/owner"
)

// createPrivateStore creates a store unless it exists, and lets copied data own it. Each copy of the data has a store of its own, so
// there is no original to protect. Each start does this, so nothing needs a sync.
func createPrivateStore(dir string) error {
	mark := filepath.Join(dir, filepath.FromSlash(owner.AnyDirectoriesName))
	if _, err := os.Readlink(dir); err == nil {
		return os.RemoveAll(mark) // a copy of the link leads to the same store
	}
	if err := os.MkdirAll(filepath.Dir(mark), 0o755); err != nil {
		return err
	}
	return os.WriteFile(mark, nil, 0o644)
}
