package container

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// LinkMounted creates a symbolic link in Kafka's configuration directory for each file that the
// user has mounted into the container. Apache Kafka's image copies these files instead. Existing
// entries are kept, except for links to gregor's sample files. It does nothing in a read-only
// container.
func LinkMounted(root string) error {
	entries, err := os.ReadDir(filepath.Join(root, mountedDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		// Skip ..data and similar entries, in which Kubernetes stores the versions of a ConfigMap.
		if strings.HasPrefix(e.Name(), "..") {
			continue
		}
		link := filepath.Join(root, configDir, e.Name())
		if target, _ := os.Readlink(link); strings.HasPrefix(target, "/usr/share/gregor/") {
			_ = os.Remove(link)
		}
		err := os.Symlink(filepath.Join(root, mountedDir, e.Name()), link)
		if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.EROFS) {
			return err
		}
	}
	return nil
}
