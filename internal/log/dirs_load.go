package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// loadDir loads the logs of one directory.
func (d *Dirs) loadDir(dir *logDir) {
	begun := d.o.Clock()
	n, err := d.loadLogs(dir)
	if err == nil {
		err = d.syncRecoveredLogs(dir)
	}
	if err == nil {
		// A later partition of the same name must not inherit the entry of one that is gone.
		err = d.checkpoint(dir, true)
	}
	if err == nil {
		err = d.writeBoot(dir)
	}
	if err != nil && !errors.Is(err, ErrNoSpace) {
		d.fail(dir, err)
		return
	}
	// An empty directory counts as clean.
	d.slog.Info("logs loaded", "dir", dir.path, "logs", n, "clean", dir.clean || n == 0, "ms", d.o.Clock().Sub(begun).Milliseconds())
}

func (d *Dirs) loadLogs(dir *logDir) (int, error) {
	names, err := d.fs.ReadDir(dir.path)
	if err != nil {
		return 0, err
	}
	points, err := d.readCheckpoint(dir, recoveryPointCheckpointFile)
	if err != nil {
		return 0, err
	}
	starts, err := d.readCheckpoint(dir, logStartCheckpointFile)
	if err != nil {
		return 0, err
	}
	marks, err := d.readCheckpoint(dir, highWatermarkCheckpointFile)
	if err != nil {
		return 0, err
	}
	cleaned, err := d.readCheckpoint(dir, cleanerCheckpointFile)
	if err != nil {
		return 0, err
	}
	d.compareWithLastRun(dir, names, points)
	var keys []partitionKey
	futures := map[partitionKey]string{}
	for _, e := range names {
		name := e.Name()
		path := filepath.Join(dir.path, name)
		topic, partition, ok := ParsePartitionDirName(name)
		switch {
		case !e.IsDir() || name == metadataTopicDir:
		case strings.HasSuffix(name, deleteDirSuffix):
			d.background.later(0, func() { d.removeDir(path) })
		case strings.HasSuffix(name, strayDirSuffix):
			d.slog.Warn("stray log directory found; its files are kept but not served", "dir", path)
		case strings.HasSuffix(name, futureDirSuffix):
			if topic, partition, _, ok := parseFutureName(name); ok {
				futures[partitionKey{topic, partition}] = path
			}
		case ok:
			keys = append(keys, partitionKey{topic, partition})
		}
	}
	parallel(len(keys), d.o.RecoveryThreads, func(i int) {
		key := keys[i]
		o := d.options(dir, filepath.Join(dir.path, PartitionDirName(key.topic, key.partition)), key, [16]byte{}, d.loadConfig)
		o.RecoveryPoint, o.LogStartOffset, o.HighWatermark, o.CleanShutdown = points[key], starts[key], marks[key], dir.clean
		o.SameBoot, o.PagesLost = dir.boot, dir.pagesLost
		l, err := Open(o)
		if offset, ok := cleaned[key]; ok && err == nil {
			l.compaction.upTo.Store(min(offset, l.EndOffset()))
		}
		if err == nil {
			d.compareWithCheckpoints(dir, l)
		}
		d.loaded(dir, key, o.Dir, l, err, checkpointsOf(key, points, starts, marks, cleaned))
	})
	for key, path := range futures {
		o := d.options(dir, path, key, [16]byte{}, d.loadConfig)
		o.RecoveryPoint, o.LogStartOffset, o.HighWatermark, o.CleanShutdown = points[key], starts[key], marks[key], dir.clean
		o.SameBoot, o.PagesLost = dir.boot, dir.pagesLost
		l, err := Open(o)
		d.loadedFuture(dir, key, path, l, err)
	}
	return len(keys), dir.offline()
}

// loadedFuture adds a future log. One that cannot be opened is deleted: it is only a copy.
func (d *Dirs) loadedFuture(dir *logDir, key partitionKey, path string, l *Log, err error) {
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.futures[key].l == nil {
			d.futures[key] = placed{l, dir}
			dir.logs++
			return
		}
		l.abandon()
	} else if isDiskFailure(err) && !isNoSpace(err) {
		d.fail(dir, err)
		return
	}
	d.slog.Warn("removing an unfinished copy of a log", "dir", path, "error", fmt.Sprint(err))
	d.background.later(0, func() { d.removeDir(path) })
}

// checkpointsOf returns the checkpointed offsets of one log.
func checkpointsOf(key partitionKey, points, starts, marks, cleaned offsetCheckpoint) (offsets [checkpointKinds]int64) {
	offsets = noOffsets
	for kind, c := range map[checkpointKind]offsetCheckpoint{recoveryPointCheckpoint: points, logStartCheckpoint: starts, highWatermarkCheckpoint: marks, cleanerCheckpoint: cleaned} {
		if offset, ok := c[key]; ok {
			offsets[kind] = offset
		}
	}
	return offsets
}

// loaded adds a log, or notes why it could not be opened.
func (d *Dirs) loaded(dir *logDir, key partitionKey, path string, l *Log, err error, offsets [checkpointKinds]int64) {
	if err == nil {
		d.mu.Lock()
		other, twice := d.logs[key]
		if !twice {
			d.logs[key] = placed{l, dir}
			dir.logs++
		}
		d.mu.Unlock()
		if !twice {
			return
		}
		l.abandon()
		err = fmt.Errorf("%w: %s is also in %s; remove one of the two", ErrInconsistent, path, other.dir.path)
	}
	if isDiskFailure(err) && !isNoSpace(err) {
		d.fail(dir, err)
		return
	}
	d.slog.Error("cannot open a log; the replica is offline", "dir", path, "error", err)
	d.mu.Lock()
	d.broken[key] = brokenLog{path: path, dir: dir, err: err, offsets: offsets, clean: dir.clean}
	dir.logs++
	d.mu.Unlock()
}

// readCheckpoint reads a file of offsets. A damaged file is logged and ignored: then the recovery takes longer, as with Apache
// Kafka.
func (d *Dirs) readCheckpoint(dir *logDir, name string) (offsetCheckpoint, error) {
	c, err := readOffsetCheckpoint(d.fs, filepath.Join(dir.path, name))
	if errors.Is(err, ErrCorrupt) {
		d.slog.Error("ignoring a damaged checkpoint; recovery takes longer", "dir", dir.path, "error", err)
		return offsetCheckpoint{}, nil
	}
	return c, err
}
