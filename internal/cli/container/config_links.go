package container

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"gregor/internal/cli/container/images"
)

const (
	configDir  = "/opt/kafka/config"
	samplesDir = "/usr/share/gregor"
)

// LinkMounted creates a symbolic link in Kafka's configuration directory for each file that the
// user has mounted into the container. Apache Kafka's image copies these files instead. Existing
// entries are kept, except for links to gregor's sample files. It does nothing in a read-only
// container.
func (c *Container) LinkMounted() error {
	entries, err := os.ReadDir(filepath.Join(c.root, images.MountedDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		// Skip ..data and similar entries, in which Kubernetes stores the versions of a ConfigMap.
		if strings.HasPrefix(e.Name(), "..") {
			continue
		}
		link := filepath.Join(c.root, configDir, e.Name())
		if c.isSample(configDir + "/" + e.Name()) {
			_ = os.Remove(link)
		}
		err := os.Symlink(filepath.Join(c.root, images.MountedDir, e.Name()), link)
		if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.EROFS) {
			return err
		}
	}
	return nil
}
