package reader

import (
	"context"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// timeSearch looks for the first record at or after a time.
type timeSearch struct {
	timestamp int64
	from, end int64  // offset range to search in the current segment
	cursor    cursor // progress within the current segment

	offset, found int64 // offset and timestamp of the match; -1 until a record matches
	epoch         int32
}

// OffsetForTimestamp returns the offset, timestamp and leader epoch of the first remote record at
// or after timestamp. It searches from the log start offset to the local log start offset, and
// returns offset -1 if no record matches. It fails if the record may be in an unreadable segment.
//
// If ctx has already ended, it consults only the metadata of the remote segments. It can then still
// answer for a timestamp that is later than all remote records.
func (r *Reader) OffsetForTimestamp(ctx context.Context, l tiered.Log, timestamp int64) (offset, found int64, epoch int32, err error) {
	search := &timeSearch{timestamp: timestamp, offset: -1, found: -1, epoch: -1}
	for {
		start := l.StartOffset()
		err = r.searchLog(ctx, l, search)
		// Retry a failed search if the log start offset has moved, because retention may have
		// deleted the segment that was being searched.
		if err == nil || ctx.Err() != nil || l.StartOffset() == start {
			break
		}
	}
	if err != nil && ctx.Err() == nil {
		r.noteFailedRead(l, search.from, err)
	}
	return search.offset, search.found, search.epoch, err
}

func (r *Reader) searchLog(ctx context.Context, l tiered.Log, search *timeSearch) error {
	// Read the local log start offset before fetching the list of remote segments. A local segment
	// is deleted only after its upload, so the list then covers all offsets below localStart.
	localStart := l.LocalStartOffset()
	search.from = l.StartOffset()
	if search.from >= localStart {
		return nil
	}
	p := tiered.PartitionOf(l)
	view, err := r.o.Catalog.View(p)
	if err != nil && ctx.Err() == nil {
		view, err = r.currentView(ctx, p)
	}
	if err != nil {
		return err
	}
	lineage := catalog.LineageOf(l)
	isTooOld := func(run tiered.Segment) bool { return run.MaxTimestamp < search.timestamp }
	for s := range view.Skim(lineage, search.from, isTooOld) {
		if s.First > search.from {
			break
		}
		search.end = lineage.ValidEnd(s)
		if search.end > search.from && s.MaxTimestamp >= search.timestamp {
			_, err := r.useAnyCopy(s, search.from, copiesOf(view, lineage, search.from, search.end),
				func(s tiered.Segment) (log.Pending, error) {
					return nil, r.searchSegment(ctx, s, search)
				})
			if err != nil {
				return err
			}
		}
		search.from = max(search.from, search.end)
		if search.offset >= 0 || search.from >= localStart {
			return nil
		}
	}
	return gapAt(l, view, lineage, search.from)
}

// currentView returns the remote segments of p. The result reflects every record that was committed
// to __remote_log_metadata before the call.
func (r *Reader) currentView(ctx context.Context, p tiered.Partition) (catalog.View, error) {
	if err := r.o.Catalog.Sync(ctx, p); err != nil {
		return catalog.View{}, err
	}
	return r.o.Catalog.View(p)
}

func (r *Reader) searchSegment(ctx context.Context, s tiered.Segment, search *timeSearch) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	search.cursor = cursor{}
	for {
		pending, err := r.searchCached(s, search)
		if pending == nil {
			return err
		}
		if err := log.Await(ctx, pending); err != nil {
			return err
		}
	}
}

// searchCached continues the search by timestamp in a remote segment, using only cached data. If it
// needs data that must be downloaded first, it returns a Pending for the caller to wait on.
func (r *Reader) searchCached(described tiered.Segment, search *timeSearch) (log.Pending, error) {
	s, c, pending, err := r.beginSearch(described, search.from)
	if c == nil {
		return pending, err
	}

	w := r.seek(s, c, max(search.from, c.times.Offset(search.timestamp)), search.cursor)
	defer w.close()
	start := w.position
	err = search.walk(w)

	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	w.spendPassed(start)
	switch err {
	case nil:
		return nil, nil
	case errNotCached:
		search.cursor = cursor{segment: keyOf(described), place: w.place}
		return r.needRest(w, minRunBytes, now)
	default:
		search.cursor = cursor{}
		return r.foundBadBatch(w, search.from, err, now)
	}
}

// beginSearch returns the cached state of a remote segment that a search needs. If the segment must
// be opened first, it returns a Pending to wait on. If reading the segment has recently failed, it
// returns that error.
func (r *Reader) beginSearch(described tiered.Segment, from int64) (*segment, *contents, log.Pending, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, nil, nil, ErrClosed
	}
	now := time.Now()
	s := r.segments.get(described, now)
	if err := s.badReads[from].current(now); err != nil {
		return nil, nil, nil, err
	}
	c, pending, err := r.contentsOf(described, nil, now)
	return s, c, pending, err
}

func (search *timeSearch) walk(w *walk) error {
	for !w.atEnd() && w.next < search.end {
		header, err := w.header()
		if err != nil {
			return err
		}
		if header.MaxTimestamp() < search.timestamp || header.LastOffset() < search.from {
			if err := w.pass(header); err != nil {
				return err
			}
			continue
		}
		if err := w.check(header); err != nil {
			return err
		}
		offset, found, epoch, err := log.SearchBatch(w.batch(), search.timestamp, search.from)
		if err != nil {
			return w.bad(err)
		}
		if offset >= 0 && offset < search.end {
			search.offset = offset
			search.found = found
			search.epoch = epoch
			return nil
		}
		w.advance(header)
	}
	return nil
}
