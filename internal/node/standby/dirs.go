package standby

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/node/membership"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// usedByApache reports whether Apache Kafka may have been the last to use any of the directories.
// There are two signs:
//   - The directory has no id. Apache Kafka in ZooKeeper mode usually writes none.
//   - The lock file is empty or missing. Unlike gregor, Apache Kafka never writes into it.
func usedByApache(disk vfs.FS, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		m, err := logfile.ReadMetaProperties(disk, dir)
		if err != nil || m == nil {
			return false
		}
		lock, err := disk.Stat(logfile.LockPath(dir))
		return m.DirectoryID == [16]byte{} || err != nil || lock.Size() == 0
	})
}

// releasedByApache checks that Apache Kafka has stopped using dirs. It returns an error if one is
// still locked. The boolean result is true if all have .kafka_cleanshutdown, which Kafka writes
// before it unlocks them.
func releasedByApache(disk vfs.FS, dirs []string) (clean bool, err error) {
	clean = true
	for _, dir := range dirs {
		path := logfile.LockPath(dir)
		// Apache Kafka deletes the file when it unlocks.
		if _, err := disk.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			lock, err := disk.Lock(path)
			if err != nil {
				return false, err
			}
			// Empty the lock file again, because usedByApache recognizes Kafka's directories by an
			// empty lock file.
			if err := errors.Join(lock.Close(), emptyFile(disk, path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return false, err
			}
		}
		clean = clean && vfs.Exists(disk, filepath.Join(dir, ".kafka_cleanshutdown"))
	}
	return clean, nil
}

// emptyFile truncates an existing file to zero bytes.
func emptyFile(disk vfs.FS, path string) error {
	f, err := disk.Reopen(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(0), f.Close())
}

// CheckDirs returns the reasons why the current user could not start gregor on the log directories
// of an Apache Kafka broker on ZooKeeper. It changes nothing, so that broker may be running.
func CheckDirs(disk vfs.FS, v *config.Values, clusterID string) (problems []error) {
	if id, err := membership.Identify(disk, v); err != nil {
		return []error{err}
	} else if id.ClusterID != "" && id.ClusterID != clusterID {
		return []error{
			fmt.Errorf("%w: log.dirs belongs to cluster %s, but ZooKeeper holds cluster %s; correct log.dirs or zookeeper.connect",
				membership.ErrIdentity, id.ClusterID, clusterID),
		}
	}
	for _, dir := range v.LogDirs() {
		meta, err := disk.Reopen(logfile.MetaPropertiesPath(dir))
		if err != nil {
			problems = append(problems,
				fmt.Errorf("%w; run gregor on the machine of Apache Kafka's broker, as its user and with its log.dirs", err))
			continue
		}
		_ = meta.Close()
		entries, err := disk.ReadDir(dir)
		if err != nil {
			problems = append(problems, err)
		}
		for _, e := range entries {
			name := e.Name()
			if e.Type().IsRegular() || !strings.Contains(name, "-") ||
				strings.HasSuffix(name, "-delete") || strings.HasSuffix(name, "-stray") {
				continue
			}
			if err := checkRecordFormat(disk, filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				problems = append(problems, err)
			}
		}
	}
	return problems
}

// checkRecordFormat returns an error if a partition has records in a format before v2. Checking the
// first batch of each segment is enough, because the format never decreases within a log.
func checkRecordFormat(disk vfs.FS, dir string) error {
	entries, err := disk.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".log" {
			continue
		}
		f, err := disk.Open(filepath.Join(dir, e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue // Retention has just deleted the segment.
		} else if err != nil {
			return err
		}
		var start [17]byte // the batch header up to the magic byte; all zeros in a preallocated segment
		_, err = f.ReadAt(start[:], 0)
		_ = f.Close()
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if magic := start[len(start)-1]; err == nil && magic < record.Magic && start != [len(start)]byte{} {
			return fmt.Errorf(
				"%s has records of format %d, which gregor cannot serve; wait for retention, delete them with kafka-delete-records, or copy the topic to a new one",
				f.Name(), magic)
		}
	}
	return err
}
