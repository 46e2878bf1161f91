package reader

import (
	"fmt"
	"math"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	// maxReadBytes limits the size of a read, and thus the time spent copying. A read exceeds it
	// only if its first batch alone is larger.
	maxReadBytes = 8 << 20
	// smallReadBytes limits a read while unsent responses have exhausted their memory budget.
	smallReadBytes = 256 << 10
	// maxThrottle limits one throttling delay, so that a waiting read soon notices a raised quota.
	maxThrottle = time.Second
)

// read holds the state of one call of Read.
type read struct {
	log.RemoteRead
	log       tiered.Log
	partition tiered.Partition
	view      catalog.View
	lineage   catalog.Lineage

	segment *segment
	// validEnd is the offset at which the remote segment ends or diverges from the local log.
	validEnd int64
	stream   *stream
	cursor   cursor
}

// selection describes the batches that a read returns.
type selection struct {
	first place
	bytes int64
	// transactional is true if any of the batches belongs to a transaction.
	transactional bool
	undecided     map[int64]bool // the producers whose last transaction does not end in these batches
}

// Read returns whole batches of one remote segment, beginning with the batch that contains
// q.Offset. It never blocks: if the batches are not cached or the quota is exhausted, the result
// contains a Pending. An empty result without a Pending means that the first batch exceeds MaxBytes
// or Limit.
//
// All errors are retriable, and must not be reported as OFFSET_OUT_OF_RANGE.
func (r *Reader) Read(l tiered.Log, q log.RemoteRead) (log.RemoteRecords, error) {
	q.MaxBytes = r.allowance(q)
	if q.Offset >= q.Limit || !q.AtLeastOne && q.MaxBytes < record.HeaderSize {
		return log.RemoteRecords{}, nil
	}
	if wait := r.throttle(); wait > 0 {
		return log.RemoteRecords{Pending: delay(wait)}, nil
	}
	rd := &read{RemoteRead: q, log: l, partition: tiered.PartitionOf(l)}
	result, err := r.read(rd)
	if err != nil {
		r.noteFailedRead(l, q.Offset, err)
	}
	return result, err
}

// allowance returns how many bytes a read may return.
//
// A Fetch response occupies memory until the client has read it, which may never happen. So all
// unsent responses together are limited to half of CacheBytes. Beyond that limit, only the first
// partition of each response gets records, up to smallReadBytes. Stalled clients then take little
// additional memory, and other clients are slower but still served.
func (r *Reader) allowance(q log.RemoteRead) int {
	room := r.o.CacheBytes/2 - r.responseBytes.Load()
	if q.AtLeastOne {
		room = max(room, smallReadBytes)
	}
	return int(max(0, min(int64(q.MaxBytes), room, maxReadBytes)))
}

// throttle returns how long reads must wait for the quota (KIP-956).
func (r *Reader) throttle() time.Duration {
	if r.o.MaxBytesPerSecond == nil {
		return 0
	}
	limit := r.o.MaxBytesPerSecond()
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := r.served.Wait(limit, time.Now())
	if wait > 0 {
		r.counters.throttleTimes.Add(wait)
	}
	return min(wait, maxThrottle)
}

func (r *Reader) read(rd *read) (log.RemoteRecords, error) {
	var err error
	rd.view, err = r.o.Catalog.View(rd.partition)
	if err != nil {
		return log.RemoteRecords{}, err
	}
	rd.lineage = catalog.LineageOf(rd.log)
	// Fail if no remote segment contains the offset. Serving the next segment would make the
	// consumer skip records silently.
	described, found := rd.view.Find(rd.lineage, rd.Offset)
	if !found {
		return log.RemoteRecords{}, gapAt(rd.log, rd.view, rd.lineage, rd.Offset)
	}
	var result log.RemoteRecords
	others := copiesOf(rd.view, rd.lineage, rd.Offset, rd.Offset+1)
	pending, err := r.useAnyCopy(described, rd.Offset, others, func(s tiered.Segment) (_ log.Pending, err error) {
		result, err = r.readFrom(rd, s)
		return result.Pending, err
	})
	result.Pending = pending
	return result, err
}

func (r *Reader) readFrom(rd *read, described tiered.Segment) (log.RemoteRecords, error) {
	rd.validEnd = rd.lineage.ValidEnd(described)

	c, pending, err := r.beginRead(rd, described)
	if c == nil {
		return log.RemoteRecords{Pending: pending}, err
	}
	w := r.seek(rd.segment, c, rd.Offset, rd.cursor)
	defer w.close()
	start := w.position
	selected, err := rd.selectBatches(w)
	switch {
	case selected.bytes > 0:
		// Serve the batches and ignore err. The next read will encounter the same error.
		return r.serve(rd, w, start, selected)
	case err != nil:
		pending, err = r.stopped(rd, w, start, err)
		return log.RemoteRecords{Pending: pending}, err
	case w.atEnd() || record.Batch(w.head[:]).BaseOffset() >= rd.validEnd:
		return log.RemoteRecords{Slice: rd.placeholder()}, nil
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		rd.rememberPlace(w)
		return log.RemoteRecords{}, nil
	}
}

// beginRead fills rd with the segment's cache entry and the consumer's read position. If the
// segment's manifest and indexes are already downloaded, it returns them. Otherwise it returns a
// Pending with which to wait for the download, or an error.
func (r *Reader) beginRead(rd *read, described tiered.Segment) (*contents, log.Pending, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, nil, ErrClosed
	}
	now := time.Now()
	r.sweepLater()
	s := r.segments.get(described, now)
	rd.segment = s
	rd.stream, rd.cursor = r.streams.find(rd.partition, rd.Offset, now)
	if err := s.badReads[rd.Offset].current(now); err != nil {
		return nil, nil, err
	}
	if s.contents != nil {
		return s.contents, nil, nil
	}
	// Load the segment's manifest and indexes, and then start downloading the records, even if the
	// client's fetch has ended by then. If the download fails, the next read gets the error.
	pending, err := r.needOpen(s, nil, now, func(now time.Time) {
		position := r.seek(s, s.contents, rd.Offset, rd.cursor).position
		if position < s.Size {
			_, _ = r.needBytes(s, position, position+1, r.runBytes(rd.cursor.streamed), now)
		}
	})
	if err == nil {
		r.readAhead(rd, s.Size, rd.cursor.streamed, now)
	}
	return nil, pending, err
}

// selectBatches chooses the batches that the read returns, and moves the iterator w past them.
// After an error, it still returns the batches chosen so far.
func (rd *read) selectBatches(w *walk) (selection, error) {
	var selected selection
	for !w.atEnd() {
		header, err := w.header()
		if err != nil {
			return selected, err
		}
		if header.LastOffset() < rd.Offset {
			if selected.bytes > 0 {
				return selected, nil
			}
			if err := w.pass(header); err != nil {
				return selected, err
			}
			continue
		}
		fits := selected.bytes+w.size <= int64(rd.MaxBytes) || selected.bytes == 0 && rd.AtLeastOne
		if !fits && (selected.bytes > 0 || header.BaseOffset() < rd.validEnd) {
			return selected, nil
		}
		// Verify the batch first. Otherwise a corrupt offset in its header could end the read at
		// the limit check below.
		if err := w.check(header); err != nil {
			return selected, err
		}
		if header.NextOffset() > min(rd.Limit, rd.validEnd) {
			return selected, nil
		}
		selected.add(w, header, rd.Committed)
		w.advance(header)
	}
	return selected, nil
}

func (s *selection) add(w *walk, header record.Batch, committed bool) {
	if s.bytes == 0 {
		s.first = w.place
	}
	s.bytes += w.size
	switch {
	case !committed || !header.IsTransactional():
	case header.IsControl():
		delete(s.undecided, header.ProducerID())
	default:
		if s.undecided == nil {
			s.undecided = map[int64]bool{}
		}
		s.transactional = true
		s.undecided[header.ProducerID()] = true
	}
}

// serve copies the selected batches from the cache into a response. The iterator w must be
// positioned just after the last of them.
func (r *Reader) serve(rd *read, w *walk, start int64, selected selection) (log.RemoteRecords, error) {
	var result log.RemoteRecords
	if selected.transactional || rd.Spanning {
		var err error
		result.Aborted, result.Pending, err = r.abortedIn(rd, w.contents, w.next, len(selected.undecided) > 0 || rd.Spanning)
		if err != nil || result.Pending != nil {
			return result, err
		}
	}
	response := r.buffers.get(int(selected.bytes))
	w.copyTo(response.bytes, selected.first.position)
	r.responseBytes.Add(selected.bytes)
	result.Slice = log.SliceOf(response.bytes, func() {
		r.responseBytes.Add(-selected.bytes)
		r.buffers.put(response)
	})

	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	key := keyOf(rd.segment.Segment)
	before := rd.cursor.streamed
	// Track how many bytes the consumer has read sequentially. A share group may consume only part
	// of what a read returned, so this read may start inside the previous one. In that case, add
	// the bytes between the starts of the two reads. Bytes that a consumer skips by seeking do not
	// count.
	if rd.cursor.segment == key && rd.cursor.offset < rd.Offset {
		before += max(selected.first.position-rd.cursor.place.position, 0)
	}
	streamed := before + selected.bytes
	rd.stream.from = cursor{offset: rd.Offset, segment: key, place: selected.first, streamed: before}
	rd.stream.to = cursor{offset: w.next, segment: key, place: w.place, streamed: streamed}
	r.noteServed(rd, w.next, selected.bytes)
	w.spendPassed(start)
	r.dispatch(now)
	r.readAhead(rd, w.position, streamed, now)
	return result, nil
}

// stopped handles a read that has no batch to return, because it ran into uncached data or a
// damaged batch. It returns either an error, or a Pending that the caller waits for before it
// retries.
func (r *Reader) stopped(rd *read, w *walk, start int64, cause error) (log.Pending, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if cause != errNotCached {
		rd.stream.from.segment = segmentKey{}
		rd.stream.to.segment = segmentKey{}
		return r.foundBadBatch(w, rd.Offset, cause, now)
	}
	rd.rememberPlace(w)
	w.spendPassed(start)
	pending, err := r.needRest(w, r.runBytes(rd.cursor.streamed), now)
	if err == nil {
		r.readAhead(rd, w.position, rd.cursor.streamed, now)
	}
	return pending, err
}

// rememberPlace saves the byte position that w has reached, so that the next read of the same
// offset resumes its scan there. The caller holds mu.
func (rd *read) rememberPlace(w *walk) {
	at := cursor{offset: rd.Offset, segment: keyOf(rd.segment.Segment), place: w.place, streamed: rd.cursor.streamed}
	rd.stream.from = at
	rd.stream.to = at
}

// needRest starts downloading the next bytes of a remote segment when the batch iterator w has run
// out of cached data. The caller holds mu.
func (r *Reader) needRest(w *walk, run int64, now time.Time) (log.Pending, error) {
	if w.segment.contents == nil {
		// The segment was evicted from the cache during this read, so retry immediately.
		return delay(0), nil
	}
	return r.needBytes(w.segment, w.position, w.needEnd, run, now)
}

// foundBadBatch handles a corrupt batch in a remote segment. It drops all cached data of the
// segment, including the indexes, which may be the damaged part. It returns a Pending so that the
// caller retries. After too many attempts at this offset, it returns the given error instead. The
// caller holds mu.
func (r *Reader) foundBadBatch(w *walk, offset int64, cause error, now time.Time) (log.Pending, error) {
	s := w.segment
	r.segments.unload(s)
	bad, known := s.badReads[offset]
	if !known && (s.badReads == nil || len(s.badReads) >= maxBadReads) {
		s.badReads = map[int64]badRead{}
	}
	bad.times++
	if bad.times < attempts {
		s.badReads[offset] = bad
		return delay(attemptPause), nil
	}
	s.badReads[offset] = badRead{failure: bad.again(cause, now)}
	return nil, cause
}

// placeholder returns an empty batch that spans from the read's offset to the end of the segment.
// It is used if earlier compaction has removed all records in that range, and moves the consumer on
// to the next segment.
func (rd *read) placeholder() log.Slice {
	builder := record.NewBuilder(record.BuilderOptions{BaseOffset: rd.Offset, LeaderEpoch: rd.lineage.EpochAt(rd.Offset)})
	builder.ReachTo(min(rd.validEnd, rd.Limit, rd.Offset+math.MaxInt32) - 1)
	return log.SliceOf(builder.Build(), nil)
}

// gapAt returns the error for an offset that no remote segment contains.
func gapAt(l tiered.Log, view catalog.View, lineage catalog.Lineage, offset int64) error {
	end := l.LocalStartOffset()
	for s := range view.From(lineage, offset) {
		end = min(end, max(s.First, offset+1))
		break
	}
	return withNextReadable(fmt.Errorf("%w at offset %d in leader epoch %d", ErrNoSegment, offset, lineage.EpochAt(offset)), end)
}
