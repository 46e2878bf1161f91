package logdirs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// loadDirs loads the logs of all directories. It fails only if the process lacks descriptors or
// memory, or if all directories are offline.
func (d *Dirs) loadDirs() error {
	// Finish interrupted moves between log directories before loading the logs. finishMoves needs
	// the -delete directories as proof that a move had copied all records, and loading schedules
	// their removal.
	places, err := d.finishMoves()
	if err != nil {
		return err
	}
	errs := make([]error, len(d.dirs))
	logio.Parallel(len(d.dirs), d.dirThreads(), func(i int) {
		if d.dirs[i].offline() == nil {
			errs[i] = d.loadDir(d.dirs[i], places)
		}
	})
	return cmp.Or(errors.Join(errs...), d.anyOnline())
}

// loadDir loads the logs of one directory. The places map has the number of logs of each partition
// across all directories.
//
// loadDir returns an error if the process lacks file descriptors or memory. It tolerates a full
// disk. Any other error takes the directory offline.
func (d *Dirs) loadDir(dir *logDir, places map[ident.TopicPartition]int) error {
	begun := d.o.Clock()
	n, err := d.loadLogs(dir, places)
	if err == nil {
		err = d.syncRecoveredLogs(dir)
	}
	if err == nil {
		// Rewrite the checkpoint files now, for two reasons:
		//   - They may list logs that are gone. A new partition of the same name would inherit
		//     those offsets.
		//   - A log may now end below its recovery point. Its next records would wrongly count as
		//     flushed.
		err = d.checkpoint(dir)
	}
	if err == nil {
		// The file .gregor_new_ids is a synced backup of the topic ids of new logs. Discard it only
		// after a reboot, when recovery has synced the partition.metadata of every log that has
		// records. Without a reboot, a partition.metadata may still exist only in the page cache.
		if !dir.sameBoot {
			d.forgetNewIDs(dir)
		}
		// Store the kernel's boot id. If the next start finds the same id, it can rule out a power
		// failure. An invalid batch in the middle of a log then counts as corruption, not as a torn
		// write.
		//
		// This step must come after all logs are recovered. If the process is killed earlier, the
		// old id remains, and the next start repeats the recovery.
		err = d.writeBoot(dir)
	}
	if logio.IsShortage(err) {
		return fmt.Errorf("loading log directory %s: %w", dir.path, logio.AsRetriable(err))
	}
	if err != nil && !errors.Is(err, log.ErrNoSpace) {
		d.fail(dir, err)
		return nil
	}
	// An empty directory counts as clean.
	d.slog.Info("logs loaded", "dir", dir.path, "logs", n, "clean", dir.clean || n == 0, "ms", d.o.Clock().Sub(begun).Milliseconds())
	return nil
}

func (d *Dirs) loadLogs(dir *logDir, places map[ident.TopicPartition]int) (int, error) {
	keys, futures, err := d.listLogs(dir)
	if err != nil {
		return 0, err
	}
	c, err := d.readCheckpoints(dir)
	if err != nil {
		return 0, err
	}
	if err := d.restoreLostIDs(dir, keys, c); err != nil {
		return 0, err
	}
	here := map[ident.TopicPartition]bool{}
	for _, key := range slices.AppendSeq(slices.Clone(keys), maps.Keys(futures)) {
		here[key] = true
	}
	threads := d.loadThreads(dir, len(keys))
	d.readIdentities(dir, keys, threads)
	// Look for missing logs before any checkpoint is rewritten, which would drop their entries.
	d.findMissing(dir, c, here, places)
	logio.Parallel(len(keys), threads, func(i int) {
		key := keys[i]
		b := brokenLog{path: dir.pathOf(key), dir: dir, offsets: c.of(key), clean: dir.clean}
		b.atStop = dir.atStop[filepath.Base(b.path)]
		if places[key] > 1 {
			d.foundCopy(key, b)
			return
		}
		l, err := d.openWith(key, b)
		d.loaded(key, b, l, err)
	})
	for key, path := range futures {
		l, err := d.openWith(key, brokenLog{path: path, dir: dir, offsets: c.of(key), clean: dir.clean})
		d.loadedFuture(dir, key, path, l, err)
	}
	d.adoptCheckpoints(dir, c)
	return len(keys), dir.offline()
}

const (
	// manyLogs is the number of logs in a directory from which startup reads and syncs them in
	// bulk. Handling that many one by one would dominate the startup time.
	manyLogs = 100
	// cleanLoadThreads is the number of logs that are loaded concurrently after a clean stop.
	cleanLoadThreads = 8
)

// loadThreads returns how many logs of a directory are loaded concurrently. It may exceed
// num.recovery.threads.per.data.dir, which limits only the reading of whole segments (see
// log.Options.RecoveryThreads). A cleanly closed log needs only a few blocks, and a disk serves
// many such reads in parallel. After a crash, each log may have to sync its directory.
func (d *Dirs) loadThreads(dir *logDir, logs int) int {
	switch {
	case !dir.clean:
		return max(d.o.RecoveryThreads, d.SideBySide())
	case d.o.Stepped || logs < manyLogs:
		return d.o.RecoveryThreads
	}
	return max(d.o.RecoveryThreads, cleanLoadThreads)
}

// listLogs returns the partitions in a directory, and the paths of its future logs. It also
// schedules the removal of deleted logs, and registers stray logs.
func (d *Dirs) listLogs(dir *logDir) (keys []ident.TopicPartition, futures map[ident.TopicPartition]string, err error) {
	names, err := d.fs.ReadDir(dir.path)
	if err != nil {
		return nil, nil, err
	}
	futures = map[ident.TopicPartition]string{}
	for _, e := range names {
		name := e.Name()
		path := filepath.Join(dir.path, name)
		topic, partition, ok := logfile.ParsePartitionDirName(name)
		switch {
		case !e.IsDir() || name == logfile.MetadataTopicDir:
		case strings.HasSuffix(name, logfile.DeleteDirSuffix):
			d.removeDirAfter(dir, 0, path)
		case strings.HasSuffix(name, logfile.StrayDirSuffix):
			if err := d.foundSetAside(dir, path); err != nil {
				return nil, nil, err
			}
		case strings.HasSuffix(name, logfile.FutureDirSuffix):
			if key, ok := d.futureKey(path); ok {
				futures[key] = path
			}
		case ok:
			keys = append(keys, ident.TopicPartition{Topic: topic, Partition: partition})
		}
	}
	return keys, futures, nil
}

// openWith opens an existing log, with options derived from its checkpoint entries and from the
// history of its directory.
func (d *Dirs) openWith(key ident.TopicPartition, b brokenLog) (*log.Log, error) {
	o := d.options(b.dir, b.path, key, [16]byte{}, d.loadConfig)
	o.RecoveryPoint = max(b.offsets[logfile.RecoveryPointCheckpoint], 0)
	o.LogStartOffset = max(b.offsets[logfile.LogStartCheckpoint], 0)
	o.StartCheckpointed = b.offsets[logfile.LogStartCheckpoint] >= 0
	o.StartFromMemory = b.offsetsFromMemory
	o.Foreign = b.dir.noBoot && !b.writtenByThisProcess
	o.HighWatermark = max(b.offsets[logfile.HighWatermarkCheckpoint], 0)
	o.CleanShutdown, o.SameBoot = b.clean, b.dir.sameBoot || b.writtenByThisProcess
	o.PagesLost = b.dir.pagesLost && !b.writtenByThisProcess
	o.Unconfirmed = b.dir.unconfirmed
	o.AtStop = b.atStop
	o.EpochsShowStart = b.dir.epochsShowStart && !b.writtenByThisProcess
	o.MovedIn = b.dir.isMovedIn(b)
	o.MustExist = true
	o.RecoveryThreads = b.dir.work.recoveryThreads
	// A checkpointed high watermark above 0 normally proves that the log must have a segment. That
	// does not hold after a power failure, which can lose files that were never flushed.
	o.HadRecords = o.RecoveryPoint > 0 || o.HighWatermark > 0 && (o.CleanShutdown || o.SameBoot)
	if err := d.restoreLostID(b); err != nil {
		return nil, fmt.Errorf("restoring the topic id of %s: %w", b.path, err)
	}
	if offset := b.offsets[logfile.CleanerCheckpoint]; offset >= 0 {
		o.CompactedTo = &offset
	}
	return log.Open(o)
}

// loadedFuture registers a future log. If the log could not be opened or is a duplicate, it is
// deleted, since it is only a copy.
func (d *Dirs) loadedFuture(dir *logDir, key ident.TopicPartition, path string, l *log.Log, err error) {
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.futures[key].l == nil {
			d.futures[key] = dir.place(l)
			dir.logs++
			return
		}
		l.Maintenance().Abandon()
	} else if d.failsDir(dir, err) {
		d.fail(dir, err)
		return
	}
	d.slog.Warn("removing an unfinished copy of a log", "dir", path, "error", fmt.Sprint(err))
	d.removeDirAfter(dir, 0, path)
}

// loaded registers the result of opening a log: the log is open, broken or missing, or its
// directory has failed.
func (d *Dirs) loaded(key ident.TopicPartition, b brokenLog, l *log.Log, err error) {
	switch {
	case errors.Is(err, log.ErrNoLog):
		d.noteMissing(key, b)
		return
	case d.failsDir(b.dir, err):
		d.fail(b.dir, err)
		return
	case errors.Is(err, errIDInDoubt):
		d.slog.Info("a log has lost its topic id in a power failure; it stays closed until the metadata is known", "dir", b.path)
	case err != nil:
		d.slog.Error("cannot open a log; the replica is offline", "dir", b.path, "error", err)
	default:
		d.compareWithCheckpoints(b.dir, l, b.offsets)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	b.dir.logs++
	if err == nil {
		d.logs[key] = b.dir.place(l)
		return
	}
	b.err = err
	d.broken[key] = b
}

// foundCopy records b as one of several logs that the same partition has in different log
// directories.
func (d *Dirs) foundCopy(key ident.TopicPartition, b brokenLog) {
	b.err = fmt.Errorf("%w: %s is also in another log directory", logfile.ErrInconsistent, b.path)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.copies[key] = append(d.notOpen.copies[key], b)
	b.dir.logs++
}
