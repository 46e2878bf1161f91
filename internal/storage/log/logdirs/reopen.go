package logdirs

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A log with damage that a recovery found is not opened, because its producers and epochs would be wrong. Its file is repaired
// while it is closed, and then the log is opened as at a start. Copying the whole replica again would also work. But the same
// code repairs open logs, and a flipped bit in a large replica would cost a copy of all its records, with one replica less
// meanwhile.

// RepairClosed writes another replica's batches, from d.Offset on, over a damaged range of a log that could not be opened. It
// works as Log.Repair and returns the same errors, and ErrNotFound. If nothing intact follows the range, it truncates the file
// and ignores records. Reopen then finds the next damage. The caller makes sure that another replica is intact, and that this
// one does not lead and is not in sync.
func (d *Dirs) RepairClosed(topic string, partition int32, damage log.Damage, records []byte) (more bool, err error) {
	defer d.moving.lock(ident.TopicPartition{Topic: topic, Partition: partition})() // nobody deletes it meanwhile
	b, err := d.brokenOf(topic, partition)
	if err != nil {
		return false, err
	}
	more, err = log.RepairClosedFile(d.fs, damage, records)
	switch {
	case logio.IsNoSpace(err):
		return false, fmt.Errorf("%w: %w", log.ErrNoSpace, err)
	case d.failsDir(b.dir, err):
		d.fail(b.dir, err)
		return false, b.dir.offline()
	case err == nil && !more:
		d.repairedRanges.Add(1)
		d.slog.Warn("damaged records repaired", "topic", topic, "partition", partition, "file", damage.File, "position", damage.Position, "offset", damage.Offset,
			"cut", damage.Tail(), "cause", damage.Cause)
	}
	return more, err
}

// Reopen opens a log that could not be opened before, or that failed by itself. Such a log is recovered as after the end of the
// process. Error: why it still cannot be opened. If its files are gone, it is Missing from then on.
func (d *Dirs) Reopen(topic string, partition int32) (*log.Log, error) {
	defer d.moving.lock(ident.TopicPartition{Topic: topic, Partition: partition})()
	d.closeFailed(ident.TopicPartition{Topic: topic, Partition: partition})
	l, err := d.reopen(ident.TopicPartition{Topic: topic, Partition: partition})
	d.recheckDamage(l)
	return l, err
}

// reopen opens a broken log. moving is held.
func (d *Dirs) reopen(key ident.TopicPartition) (*log.Log, error) {
	b, err := d.brokenOf(key.Topic, key.Partition)
	if err != nil {
		return nil, err
	}
	l, err := d.openWith(key, b)
	if err == nil {
		err = l.Maintenance().SyncRecovered()
	}
	if err == nil && l.EndOffset() < b.minEnd {
		// Its replica may still lead or be in sync, and the other replicas would then lose the records too.
		err = logio.Corruptf(b.path, "files were removed: the log ends at offset %d, but was committed up to %d; put them back and restart the broker", l.EndOffset(), b.minEnd)
	}
	if err != nil && l != nil {
		l.Maintenance().Abandon()
	}
	if d.failsDir(b.dir, err) {
		d.fail(b.dir, err)
		return nil, b.dir.offline()
	}
	if err == nil {
		b.dir.run.add(b.path)
		defer d.noteRecovered(b.dir, b.path) // when the log no longer counts as broken
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.broken, key)
	switch {
	case errors.Is(err, log.ErrNoLog):
		d.notOpen.missing[key] = b
		b.dir.logs--
		return nil, err
	case err != nil:
		b.err = err
		d.broken[key] = b
		return nil, err
	}
	d.logs[key] = b.dir.place(l)
	return l, nil
}

// closeFailed closes a log that failed, and treats it as one that could not be opened.
func (d *Dirs) closeFailed(key ident.TopicPartition) {
	d.mu.Lock()
	p := d.logs[key]
	d.mu.Unlock()
	if p.l == nil || p.l.Err() == nil || p.dir.offline() != nil {
		return
	}
	p.l.Maintenance().Abandon()
	b := brokenLog{path: p.l.Dir(), dir: p.dir, err: p.l.Err(), offsets: p.l.Maintenance().Status().Offsets, writtenByThisProcess: true, minEnd: p.l.Maintenance().Status().CommittedEnd}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.logs, key)
	d.broken[key] = b
}

// brokenOf returns a log that could not be opened, if its directory works.
func (d *Dirs) brokenOf(topic string, partition int32) (brokenLog, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, ok := d.broken[ident.TopicPartition{Topic: topic, Partition: partition}]
	if !ok {
		return b, fmt.Errorf("%w: %s", logfile.ErrNotFound, logfile.PartitionDirName(topic, partition))
	}
	return b, b.dir.offline()
}
