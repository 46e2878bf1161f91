package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A future log is the copy of a log that is moving to another directory of the same node (KIP-113).
// Its directory is named TOPIC-PARTITION.ID-future, where ID is 32 hex digits. When the copy is
// complete, Promote installs it in three steps:
//
//  1. The future log is flushed and closed.
//  2. The current log is renamed to TOPIC-PARTITION.ID-delete with the same ID, and the rename is
//     synced.
//  3. The future log is renamed to TOPIC-PARTITION, and the rename is synced.
//
// After a crash before step 2, both logs exist and copying continues. After a crash between steps 2
// and 3, the matching IDs prove that the future log is complete, and finishMoves does step 3.

// Future returns a partition's future log, or nil.
func (d *Dirs) Future(topic string, partition int32) *log.Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.futures[ident.TopicPartition{Topic: topic, Partition: partition}].l
}

// Futures lists the future logs.
func (d *Dirs) Futures() []*log.Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]*log.Log, 0, len(d.futures))
	for _, p := range d.futures {
		list = append(list, p.l)
	}
	return list
}

// CreateFuture creates an empty future log for a partition in the log directory with the given id.
// It returns ErrNotFound if the partition has no log to copy. It returns ErrExists if the partition
// already has a future log, or is already in that directory. It can also fail like [Dirs.Create].
func (d *Dirs) CreateFuture(topic string, partition int32, dir [16]byte) (*log.Log, error) {
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	defer d.moving.lock(key)()
	d.mu.Lock()
	place, err := d.choose(dir)
	current, found := d.logs[key]
	switch {
	case err != nil:
	case !found:
		err = fmt.Errorf("%w: %s", logfile.ErrNotFound, logfile.PartitionDirName(topic, partition))
	case d.futures[key].l != nil || current.dir == place || d.making[key] != nil:
		err = fmt.Errorf("%w: %s", ErrExists, logfile.PartitionDirName(topic, partition))
	}
	if err != nil {
		d.mu.Unlock()
		return nil, err
	}
	d.making[key] = place
	place.logs++
	d.mu.Unlock()

	l, err := d.makeFuture(place, current.l)
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.making, key)
	if err != nil {
		place.logs--
		return nil, err
	}
	d.futures[key] = place.place(l)
	return l, nil
}

// makeFuture creates an empty future log. A very long topic name is shortened in the directory's
// name, so the full name is stored in a file.
func (d *Dirs) makeFuture(place *logDir, of *log.Log) (*log.Log, error) {
	name := of.Name()
	if err := d.checkCase(place, name); err != nil {
		return nil, d.handleError(place, err)
	}
	path := logfile.NewRetiredPath(place.path, name, logfile.FutureDirSuffix)
	l, err := d.makeIn(place, path, name, of.TopicID(), of.Config().ForFuture())
	if err != nil || len(filepath.Base(path)) < logfile.MaxNameLen {
		return l, err
	}
	if err := vfs.ReplaceFile(d.fs, filepath.Join(path, logfile.TopicNameFile), []byte(name.Topic), vfs.Synced); err != nil {
		l.Maintenance().Abandon()
		d.discardUnfinished(place, name, path)
		return nil, d.handleError(place, err)
	}
	return l, nil
}

// futureKey returns the partition of a future log's directory.
func (d *Dirs) futureKey(path string) (key ident.TopicPartition, ok bool) {
	key.Topic, key.Partition, _, ok = logfile.ParseFutureName(filepath.Base(path))
	if !ok || len(filepath.Base(path)) < logfile.MaxNameLen {
		return key, ok
	}
	b, err := logio.ReadFile(d.fs, filepath.Join(path, logfile.TopicNameFile))
	if whole := string(b); err == nil && strings.HasPrefix(whole, key.Topic) && filepath.Base(whole) == whole {
		key.Topic = whole
	}
	return key, true
}

// DeleteFuture deletes a partition's future log, if there is one.
func (d *Dirs) DeleteFuture(topic string, partition int32) error {
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	defer d.moving.lock(key)()
	return d.retireAll(d.takeOutFuture(key))
}

// takeOutFuture unregisters a partition's future log, if there is one, and returns it for deletion.
// The partition's lock in Dirs.moving is held.
func (d *Dirs) takeOutFuture(key ident.TopicPartition) []removedLog {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, found := d.futures[key]
	if !found {
		return nil
	}
	delete(d.futures, key)
	f.dir.logs--
	retired := logfile.NewRetiredPath(f.dir.path, key, logfile.DeleteDirSuffix)
	return []removedLog{{TopicPartition: key, dir: f.dir, log: f.l, path: f.l.Dir(), retired: retired}}
}

// Promote replaces a partition's log with its future log, which inherits the high watermark and
// other in-memory state. Readers of the old log get ErrClosed.
//
// The caller must ensure that both logs contain the same records, and that nobody writes to either.
// Promote fails if their end offsets differ. If it fails partway, the partition may have no log
// until the node restarts.
func (d *Dirs) Promote(topic string, partition int32) (*log.Log, error) {
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	defer d.moving.lock(key)()
	d.mu.Lock()
	current, future := d.logs[key], d.futures[key]
	d.mu.Unlock()
	if current.l == nil || future.l == nil {
		return nil, fmt.Errorf("%w: %s or its future log", logfile.ErrNotFound, logfile.PartitionDirName(topic, partition))
	}
	for _, p := range []placed{current, future} {
		if err := errors.Join(p.dir.offline(), p.l.Err()); err != nil {
			return nil, err
		}
	}
	if _, _, _, ok := logfile.ParseFutureName(filepath.Base(future.l.Dir())); !ok {
		return nil, fmt.Errorf("%w: %s is not a future log", log.ErrBroken, future.l.Dir())
	}
	if err := current.l.Maintenance().CheckCopy(future.l); err != nil {
		return nil, err
	}
	start, hw, config := future.l.StartOffset(), current.l.HighWatermark(), current.l.Config()
	if err := d.clearLeftover(future.dir, key, [16]byte{}); err != nil {
		return nil, d.handleError(future.dir, err)
	}
	if err := future.l.Close(); err != nil {
		return nil, err
	}
	retired := filepath.Join(current.dir.path,
		strings.TrimSuffix(filepath.Base(future.l.Dir()), logfile.FutureDirSuffix)+logfile.DeleteDirSuffix)
	l, err := d.swap(current, future, key, retired, log.Options{LogStartOffset: start, HighWatermark: hw, Config: config})
	path := future.l.Dir()
	if err == nil {
		l.Maintenance().TakeOver(current.l)
	} else if !vfs.Exists(d.fs, path) {
		path = future.dir.pathOf(key)
	}

	d.mu.Lock()
	delete(d.futures, key)
	delete(d.logs, key)
	current.dir.logs--
	if err != nil {
		d.broken[key] = brokenLog{path: path, dir: future.dir, err: err, offsets: noOffsets, writtenByThisProcess: true}
		d.mu.Unlock()
		return nil, fmt.Errorf("moving a replica to %s: %w", future.dir.path, err)
	}
	d.logs[key] = future.dir.place(l)
	d.mu.Unlock()
	d.removeDirAfter(current.dir, time.Duration(config.FileDeleteDelayMs)*time.Millisecond, retired)
	for _, dir := range []*logDir{future.dir, current.dir} {
		if err := d.checkpoint(dir); err != nil {
			d.checkpointFailed(dir, err)
		}
	}
	d.slog.Info("log moved to another log directory", "topic", topic, "partition", partition, "dir", l.Dir())
	return l, nil
}

// swap renames the directories for Promote, and opens the new log.
func (d *Dirs) swap(current, future placed, key ident.TopicPartition, retired string, as log.Options) (l *log.Log, err error) {
	current.dir.run.remove(current.l.Dir())
	if err := logio.RetryBriefly(func() error { return current.l.Maintenance().MoveAway(retired) }); err != nil {
		return nil, err
	}
	// Sync the rename of the current log to "-delete" before giving its name to the future log. The
	// two logs are on different disks, so otherwise only the second rename might survive a power
	// failure. The partition would then have two current logs.
	if err := d.syncNamesOf(current.dir); err != nil {
		return nil, err
	}
	path := filepath.Join(future.dir.path, key.String())
	if err := logio.RetryBriefly(func() error { return d.fs.Rename(future.l.Dir(), path) }); err != nil {
		return nil, d.handleError(future.dir, err)
	}
	if err := d.syncNamesOf(future.dir); err != nil {
		return nil, err
	}
	future.dir.run.add(path)
	o := d.options(future.dir, path, key, current.l.TopicID(), as.Config)
	o.LogStartOffset, o.HighWatermark, o.CleanShutdown = as.LogStartOffset, as.HighWatermark, true
	o.StartCheckpointed = true
	o.RecoveryPoint = future.l.RecoveryPoint()
	err = logio.RetryBriefly(func() (err error) {
		l, err = log.Open(o)
		return err
	})
	return l, d.handleError(future.dir, err)
}

func (d *Dirs) syncNamesOf(dir *logDir) error {
	err := logio.RetryBriefly(func() error { return d.fs.SyncDir(dir.path) })
	if logio.IsDiskFailure(err) {
		d.fail(dir, err)
	}
	return err
}

// finishMoves completes the moves between directories that a crash interrupted. It returns, for
// each partition, the number of directories that contain its log. It returns an error only if the
// process lacks descriptors or memory.
func (d *Dirs) finishMoves() (places map[ident.TopicPartition]int, err error) {
	type move struct {
		key    ident.TopicPartition
		digits string
	}
	type found struct {
		dir  *logDir
		name string
	}
	futures := map[move]found{}
	deleted := map[move]bool{}
	places = map[ident.TopicPartition]int{}
	for _, dir := range d.dirs {
		if dir.offline() != nil {
			continue
		}
		names, err := d.fs.ReadDir(dir.path)
		if logio.IsShortage(err) {
			return nil, logio.AsRetriable(err)
		}
		if err != nil {
			// Take the directory offline. It may contain a second copy of a log, which would
			// otherwise go unnoticed.
			d.fail(dir, err)
			continue
		}
		for _, e := range names {
			if topic, p, digits, ok := logfile.ParseFutureName(e.Name()); ok {
				futures[move{ident.TopicPartition{Topic: topic, Partition: p}, digits}] = found{dir, e.Name()}
			} else if topic, p, digits, ok := logfile.ParseRetiredName(e.Name(), logfile.DeleteDirSuffix); ok {
				deleted[move{ident.TopicPartition{Topic: topic, Partition: p}, digits}] = true
			} else if topic, p, ok := logfile.ParsePartitionDirName(e.Name()); ok && e.IsDir() {
				places[ident.TopicPartition{Topic: topic, Partition: p}]++
			}
		}
	}
	for m, f := range futures {
		key, _ := d.futureKey(filepath.Join(f.dir.path, f.name))
		if !deleted[m] || places[key] > 0 {
			continue
		}
		path := f.dir.pathOf(key)
		err := d.fs.Rename(filepath.Join(f.dir.path, f.name), path)
		if err == nil {
			err = d.fs.SyncDir(f.dir.path)
		}
		if logio.IsShortage(err) {
			return nil, logio.AsRetriable(err)
		}
		if err != nil {
			d.fail(f.dir, err)
			continue
		}
		d.slog.Info("finished an interrupted move of a replica between log directories", "dir", path)
		places[key]++
	}
	return places, nil
}
