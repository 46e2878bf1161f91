package log

import (
	"path/filepath"

	"gregor/internal/base/vfs"
)

// LockPath is the path of a directory's lock file.
func LockPath(dir string) string { return filepath.Join(dir, lockFile) }

// Origins returns what tells a log directory from its copies: the origins of two files that stay. Either may be replaced one day, as
// Apache Kafka does with the lock. The directory itself would not do, because all machines of one image may have it.
func Origins(fsys vfs.FS, dir string) (origins []vfs.Origin) {
	for _, name := range []string{metaPropertiesFile, lockFile} {
		if origin, err := vfs.OriginOf(fsys, filepath.Join(dir, name)); err == nil {
			origins = append(origins, origin)
		}
	}
	return origins
}

// ReadCleanShutdown reads a log directory's marker of a clean shutdown, and leaves it there. The epoch is -1 if there is no marker,
// or if it has none.
func ReadCleanShutdown(fsys vfs.FS, dir string) (brokerEpoch int64, found bool, err error) {
	b, err := readFile(fsys, filepath.Join(dir, cleanShutdownFile))
	if isNotExist(err) {
		return -1, false, nil
	}
	return decodeCleanShutdown(b).BrokerEpoch, err == nil, err
}
