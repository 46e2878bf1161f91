package log

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// This file decides which part of a log to compact, and compacts it.
//
// A log has a clean part, in which each key occurs once, and a dirty part, which begins at
// Log.compactedTo. A compaction builds a map of as many keys of the dirty part as fit in memory. It
// then copies the segments from the log start to the last mapped offset, leaving out superseded
// records. It reads only sealed segments and holds no lock, so appends and reads continue. Finally,
// cleanSwap replaces the segments with their copies.

// Dirtiness describes the part of a log that can be compacted.
type Dirtiness struct {
	// The offsets in [from, To) are not compacted yet, and may be compacted now.
	from, To  int64
	clean     int64 // clean is the size in bytes of the compacted segments.
	cleanable int64 // cleanable is the size in bytes of the dirty part.
	overdue   bool  // overdue is true if a dirty record is older than max.compaction.lag.ms.

	// truncations is the log's count of truncations when the dirty part was measured.
	truncations int
	// Conditions is the state of the log just before its dirty part was measured. It is set even if
	// Maintenance.Dirtiness returns an error.
	Conditions CleanConditions
}

// Ratio returns the share of dirty bytes, for comparison with min.cleanable.dirty.ratio.
func (d Dirtiness) Ratio() float64 {
	if d.cleanable == 0 {
		return 0
	}
	return float64(d.cleanable) / float64(d.clean+d.cleanable)
}

// Due reports whether the log should be cleaned.
func (d Dirtiness) Due(cfg *Config) bool {
	return d.cleanable > 0 && (d.overdue || d.Ratio() > cfg.MinCleanableRatio)
}

// Dirtiness returns the part of the log that Clean could compact now. It returns ErrCleanStopped in
// three cases:
//   - The log has records in the remote tier. Compaction would remove tombstones while the records
//     that they delete still exist there.
//   - The skip function is not nil, and returns true. The log is then not read.
//   - The log changed during the call.
func (l Maintenance) Dirtiness(now time.Time, skip func(CleanConditions) bool) (Dirtiness, error) {
	if l.HasRemotePart() {
		return Dirtiness{}, ErrCleanStopped
	}
	conditions := l.cleanConditions()
	if skip != nil && skip(conditions) {
		return Dirtiness{}, ErrCleanStopped
	}
	seen := l.revision()
	dirt, err := l.dirtiness(l.Config(), now)
	dirt.Conditions = conditions
	if err != nil && (errors.Is(err, errGone) || l.rewrittenSince(seen)) {
		err = ErrCleanStopped
	}
	return dirt, err
}

// dirtiness measures the dirty part of the log. If a compaction lag is configured, it reads the
// timestamps of the segments.
func (l *Log) dirtiness(cfg *Config, now time.Time) (d Dirtiness, err error) {
	l.mu.Lock()
	list := *l.segments.Load()
	d.truncations = l.truncations
	l.mu.Unlock()
	d.from = l.compactedTo.Load()
	if start := l.start.Load(); d.from < start || d.from > l.end.Load() {
		d.from = start
	}
	d.from = max(d.from, list[0].base)
	first := floor(list, d.from)
	// Exclude the active segment, records younger than min.compaction.lag.ms, and everything from
	// the last stable offset on. A record above that offset may still be truncated or aborted, so
	// it must not supersede an older value of its key.
	last := min(len(list)-1, max(floor(list, l.LastStableOffset()), first))
	if lag := cfg.MinCompactionLagMs; lag > 0 {
		for i := first; i < last; i++ {
			ts, err := l.ageTimestamp(list[i])
			if errors.Is(err, fs.ErrNotExist) { // retention has just removed the segment
				err = errGone
			}
			if err != nil {
				return d, err
			}
			if ts > now.UnixMilli()-lag {
				last = i
			}
		}
	}
	d.To = list[last].base
	for i, s := range list[:last] {
		if i < first {
			d.clean += s.size.Load()
		} else {
			d.cleanable += s.size.Load()
		}
	}
	if d.To <= d.from || l.hole.Load() != nil {
		d.cleanable = 0
	}
	if lag := cfg.MaxCompactionLagMs; d.cleanable > 0 && lag > 0 && lag <= now.UnixMilli() {
		d.overdue, err = l.olderThan(list[first:last], now.UnixMilli()-lag)
	}
	return d, err
}

// olderThan reports whether the first batch of any segment in list has a timestamp before ms.
func (l *Log) olderThan(list []*segment, ms int64) (bool, error) {
	for _, s := range list {
		ts, err := s.firstTimestamp()
		if err != nil {
			return false, err
		}
		if ts > 0 && ts < ms {
			return true, nil
		}
	}
	return false, nil
}

// firstTimestamp returns the largest timestamp of a sealed segment's first batch; -1 if there is
// none.
func (s *segment) firstTimestamp() (int64, error) {
	if s.size.Load() == 0 {
		return -1, nil
	}
	f, err := s.acquire()
	if err != nil {
		return 0, err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.LookupChunk)
	defer w.Close()
	b, _, err := w.Header(0, s.size.Load())
	if err != nil {
		return 0, corruptBatch(s, err)
	}
	return b.MaxTimestamp(), nil
}

// Size returns the bytes that a compaction would read, and the most keys that it would remember.
func (d Dirtiness) Size() (bytes, keys int64) { return d.clean + d.cleanable, d.To - d.from }

// CleanOptions limit the resources of one compaction.
type CleanOptions struct {
	MapBytes   int64 // MapBytes is the memory for the offset map.
	LoadFactor float64
	Chunk      int               // Chunk is the number of bytes to buffer before each write.
	Throttle   *cleaner.Throttle // Throttle limits the I/O rate, and may be nil.
	// Threads limits the compactions that read a segment at once, and thus the processors in use. A
	// compaction that waits for a sync does not count.
	Threads turn.Limit
}

// CleanResult describes a finished compaction.
type CleanResult struct {
	From, To    int64 // From and To bound the offsets that were dirty and are now clean.
	BytesBefore int64 // BytesBefore is the original size of the rewritten segments.
	BytesAfter  int64
	MapBytes    int64
	cleaner.Stats
}

var (
	// ErrCleanStopped means that the log changed or was closed during a compaction. Segments that
	// were already replaced stay compacted.
	ErrCleanStopped = errors.New("log changed during its compaction")

	// errMapTooSmall means that the offset map has no room for the keys of one batch.
	errMapTooSmall = errors.New("the offset map is too small for the keys of one batch; raise log.cleaner.dedupe.buffer.size")
)

// Clean compacts the log up to d.To, or as far as the keys fit into the offset map. It returns
// ErrCorrupt for an unreadable segment, and leaves that segment unchanged. Other errors are
// ErrCleanStopped, ErrNoSpace, ErrDirOffline and ctx.Err().
func (l Maintenance) Clean(ctx context.Context, d Dirtiness, o CleanOptions) (CleanResult, error) {
	c := cleaning{l: l.Log, ctx: ctx, o: o, cfg: l.config.Load(), now: l.now(), done: CleanResult{From: d.from, To: d.from}}
	l.mu.Lock()
	c.truncations = l.truncations
	err := l.usable()
	if err == nil && (c.truncations != d.truncations || c.cfg.provisional) {
		err = ErrCleanStopped
	}
	l.mu.Unlock()
	if err != nil {
		return c.done, err
	}
	err = c.run(d)
	switch {
	case err == nil:
		l.saveSuccessors()
	case errors.Is(err, errGone), errors.Is(err, ErrCleanStopped), c.stopped():
		err = ErrCleanStopped
	case logio.Retriable(err) || logio.IsDiskFailure(err):
		err = l.writeFailed(err)
	}
	return c.done, err
}

// cleaning holds the state of one call of Clean.
type cleaning struct {
	l           *Log
	ctx         context.Context
	o           CleanOptions
	cfg         *Config
	now         time.Time
	truncations int
	done        CleanResult
}

// stopped reports whether the log has been truncated, closed or taken offline since the compaction
// began. If so, the data that was read may be stale.
func (c *cleaning) stopped() bool {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	return c.l.closed || c.l.truncations != c.truncations || c.l.Err() != nil
}

func (c *cleaning) run(d Dirtiness) error {
	// Compaction may remove a record only if the newer record with the same key is durable.
	// Compaction syncs the segments that it rewrites, but the newer record may be in another
	// segment. Without this flush, a power failure could lose both values of the key.
	if err := c.l.Flush(d.To); err != nil {
		return err
	}
	keys, err := c.keys(d.from, d.To)
	if err != nil {
		return err
	}
	end := keys.LastOffset() + 1
	if end <= d.from {
		return fmt.Errorf("%w: %s at offset %d", errMapTooSmall, c.l.dir, d.from)
	}
	c.done.MapBytes = keys.Bytes()
	f := &cleaner.Filter{Map: keys, Transactions: cleaner.NewTransactions(), NowMs: c.now.UnixMilli(),
		DeleteRetentionMs: c.cfg.DeleteRetentionMs}
	defer func() { c.done.Stats = f.Stats }()
	for _, group := range c.groups(end) {
		if err := c.group(group, f); err != nil {
			return err
		}
	}
	c.done.To = end
	c.l.compactedTo.Store(end)
	return nil
}

// keys builds the offset map for the records in [from, to).
func (c *cleaning) keys(from, to int64) (*cleaner.OffsetMap, error) {
	keys := cleaner.NewOffsetMap(to-from, c.o.MapBytes, c.o.LoadFactor)
	txns := cleaner.NewTransactions()
	list := *c.l.segments.Load()
	aborted, err := c.l.abortedIn(list, from, to, true)
	if err != nil {
		return nil, err
	}
	txns.Add(abortedForCleaner(aborted))
	for i := max(floor(list, from), 0); i < len(list)-1 && list[i].base < to; i++ {
		full, err := c.addKeys(keys, txns, list[i], from)
		if full || err != nil {
			return keys, err
		}
		keys.Cover(list[i+1].base - 1) // The map also covers any unused offsets before the next segment.
	}
	return keys, nil
}

// addKeys adds the keys of a segment to the map. If the map fills up, addKeys returns true, and the
// map covers only the batches that were added completely.
func (c *cleaning) addKeys(keys *cleaner.OffsetMap, txns *cleaner.Transactions, s *segment, from int64) (full bool, err error) {
	err = c.walk(s, from, func(b record.Batch) error {
		if b.IsControl() {
			if _, err := txns.Ended(b); err != nil {
				return err
			}
		} else if !txns.RolledBack(b) {
			for r, err := range b.Records() {
				if err != nil {
					return err
				}
				if r.Key != nil && r.Offset >= from && !keys.Put(r.Key, r.Offset) {
					full = true
					return io.EOF
				}
			}
		}
		keys.Cover(b.LastOffset())
		return nil
	})
	if err == io.EOF {
		err = nil
	}
	return full, err
}

func abortedForCleaner(list []logfile.AbortedTxn) []cleaner.Aborted {
	out := make([]cleaner.Aborted, len(list))
	for i, t := range list {
		out[i] = cleaner.Aborted(t)
	}
	return out
}

// groups divides the sealed segments below end into runs of neighbours that fit into one segment.
// Each run is compacted into a single file, so that small segments do not accumulate.
func (c *cleaning) groups(end int64) [][]*segment {
	list := *c.l.segments.Load()
	sealed := list[:len(list)-1]
	var groups [][]*segment
	var group []*segment
	var size, entries int64
	for i, s := range sealed {
		if s.base >= end {
			break
		}
		next := list[i+1].base
		bytes := s.size.Load()
		n := s.indexEntries()
		if len(group) > 0 && (size+bytes > int64(c.cfg.SegmentBytes) ||
			(entries+n)*logfile.TimeEntrySize > int64(c.cfg.SegmentIndexBytes) || !group[0].fits(next-1)) {
			groups = append(groups, group)
			group, size, entries = nil, 0, 0
		}
		group = append(group, s)
		size += bytes
		entries += n
	}
	if len(group) > 0 {
		groups = append(groups, group)
	}
	return groups
}

// indexEntries estimates the number of entries in the segment's offset index or time index,
// whichever has more.
func (s *segment) indexEntries() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded {
		return int64(max(len(s.idx.Entries), len(s.tidx.Entries)))
	}
	return s.size.Load()/int64(max(s.interval, 1)) + 1
}

// CleanConditions tells whether a failed compaction is worth retrying. If the log's content caused
// the failure, compaction will fail again until one of these fields changes.
type CleanConditions struct {
	start int64 // start is the log start offset.
	// firstBase is the base offset of the first segment. It can change while the log start offset
	// does not, because segments below that offset are deleted later.
	firstBase   int64
	truncations int
	repairs     int64
}

// cleanConditions returns the current conditions, for comparison with those of a failed compaction.
func (l *Log) cleanConditions() CleanConditions {
	l.mu.Lock()
	defer l.mu.Unlock()
	return CleanConditions{
		start:       l.StartOffset(),
		firstBase:   (*l.segments.Load())[0].base,
		truncations: l.truncations,
		repairs:     l.damage.repairs.Load(),
	}
}
