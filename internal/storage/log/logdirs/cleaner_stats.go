package logdirs

import (
	"math"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// cleanerCounters are what the cleaner of a node counts.
type cleanerCounters struct {
	compactions, failures   atomic.Int64
	readBytes, removedBytes atomic.Int64

	lookedMs atomic.Int64  // when it last looked for a log to compact
	dirtiest atomic.Uint64 // the bits of the largest dirty ratio that it saw then
	last     atomic.Pointer[lastCompaction]
}

type lastCompaction struct {
	took time.Duration
	kept float64
}

func (c *cleanerCounters) compacted(done log.CleanResult, took time.Duration) {
	c.compactions.Add(1)
	c.readBytes.Add(done.BytesBefore)
	c.removedBytes.Add(max(done.BytesBefore-done.BytesAfter, 0))
	c.last.Store(&lastCompaction{took: took, kept: float64(done.BytesAfter) / float64(max(done.BytesBefore, 1))})
}

func (c *cleanerCounters) noteSearch(now time.Time, dirtiest float64) {
	c.lookedMs.Store(now.UnixMilli())
	c.dirtiest.Store(math.Float64bits(dirtiest))
}

// CleanerStats are the figures of a node's cleaner.
type CleanerStats struct {
	Compactions, Failures   int64
	ReadBytes, RemovedBytes int64 // of the segments that were compacted

	SinceLook     time.Duration // since it last looked for a log to compact
	MaxDirtyRatio float64       // of the logs that it could compact then
	LastTook      time.Duration // the last compaction
	LastKeptRatio float64       // the share of the bytes that it kept

	Uncleanable []UncleanableLogs // for each log directory
}

// UncleanableLogs counts the logs of a directory whose last compaction has failed.
type UncleanableLogs struct {
	Dir   string
	Logs  int64
	Bytes int64 // of their sealed segments that are not compacted
}

// CleanerStats returns the figures of the cleaner.
func (d *Dirs) CleanerStats() CleanerStats {
	c := &d.cleaner.stats
	stats := CleanerStats{
		Compactions:   c.compactions.Load(),
		Failures:      c.failures.Load(),
		ReadBytes:     c.readBytes.Load(),
		RemovedBytes:  c.removedBytes.Load(),
		SinceLook:     max(d.o.Clock().Sub(time.UnixMilli(c.lookedMs.Load())), 0),
		MaxDirtyRatio: math.Float64frombits(c.dirtiest.Load()),
	}
	if last := c.last.Load(); last != nil {
		stats.LastTook = last.took
		stats.LastKeptRatio = last.kept
	}
	logs := d.current()
	for _, dir := range d.dirs {
		u := UncleanableLogs{Dir: dir.path}
		for _, p := range logs {
			if p.dir == dir && p.compactionFailure() != nil {
				u.Logs++
				_, _, dirtyBytes := p.l.SizeFrom(p.l.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint))
				u.Bytes += dirtyBytes
			}
		}
		stats.Uncleanable = append(stats.Uncleanable, u)
	}
	return stats
}
