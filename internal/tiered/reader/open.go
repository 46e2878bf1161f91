package reader

import (
	"bytes"
	"context"
	"errors"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
)

const (
	// maxIndexEntries is how many entries of each index are kept in memory. It shrinks the indexes
	// of a 1 GiB segment from 5 MB to 10 KB, and a seek then scans at most 2 MiB of records.
	maxIndexEntries = 512
	// recordBytesPerIndexByte estimates the size of a segment's indexes. By default they grow by 20
	// bytes per 4096 bytes of records.
	recordBytesPerIndexByte = 200
	// The cache of open remote segments may exceed its size limit while the segments are in use. It
	// may then grow to indexLimitFactor times the limit.
	indexLimitFactor = 3
)

func openingBytes(s *segment) int64 { return s.Size / recordBytesPerIndexByte }

// startNeededOpen begins to open a segment that a read needs, if there is memory for it. The caller
// holds mu.
func (r *Reader) startNeededOpen(j *job, now time.Time) bool {
	if j.isWanted(now) {
		return r.startOpen(j, now, 0)
	}
	return r.startOpen(j, now, activePeriod)
}

// startOpen starts opening a remote segment, and reports whether there was enough memory. The idle
// argument is how long a cached segment must have been unused before it may be evicted.
func (r *Reader) startOpen(j *job, now time.Time, idle time.Duration) bool {
	s := j.segment
	// Segments that are in use cannot be evicted, so the cache may stay full for a long time. If a
	// read is waiting for this segment (idle is 0), raise the limit by indexLimitFactor. To prevent
	// deadlocks:
	//   - Segments that are still queued for opening do not count against the limit.
	//   - There is no limit if the waiting read itself pins another segment in the cache.
	limit := r.segments.limit
	if idle == 0 {
		limit *= indexLimitFactor
	}
	r.segments.trim(now, idle)
	overLimit := r.segments.used-segmentOverhead*int64(r.jobs.opens.length) > limit && len(j.keeps) == 0
	busy := r.jobs.opening > 0 && r.jobs.openingBytes+openingBytes(s) > r.o.CacheBytes/3
	if overLimit || busy {
		return false
	}
	r.jobs.opening++
	r.jobs.openingBytes += openingBytes(s)
	r.running.Go(func() {
		loaded, err := r.open(s)
		r.endOpen(j, loaded, err)
	})
	return true
}

// open loads the manifest and the indexes of a segment. If the offset or time index is damaged, it
// continues without these two indexes, which only speed up searches.
func (r *Reader) open(s *segment) (*contents, error) {
	var loaded *contents
	load := func(wanted ...layout.Index) error {
		return retry(r.ctx, timeoutFor(2, openingBytes(s)), func(ctx context.Context, _ func()) error {
			var err error
			loaded, err = r.loadContents(ctx, s.Segment, wanted)
			return err
		})
	}
	err := load(layout.Offsets, layout.Times, layout.Transactions)
	if !errors.Is(err, layout.ErrCorrupt) || load(layout.Transactions) != nil {
		return loaded, err
	}
	if _, ok := r.lines.Allow(logging.Source{}, "remote index", s.Partition.String()); ok {
		r.o.Log.Warn("an index of a remote segment is damaged, so each search in it begins at its first record",
			"partition", s.Partition.String(), "error", err)
	}
	return loaded, nil
}

func (r *Reader) endOpen(j *job, loaded *contents, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	s := j.segment
	r.jobs.opening--
	r.jobs.openingBytes -= openingBytes(s)
	s.leased = now
	for _, kept := range j.keeps {
		kept.leased = now
	}
	j.finish()
	if err != nil {
		s.openFailure = s.openFailure.again(withNextReadable(err, s.Last+1), now)
	} else {
		s.openFailure = failure{}
		s.contents = loaded
		r.segments.recount(s)
		if j.then != nil {
			j.then(now)
		}
	}
	r.dispatch(now)
}

func (r *Reader) loadContents(ctx context.Context, s tiered.Segment, wanted []layout.Index) (*contents, error) {
	opened, indexes, err := r.o.Bucket.Open(ctx, s, wanted...)
	if err != nil {
		return nil, err
	}
	// Verify the transaction index now, because a corrupt one would silently expose aborted
	// records. Corruption in the offset and time indexes shows up later, when batches are read.
	if len(indexes.Transactions) > 0 {
		if err := r.confirm(ctx, s, opened, indexes, layout.Transactions); err != nil {
			return nil, err
		}
	}
	offsets, offsetsErr := log.ParseOffsetIndex(layout.Offsets.String(), indexes.Offsets, s.First, s.Size)
	times, timesErr := log.ParseTimeIndex(layout.Times.String(), indexes.Times, s.First)
	aborted, abortedErr := logfile.DecodeTxnIndex(layout.Transactions.String(), indexes.Transactions, s.First)
	if err := errors.Join(offsetsErr, timesErr, abortedErr); err != nil {
		return nil, opened.BadIndex(err)
	}
	offsets = offsets.Thinned(maxIndexEntries)
	if opened.HasChecksums() {
		times = times.At(offsets)
	} else {
		times = times.Thinned(maxIndexEntries)
	}
	keptIndexBytes := min(3*len(indexes.Offsets), 24*maxIndexEntries)
	return &contents{
		Opened:  opened,
		offsets: offsets,
		times:   times,
		aborted: aborted,
		bytes:   opened.MemoryBytes() + int64(keptIndexBytes+abortedTxnBytes*len(aborted)),
	}, nil
}

// confirm downloads a segment's index a second time, and compares it with the first download. This
// detects corruption in transit, but not in storage. It is needed for segments from Aiven's tiered
// storage plugin, which have no checksums. confirm does nothing if checksums or encryption already
// protect the index.
func (r *Reader) confirm(ctx context.Context, s tiered.Segment, opened *layout.Opened, first log.SegmentIndexes, index layout.Index) error {
	if opened.HasChecksums() || opened.KeyID != "" {
		return nil
	}
	_, second, err := r.o.Bucket.Open(ctx, s, index)
	if err != nil {
		return err
	}
	if !bytes.Equal(*index.In(&first), *index.In(&second)) {
		return opened.BadIndex(errors.New("two requests have returned different bytes for its " + index.String()))
	}
	return nil
}

// contentsOf returns the manifest and indexes of a remote segment, if they are cached. Otherwise it
// schedules their download, and returns a Pending to wait on. The keep argument may name a second
// segment, which is not evicted during that download. The caller holds mu.
func (r *Reader) contentsOf(described tiered.Segment, keep *segment, now time.Time) (*contents, log.Pending, error) {
	s := r.segments.get(described, now)
	if s.contents != nil {
		return s.contents, nil, nil
	}
	pending, err := r.needOpen(s, keep, now, nil)
	return nil, pending, err
}
