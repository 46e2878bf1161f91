package logdirs

import (
	"context"
	"path/filepath"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// options returns the options with which a log in dir is opened or created.
func (d *Dirs) options(dir *logDir, path string, key ident.TopicPartition, id [16]byte, c *log.Config) log.Options {
	dir.callbacksOnce.Do(func() { dir.callbacks = d.callbacksOf(dir) })
	o := dir.callbacks
	o.Dir, o.Topic, o.Partition, o.TopicID, o.Config = path, key.Topic, key.Partition, id, c
	o.Clock, o.Logger, o.Tiered = d.o.Clock, d.slog, d.o.Tiered
	o.FS, o.Watchdog, o.FlushThreads = dir.fs, dir.watchdog, dir.work.flushThreads
	o.Files, o.AnyFlushMs, o.Repaired = &d.files, &d.background.flushMs, &d.repairedRanges
	o.Room = d.spaceCheck(dir, key.Topic)
	o.GotIdentity = func() { dir.run.add(path) }
	o.NoteID = func(topicID [16]byte) func() error {
		end := dir.newIDs.note(path, topicID)
		return func() error { return dir.newIDs.sync(dir.fs, filepath.Dir(path), end) }
	}
	return o
}

// callbacksOf returns the callbacks that all logs of a directory share. With its own copies, each
// log would give the garbage collector a third more objects to visit.
func (d *Dirs) callbacksOf(dir *logDir) log.Options {
	return log.Options{
		Later:         func(delay time.Duration, do func()) { d.background.removeAfter(dir, delay, do) },
		InTurn:        func(work func(context.Context)) { d.background.inTurn(dir, work) },
		Soon:          func(work func()) { d.background.soon(dir, work) },
		Flusher:       func(l *log.Log, offset int64) { d.background.flushSoon(dir, l, offset) },
		SlowRoll:      func(timestampMs int64) { d.background.prepareRollsSoon(dir, timestampMs) },
		Lowered:       func(l *log.Log) error { return d.checkpointLowered(dir, l) },
		Full:          func(_ *log.Log, err error) { d.logDiskFull(dir, err) },
		Damaged:       d.noteDamaged,
		FoundLoss:     func() { dir.lastRunFile.setSince(-1) },
		EpochsOverdue: func(change int) { d.countOverdueEpochs(dir, change) },

		CheckpointStarts: func() error { return d.checkpointStarts(dir) },
		Failed: func(l *log.Log, err error) {
			if d.failsDir(dir, err) {
				d.fail(dir, err)
			} else if dir.offline() == nil {
				d.logFailed(l, err)
			}
		},
	}
}
