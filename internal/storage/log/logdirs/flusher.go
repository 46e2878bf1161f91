package logdirs

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
)

// SideBySide returns how many logs of one directory may be worked on at the same time, so that
// their syncs overlap. Each needs a few file descriptors meanwhile, so a low limit of open files
// reduces the number.
func (d *Dirs) SideBySide() int {
	if d.o.Stepped {
		return 1
	}
	return int(min(max(d.files.Limit/16, 1), logio.SideBySide))
}

// maxFlushThreads limits the concurrent flushes of flush.messages on one disk. Clients wait for
// them, so the limit is high. But each occupies a thread, and Go ends a process that has 10,000.
const maxFlushThreads = 8 * logio.SideBySide

// flushSoon schedules a background flush of l up to offset, for example after a segment roll.
func (b *background) flushSoon(dir *logDir, l *log.Log, offset int64) {
	b.mu.Lock()
	dir.work.flushes[l] = max(dir.work.flushes[l], offset)
	b.mu.Unlock()
	wake.Up(dir.work.wakeFlusher)
}

// flusher flushes the rolled segments of one log directory. Each directory has its own flusher, so
// a slow disk does not delay the others.
func (b *background) flusher(dir *logDir) {
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-dir.work.wakeFlusher:
		}
		offsets := b.takeFlushes(dir)
		for _, group := range flushGroups(slices.Collect(maps.Keys(offsets)), rolledBytes) {
			logio.Parallel(len(group), b.d.SideBySide(), func(i int) {
				l := group[i]
				if b.ctx.Err() == nil {
					b.reportFlush(dir, l, l.Maintenance().FlushRolled(b.ctx, offsets[l]))
				}
			})
		}
	}
}

func rolledBytes(l *log.Log) int64 { return l.Maintenance().RolledBytes() }

// flushGroupBytes limits the bytes that concurrent flushes send to a disk. Other syncs, such as
// those of the metadata log, queue behind these bytes. A larger segment is flushed alone, and in
// pieces.
const flushGroupBytes = 4 * vfs.PieceBytes

// flushGroups divides logs into groups that may be flushed concurrently, the smallest logs first.
func flushGroups[L comparable](logs []L, bytesOf func(L) int64) (groups [][]L) {
	sizes := make(map[L]int64, len(logs))
	for _, l := range logs {
		sizes[l] = bytesOf(l)
	}
	slices.SortFunc(logs, func(a, b L) int { return cmp.Compare(sizes[a], sizes[b]) })
	var bytes int64
	for _, l := range logs {
		bytes += sizes[l]
		if len(groups) == 0 || bytes > flushGroupBytes {
			groups = append(groups, nil)
			bytes = sizes[l]
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], l)
	}
	return groups
}

func (b *background) takeFlushes(dir *logDir) map[*log.Log]int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	logs := dir.work.flushes
	dir.work.flushes = map[*log.Log]int64{}
	return logs
}

// flushDue flushes the logs whose flush.ms has elapsed.
func (b *background) flushDue(dir *logDir) {
	if !b.flushMs.Load() {
		return
	}
	now := b.d.o.Clock()
	due := slices.DeleteFunc(b.d.list(dir), func(p placed) bool { return !p.l.Maintenance().IsFlushDue(now) })
	b.sideBySide(due, func(l *log.Log) { b.reportFlush(dir, l, l.Flush(l.EndOffset())) })
}

// prepareRollsSoon implements [log.Options.SlowRoll].
func (b *background) prepareRollsSoon(dir *logDir, timestampMs int64) {
	b.mu.Lock()
	dir.work.slowRollMs = max(dir.work.slowRollMs, timestampMs)
	b.mu.Unlock()
	wake.Up(dir.work.wakePreparer)
}

// preparer does the syncs that the next rolls of a directory's logs need, after one roll has had to
// wait for them. A request that rolls many logs thus waits for few syncs.
func (b *background) preparer(dir *logDir) {
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-dir.work.wakePreparer:
		}
		b.mu.Lock()
		// A timestamp in the future would make the logs of all other topics seem due.
		timestampMs := min(dir.work.slowRollMs, b.d.o.Clock().UnixMilli())
		dir.work.slowRollMs = 0
		b.mu.Unlock()
		b.sideBySide(b.d.list(dir), func(l *log.Log) { b.reportFlush(dir, l, l.Maintenance().PrepareRoll(timestampMs)) })
	}
}
