package log

import (
	"path/filepath"

	"gregor/internal/log/vfs"
)

// LockPath is the path of a directory's lock file.
func LockPath(dir string) string { return filepath.Join(dir, lockFile) }

// ReadCleanShutdown reads a log directory's marker of a clean shutdown, and leaves it there. The epoch is -1 if there is no marker,
// or if it has none.
func ReadCleanShutdown(fsys vfs.FS, dir string) (brokerEpoch int64, found bool, err error) {
	b, err := readFile(fsys, filepath.Join(dir, cleanShutdownFile))
	if isNotExist(err) {
		return -1, false, nil
	}
	return decodeCleanShutdown(b).BrokerEpoch, err == nil, err
}
