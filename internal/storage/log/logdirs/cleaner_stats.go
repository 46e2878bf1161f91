package logdirs

import (
	"math"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// cleanerCounters holds the counters behind CleanerStats.
type cleanerCounters struct {
	compactions, failures   atomic.Int64
	readBytes, removedBytes atomic.Int64

	lookedMs atomic.Int64  // lookedMs is the time of the last search for a log to compact.
	dirtiest atomic.Uint64 // dirtiest is the largest dirty ratio in the last search, as float64 bits.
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

// CleanerStats holds the metrics of a node's log cleaner.
type CleanerStats struct {
	Compactions, Failures int64
	// ReadBytes is the original size of all compacted segments, and RemovedBytes is the space
	// saved.
	ReadBytes, RemovedBytes int64

	SinceLook time.Duration // SinceLook is the time since the last search for a log to compact.
	// MaxDirtyRatio is the highest dirty ratio that the cleaner saw when it last looked for a log
	// to compact.
	MaxDirtyRatio float64
	LastTook      time.Duration // LastTook is the duration of the last compaction.
	LastKeptRatio float64       // LastKeptRatio is the share of bytes that the last compaction kept.

	Uncleanable []UncleanableLogs // Uncleanable has one entry for each log directory.
}

// UncleanableLogs counts the logs of a directory whose last compaction has failed.
type UncleanableLogs struct {
	Dir   string
	Logs  int64
	Bytes int64 // Bytes is the size of the dirty sealed segments of these logs.
}

// CleanerStats returns the current metrics of the log cleaner.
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
