package logdirs

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// This file repairs logs in which recovery has found a damaged segment. Such a log cannot be
// opened, because its producer state and leader epochs would be wrong. So the segment is repaired
// first, and the log is then opened as at startup.
//
// Without the repair, one flipped bit would require copying the whole replica again. The partition
// would have one replica less during that time.

// RepairClosed repairs a damaged range in a log that could not be opened. Like log.Log.Repair, it
// overwrites the range with the given records. If no intact batch follows the damage, it truncates
// the file instead. It returns ErrNotFound for a log that has not failed to open.
//
// The caller must ensure that another replica is intact, and that this replica is neither the
// leader nor in the ISR. Call Reopen afterwards, which may find further damage.
func (d *Dirs) RepairClosed(topic string, partition int32, damage log.Damage, records []byte) (more bool, err error) {
	defer d.moving.lock(ident.TopicPartition{Topic: topic, Partition: partition})()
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
		d.slog.Warn("damaged records repaired", "topic", topic, "partition", partition,
			"file", damage.File, "position", damage.Position, "offset", damage.Offset,
			"cut", damage.Tail(), "cause", damage.Cause)
	}
	return more, err
}

// Reopen opens a log that could not be opened before, or that has failed while its directory still
// works. A failed log is recovered as if the process had been killed. If the log's files are gone,
// Reopen returns an error, and the log becomes Missing.
func (d *Dirs) Reopen(topic string, partition int32) (*log.Log, error) {
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	defer d.moving.lock(key)()
	d.closeFailed(key)
	l, err := d.reopen(key)
	d.recheckDamage(l)
	return l, err
}

// reopen tries to open a log that has failed or could not be opened before. The caller holds the
// partition's lock in Dirs.moving.
func (d *Dirs) reopen(key ident.TopicPartition) (*log.Log, error) {
	b, err := d.brokenOf(key.Topic, key.Partition)
	if err != nil {
		return nil, err
	}
	if err := d.checkpointStartOfFailed(key, b); err != nil {
		return nil, err
	}
	l, err := d.openWith(key, b)
	if err == nil {
		err = l.Maintenance().SyncRecovered()
	}
	if err == nil && l.EndOffset() < b.minEnd {
		// Do not serve a log that has lost committed records. This replica may still be the leader
		// or in the ISR, so the other replicas could truncate their logs to match it.
		err = logio.Corruptf(b.path,
			"files were removed: the log ends at offset %d, but was committed up to %d; put them back and restart the broker",
			l.EndOffset(), b.minEnd)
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
		defer d.noteRecovered(b.dir, b.path) // Deferred, so that it runs after the log has left d.broken.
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

// closeFailed closes the partition's log if it has failed, and moves it from d.logs to d.broken.
func (d *Dirs) closeFailed(key ident.TopicPartition) {
	d.mu.Lock()
	p := d.logs[key]
	d.mu.Unlock()
	if p.l == nil || p.l.Err() == nil || p.dir.offline() != nil {
		return
	}
	p.l.Maintenance().Abandon()
	status := p.l.Maintenance().Status()
	b := brokenLog{path: p.l.Dir(), dir: p.dir, err: p.l.Err(), offsets: status.Offsets,
		offsetsFromMemory: true, writtenByThisProcess: true, minEnd: status.CommittedEnd}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.logs, key)
	d.broken[key] = b
}

// brokenOf returns the partition's entry in d.broken, the logs that could not be opened. It returns
// an error if there is no entry, or if the log directory is offline.
func (d *Dirs) brokenOf(topic string, partition int32) (brokenLog, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, ok := d.broken[ident.TopicPartition{Topic: topic, Partition: partition}]
	if !ok {
		return b, fmt.Errorf("%w: %s", logfile.ErrNotFound, logfile.PartitionDirName(topic, partition))
	}
	return b, b.dir.offline()
}
