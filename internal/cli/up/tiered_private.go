package up

import (
	"os"
	"path/filepath"

	"gregor/internal/tiered/owner"
)

// createPrivateStore creates the tiered store if necessary, with a marker file that lets a cluster
// own the store even if its log directories are copies. That is safe because each copy of the data
// has its own store. The marker is rewritten at every start, so it needs no sync.
func createPrivateStore(dir string) error {
	mark := filepath.Join(dir, filepath.FromSlash(owner.AnyDirectoriesName))
	if _, err := os.Readlink(dir); err == nil {
		// Do not mark a store behind a symbolic link, because a copy of the link would share the
		// store with the original.
		return os.RemoveAll(mark)
	}
	if err := os.MkdirAll(filepath.Dir(mark), 0o755); err != nil {
		return err
	}
	return os.WriteFile(mark, nil, 0o644)
}
