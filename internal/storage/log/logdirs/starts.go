package logdirs

import (
	"gregor/internal/storage/log/logio"
)

// startSavers is how many logs of a directory save their start offsets at once. They mostly wait
// for the disk, which syncs many small files almost as fast as one. A sync of the whole disk would
// need fewer calls, but would also force out all records that are still in the page cache.
const startSavers = 64

// saveStarts calls [log.Log.SaveStart] for the logs of a directory. Call it before writing
// log-start-offset-checkpoint, which shows a new start offset only after that.
func (b *background) saveStarts(dir *logDir) {
	list, width := b.d.list(dir), startSavers
	if b.d.o.Stepped {
		width = 1
	}
	logio.Parallel(len(list), width, func(i int) {
		if b.ctx.Err() == nil {
			b.reportFlush(dir, list[i].l, list[i].l.SaveStart())
		}
	})
}

// soon implements [log.Options.Soon]. Work that has not begun is dropped when the directory closes,
// because closing a log saves the same files.
func (b *background) soon(dir *logDir, work func()) {
	b.runIn(dir, func() {
		select {
		case dir.work.syncing <- struct{}{}:
			work()
			<-dir.work.syncing
		case <-b.ctx.Done():
		}
	})
}
