package logdirs

import (
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// saveStarts calls [log.Log.SaveStart] for the logs of a directory. Call it before writing
// log-start-offset-checkpoint, which shows a new start offset only after that.
func (b *background) saveStarts(dir *logDir) {
	b.sideBySide(b.d.list(dir), func(l *log.Log) { b.reportFlush(dir, l, l.SaveStart()) })
}

// soon implements [log.Options.Soon]. Work that has not begun is dropped when the directory closes,
// because closing a log saves the same files.
func (b *background) soon(dir *logDir, work func()) { b.runWithin(dir, dir.work.syncing, work) }

// checkpointStarts implements [log.Options.CheckpointStarts]. The logs that wait together share one
// write. After a temporary error, the next periodic checkpoint has the offsets.
func (d *Dirs) checkpointStarts(dir *logDir) error {
	if err := dir.offline(); err != nil {
		return err
	}
	err := dir.startWrites.do(func() error { return d.writeCheckpoint(dir, logfile.LogStartCheckpoint) })
	if logio.Retriable(err) {
		return nil
	}
	return err
}
