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
	// maxReadBytes bounds the time for which a read copies. Only a first batch may be larger.
	maxReadBytes = 8 << 20
	// smallReadBytes is what a read gets while responses have used up their budget.
	smallReadBytes = 256 << 10
	// maxThrottle is the longest that a read waits before it looks at the quota again, which may have been raised.
	maxThrottle = time.Second
)

// read is one call of Read.
type read struct {
	log.RemoteRead
	log       tiered.Log
	partition tiered.Partition
	view      catalog.View
	lineage   catalog.Lineage

	segment  *segment
	validEnd int64 // the segment has the log's records below this offset
	stream   *stream
	cursor   cursor
}

// selection is the batches that a read returns.
type selection struct {
	first         place
	bytes         int64
	transactional bool           // a batch has records of a transaction
	undecided     map[int64]bool // the producers whose last transaction does not end in these batches
}

// Read returns whole batches of one segment, from the one that has the offset. It never waits: if they are not in the cache, or the
// quota is used up, the result has a Pending. An empty result without one means that the first batch is beyond MaxBytes or Limit.
//
// Every error may pass, and none says that the offset is out of range.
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
// A response keeps its memory until its client has read it, which a client may never do. When responses have used up their budget,
// only the first partition of each gets records, and few of them. So clients that do not read take little more, and the others are
// slowed down but still served.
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
	if limit <= 0 || limit == math.MaxInt64 {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := r.served.Wait(float64(limit), time.Now())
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
	// A read in a gap fails. Serving the next segment would make the consumer skip records without anybody knowing.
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
		// Whatever has stopped the walk stops the next read.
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

// beginRead finds the stream of a read. It returns the contents of its segment, or else what the read waits for or fails with.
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
	// The download follows at once, whether or not the fetch is still there. If it cannot, the next read learns why.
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

// selectBatches walks to the end of the batches that the read returns. The error says why the walk has stopped early.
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
		// The offsets of a batch are believed only after the check, also if they are the reason to stop.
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

// serve copies the selected batches, which end at the place of the walk.
func (r *Reader) serve(rd *read, w *walk, start int64, selected selection) (log.RemoteRecords, error) {
	var result log.RemoteRecords
	if selected.transactional {
		var err error
		result.Aborted, result.Pending, err = r.abortedIn(rd, w.contents, w.next, len(selected.undecided) > 0)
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
	// A share group takes a part of each read, and begins the next one after that. What a seek passes over does not count.
	if rd.cursor.segment == key && rd.cursor.offset < rd.Offset {
		before += max(selected.first.position-rd.cursor.place.position, 0)
	}
	streamed := before + selected.bytes
	rd.stream.from = cursor{offset: rd.Offset, segment: key, place: selected.first, streamed: before}
	rd.stream.to = cursor{offset: w.next, segment: key, place: w.place, streamed: streamed}
	r.noteServed(rd, w.next, selected.bytes, now)
	w.spendPassed(start)
	r.dispatch(now)
	r.readAhead(rd, w.position, streamed, now)
	return result, nil
}

// stopped returns what a read waits for or fails with, whose walk has stopped before its first batch.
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

// rememberPlace lets the next read of the same offset go on where the walk has stopped. The caller holds mu.
func (rd *read) rememberPlace(w *walk) {
	at := cursor{offset: rd.Offset, segment: keyOf(rd.segment.Segment), place: w.place, streamed: rd.cursor.streamed}
	rd.stream.from = at
	rd.stream.to = at
}

// needRest returns what a walk waits for after errNotCached. The caller holds mu.
func (r *Reader) needRest(w *walk, run int64, now time.Time) (log.Pending, error) {
	if w.segment.contents == nil {
		return delay(0), nil // it was evicted during the walk
	}
	return r.needBytes(w.segment, w.position, w.needEnd, run, now)
}

// foundBadBatch forgets all of a segment, since the index may be what is wrong, and returns what the read of an offset waits for or
// fails with. The caller holds mu.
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

// placeholder returns an empty batch for the offsets from the read's to the end of its segment, which has no record there: the topic
// was compacted once. The batch takes the consumer to the next segment, be it remote or local.
func (rd *read) placeholder() log.Slice {
	builder := record.NewBuilder(record.BuilderOptions{BaseOffset: rd.Offset, LeaderEpoch: rd.lineage.EpochAt(rd.Offset)})
	builder.ReachTo(min(rd.validEnd, rd.Limit, rd.Offset+math.MaxInt32) - 1)
	return log.SliceOf(builder.Build(), nil)
}

// gapAt returns the error for an offset that no segment has.
func gapAt(l tiered.Log, view catalog.View, lineage catalog.Lineage, offset int64) error {
	end := l.LocalStartOffset()
	for s := range view.From(lineage, offset) {
		end = min(end, max(s.First, offset+1))
		break
	}
	return withWayOut(fmt.Errorf("%w at offset %d in leader epoch %d", ErrNoSegment, offset, lineage.EpochAt(offset)), end)
}
