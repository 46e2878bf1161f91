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
	// maxIndexEntries is how many entries of each index are kept. The indexes of a segment of 1 GiB can have 5 MB; with this they have
	// 10 KB, and a seek passes over at most 2 MiB of records.
	maxIndexEntries = 512
	// recordBytesPerIndexByte estimates the indexes of a segment: by default they have 20 bytes for every 4096.
	recordBytesPerIndexByte = 200
	// indexLimitFactor is how far the segments that are in use may exceed the limit of their cache.
	indexLimitFactor = 3
)

func openingBytes(s *segment) int64 { return s.Size / recordBytesPerIndexByte }

// startNeededOpen begins to open a segment that a read needs, if there is memory for it. The caller holds mu.
func (r *Reader) startNeededOpen(j *job, now time.Time) bool {
	if j.isWanted(now) {
		return r.startOpen(j, now, 0)
	}
	return r.startOpen(j, now, activePeriod)
}

// startOpen begins to open a segment, if there is memory for it without the segments that were used within idle.
func (r *Reader) startOpen(j *job, now time.Time, idle time.Duration) bool {
	s := j.segment
	// The cache may be full of segments that are in use, and stay so for long. Then a read may exceed the limit, and waits only at
	// a multiple of it. Entries that wait to be opened must not keep each other out, nor a segment the one that its read waits for.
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

// open loads the contents of a segment. Its offset and time indexes only save time, so it does without them if they stay damaged.
func (r *Reader) open(s *segment) (*contents, error) {
	var loaded *contents
	load := func(wanted ...layout.Index) error {
		return retry(r.ctx, patienceFor(2, openingBytes(s)), func(ctx context.Context, _ func()) error {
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
		s.openFailure = s.openFailure.again(withWayOut(err, s.Last+1), now)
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
	// A wrong byte in the other indexes shows when batches are read. In this one it would show consumers aborted records.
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
	keptIndexBytes := min(len(indexes.Offsets)+2*len(indexes.Times), 24*maxIndexEntries)
	return &contents{
		Opened:  opened,
		offsets: offsets.Thinned(maxIndexEntries),
		times:   times.Thinned(maxIndexEntries),
		aborted: aborted,
		bytes:   opened.MemoryBytes() + int64(keptIndexBytes+abortedTxnBytes*len(aborted)),
	}, nil
}

// confirm reads an index a second time, if nothing else vouches for it: the plugin stores no checksums. This finds bytes that were
// changed on their way, though not those that are stored wrongly.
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

// contentsOf returns the contents of a segment, or else what the caller waits for or fails with. keep is as for needOpen. The
// caller holds mu.
func (r *Reader) contentsOf(described tiered.Segment, keep *segment, now time.Time) (*contents, log.Pending, error) {
	s := r.segments.get(described, now)
	if s.contents != nil {
		return s.contents, nil, nil
	}
	pending, err := r.needOpen(s, keep, now, nil)
	return nil, pending, err
}
