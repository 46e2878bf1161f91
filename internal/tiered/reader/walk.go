package reader

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/record"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
)

// largeBatchBytes is the size above which a batch's length is checked against the index, so that a
// corrupt length does not cause a huge download.
const largeBatchBytes = 2 * maxRunBytes

// errNotCached stops a walk at bytes that are not in the cache.
var errNotCached = errors.New("the bytes are not in the cache")

// walk iterates over the cached batches of a remote segment. The caller need not hold Reader.mu,
// and must close the walk.
//
// Every batch is verified before it is served. If the segment has block checksums, its data was
// verified when it was downloaded. Segments from Aiven's plugin have only the batches' own
// checksums, which omit three fields. These fields are checked as follows:
//
//   - The length: if it is wrong, the checksum is computed over the wrong bytes, and fails.
//   - The leader epoch: it is compared with the epochs in the segment's metadata.
//   - The base offset: if it is too low, the batch overlaps the previous batch. If it is too high,
//     it looks like a gap left by compaction. So after a gap, the walk checks that the batch ends
//     before the next batch begins, and within the segment.
//
// Even skipped batches are verified, because a wrong record count could hide the wanted offset.
//
// The first batch after a seek cannot be compared with a previous batch, and so must not be served.
// A seek therefore aims at a batch that ends below the wanted offset. If it finds anything else
// there, the index is wrong.
type walk struct {
	r        *Reader
	segment  *segment
	contents *contents
	place            // start of the current batch
	below    int64   // the offset sought; the batch that the index points to must end below it
	size     int64   // size of the current batch, set by w.header
	needEnd  int64   // after errNotCached, the end of the missing byte range
	pages    []*page // consecutive pages to which the walk holds references
	head     [record.HeaderSize]byte
	joined   *buffer // contiguous copy of a batch that spans several pages
}

// seek returns a walk that starts at or before the batch that contains offset. It starts at hint if
// that position is closer than the index entry.
func (r *Reader) seek(s *segment, c *contents, offset int64, hint cursor) *walk {
	w := &walk{r: r, segment: s, contents: c, below: offset}
	w.place = c.placeBefore(s.Segment, offset)
	if hint.segment == keyOf(s.Segment) && hint.place.position >= w.position {
		w.place = hint.place
	}
	return w
}

func (c *contents) placeBefore(s tiered.Segment, offset int64) place {
	position := c.offsets.Position(offset - 1)
	if position == 0 {
		return place{next: s.First}
	}
	return place{position: position, next: -1}
}

// offsetAfter returns the offset at which reading can resume after damage that ends at the given
// byte position. It uses the next index entry, or the end of the segment if there is none.
func (c *contents) offsetAfter(s tiered.Segment, position int64) int64 {
	if offset, _, ok := c.offsets.After(position); ok {
		return offset + 1
	}
	return s.Last + 1
}

func (w *walk) atEnd() bool { return w.position >= w.segment.Size }

// header returns the header of the current batch, which is not checked yet. It is valid until the
// next call.
func (w *walk) header() (record.Batch, error) {
	head := w.head[:min(record.HeaderSize, w.segment.Size-w.position)]
	if !w.use(w.position + int64(len(head))) {
		return nil, errNotCached
	}
	w.copyTo(head, w.position)
	var err error
	w.size, err = layout.BatchSize(head, w.segment.Size-w.position)
	if err != nil {
		return nil, w.bad(err)
	}
	return head, nil
}

// check verifies the current batch. It returns errNotCached if the batch is not fully cached.
func (w *walk) check(header record.Batch) error {
	end := w.position + w.size
	if w.contents.HasChecksums() {
		if !w.use(end) {
			return errNotCached
		}
		return nil
	}
	if err := w.checkHeader(header); err != nil {
		return w.bad(err)
	}
	needEnd := end
	afterGap := w.next >= 0 && header.BaseOffset() > w.next && end < w.segment.Size
	if afterGap {
		needEnd = min(end+record.HeaderSize, w.segment.Size)
	}
	if !w.use(needEnd) {
		return errNotCached
	}
	if err := w.batch().CheckCRC(); err != nil {
		return w.bad(err)
	}
	if afterGap {
		following := make(record.Batch, record.HeaderSize)
		w.copyTo(following[:needEnd-end], end)
		if following.BaseOffset() < header.NextOffset() {
			return w.bad(fmt.Errorf("it ends at offset %d, and the next begins at %d", header.LastOffset(), following.BaseOffset()))
		}
	}
	return nil
}

func (w *walk) checkHeader(header record.Batch) error {
	if w.next < 0 && header.LastOffset() >= w.below {
		return fmt.Errorf("it ends at offset %d, but the index says that it ends below %d", header.LastOffset(), w.below)
	}
	if w.size >= largeBatchBytes {
		if _, begin, ok := w.contents.offsets.After(w.position + 1); ok && w.position+w.size > begin {
			return fmt.Errorf("it claims %d bytes, but the index has another batch at position %d", w.size, begin)
		}
	}
	return layout.CheckHeader(w.segment.Segment, header, max(w.next, w.segment.First))
}

// advance moves the walk past the current batch.
func (w *walk) advance(header record.Batch) {
	w.place = place{position: w.position + w.size, next: header.NextOffset()}
}

// pass skips the current batch, after verifying it if the segment has no block checksums.
func (w *walk) pass(header record.Batch) error {
	if !w.contents.HasChecksums() {
		if err := w.check(header); err != nil {
			return err
		}
	}
	w.advance(header)
	return nil
}

// batch returns the current batch, which check must have verified. The result is valid until the
// next call.
func (w *walk) batch() record.Batch {
	if within := w.from(w.position); int64(len(within)) >= w.size {
		return within[:w.size]
	}
	if w.joined != nil {
		w.r.buffers.put(w.joined)
	}
	w.joined = w.r.buffers.get(int(w.size))
	w.copyTo(w.joined.bytes, w.position)
	return w.joined.bytes
}

// use acquires references to the pages from the current position up to end, and reports whether all
// of them are cached.
func (w *walk) use(end int64) bool {
	first, after := pagesOf(w.position, end)
	if len(w.pages) > 0 {
		taken := w.pages[len(w.pages)-1].index + 1
		if after <= taken {
			return true
		}
		if first > taken {
			w.releasePages()
		}
		first = max(first, taken)
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	for i := first; i < after; i++ {
		p := w.segment.pages[i]
		if p == nil || p.loader != nil {
			w.needEnd = end
			return false
		}
		p.refs.Add(1)
		w.pages = append(w.pages, p)
	}
	return true
}

// from returns the bytes from position to the end of their page. The walk must hold a reference to
// that page.
func (w *walk) from(position int64) []byte {
	return w.pages[position/pageSize-w.pages[0].index].data.bytes[position%pageSize:]
}

func (w *walk) copyTo(dst []byte, position int64) {
	for len(dst) > 0 {
		n := copy(dst, w.from(position))
		dst = dst[n:]
		position += int64(n)
	}
}

func (w *walk) bad(cause error) error {
	return withNextReadable(w.contents.BadBatch(w.position, cause), w.contents.offsetAfter(w.segment.Segment, w.position+1))
}

// spendPassed lets the cache evict the pages that w has finished reading, starting at the given
// byte position in the remote segment. The caller holds Reader.mu.
func (w *walk) spendPassed(from int64) {
	after := w.position / pageSize
	if w.atEnd() {
		_, after = pagesOf(0, w.position)
	}
	for i := from / pageSize; i < after; i++ {
		if p := w.segment.pages[i]; p != nil && p.loader == nil {
			w.r.pages.spend(p)
		}
	}
}

func (w *walk) releasePages() {
	for _, p := range w.pages {
		w.r.pages.release(p)
	}
	w.pages = w.pages[:0]
}

func (w *walk) close() {
	w.releasePages()
	if w.joined != nil {
		w.r.buffers.put(w.joined)
	}
}
