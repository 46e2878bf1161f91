package limit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"
)

// These constants describe the layout of a record batch.
const (
	headBytes         = 12 // the base offset and the length field
	crcAt             = 17
	crcFrom           = 21
	lastOffsetDeltaAt = 23
	batchHeaderBytes  = 61
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errCorrupt = errors.New("a batch whose checksum does not fit")

// partition is a sequence of files. All batches in a file have the same size and record count, so a
// division finds the position of an offset.
type partition struct {
	options *Options
	dir     string

	mu       sync.Mutex
	segments []*segment
	next     int64         // the next offset to assign
	grown    chan struct{} // closed by the next append; nil if no fetch is waiting

	syncs    sync.WaitGroup // the background syncs of full files
	syncMu   sync.Mutex
	synced   int64 // records below this offset are on disk
	syncing  bool
	syncDone *sync.Cond
}

type segment struct {
	file            *os.File
	base            int64
	bytes           int64
	batch, perBatch int64
	readers         int // the number of fetches that are sending from the file
	dropped         bool
}

func newPartition(o *Options, dir string) *partition {
	p := &partition{options: o, dir: dir}
	p.syncDone = sync.NewCond(&p.syncMu)
	return p
}

// append writes one batch and returns its offset. With Flush it waits until the batch is on disk,
// and concurrent callers share one fsync.
func (p *partition) append(batch []byte) (int64, error) {
	if len(batch) < batchHeaderBytes || int(binary.BigEndian.Uint32(batch[8:]))+headBytes != len(batch) ||
		crc32.Checksum(batch[crcFrom:], castagnoli) != binary.BigEndian.Uint32(batch[crcAt:]) {
		return 0, errCorrupt
	}
	records := int64(binary.BigEndian.Uint32(batch[lastOffsetDeltaAt:])) + 1
	p.mu.Lock()
	s, err := p.active(int64(len(batch)), records)
	if err != nil {
		p.mu.Unlock()
		return 0, err
	}
	offset := p.next
	binary.BigEndian.PutUint64(batch, uint64(offset))
	if _, err := s.file.WriteAt(batch, s.bytes); err != nil {
		p.mu.Unlock()
		return 0, err
	}
	s.bytes += int64(len(batch))
	p.next += records
	if p.grown != nil {
		close(p.grown)
		p.grown = nil
	}
	p.mu.Unlock()
	if p.options.Flush {
		return offset, p.flush(offset + records)
	}
	return offset, nil
}

// active returns the segment for a batch of the given size and record count.
func (p *partition) active(size, records int64) (*segment, error) {
	if n := len(p.segments); n > 0 {
		if s := p.segments[n-1]; s.batch == size && s.perBatch == records && s.bytes+size <= p.options.SegmentBytes {
			return s, nil
		} else if p.options.Flush {
			if err := datasync(s.file); err != nil {
				return nil, err
			}
		} else if p.options.SyncFull {
			p.syncs.Go(func() {
				p.syncMu.Lock() // one at a time
				defer p.syncMu.Unlock()
				_ = s.file.Sync() // fails if the file was dropped meanwhile
			})
		}
	}
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(filepath.Join(p.dir, fmt.Sprintf("%020d.log", p.next)))
	if err != nil {
		return nil, err
	}
	p.segments = append(p.segments, &segment{file: f, base: p.next, batch: size, perBatch: records})
	if p.options.RetainBytes > 0 && int64(len(p.segments)-1)*p.options.SegmentBytes > p.options.RetainBytes {
		old := p.segments[0]
		p.segments = p.segments[1:]
		old.dropped = true
		// Delete a synced file in the background, because freeing its disk blocks is slow.
		if p.options.SyncFull && old.readers == 0 {
			p.syncs.Go(func() { _ = old.closeUnused() })
			return p.segments[len(p.segments)-1], nil
		}
		return p.segments[len(p.segments)-1], old.closeUnused()
	}
	return p.segments[len(p.segments)-1], nil
}

// closeUnused closes and deletes the file of a dropped segment, unless a fetch is still reading it.
// The caller holds the partition's lock.
func (s *segment) closeUnused() error {
	if !s.dropped || s.readers > 0 {
		return nil
	}
	return errors.Join(os.Remove(s.file.Name()), s.file.Close())
}

// flush returns when everything before an offset is on disk.
func (p *partition) flush(upTo int64) error {
	p.syncMu.Lock()
	defer p.syncMu.Unlock()
	for p.synced < upTo {
		if p.syncing {
			p.syncDone.Wait()
			continue
		}
		p.syncing = true
		p.syncMu.Unlock()
		p.mu.Lock()
		s, end := p.segments[len(p.segments)-1], p.next
		p.mu.Unlock()
		err := datasync(s.file)
		p.syncMu.Lock()
		p.syncing = false
		if err != nil {
			p.syncDone.Broadcast()
			return err
		}
		p.synced = end
		p.syncDone.Broadcast()
	}
	return nil
}

// span is a byte range of a segment file that holds whole batches. Call release after sending them.
type span struct {
	partition *partition
	segment   *segment
	at, bytes int64
	end       int64           // the partition's end offset
	grown     <-chan struct{} // when bytes is 0: closed when there is more
}

// read locates up to maxBytes of batches, starting at offset. If the first batch is larger than
// maxBytes, it is returned anyway.
func (p *partition) read(offset, maxBytes int64) (span, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := span{partition: p, end: p.next}
	if offset == p.next {
		if p.grown == nil {
			p.grown = make(chan struct{})
		}
		r.grown = p.grown
		return r, nil
	}
	for i := len(p.segments) - 1; i >= 0; i-- {
		s := p.segments[i]
		if offset < s.base || offset > p.next {
			continue
		}
		r.segment = s
		r.at = (offset - s.base) / s.perBatch * s.batch
		r.bytes = min(max(maxBytes/s.batch, 1)*s.batch, s.bytes-r.at)
		s.readers++
		return r, nil
	}
	return r, errOutOfRange
}

var errOutOfRange = errors.New("an offset that is not there")

func (r span) release() error {
	if r.segment == nil {
		return nil
	}
	r.partition.mu.Lock()
	defer r.partition.mu.Unlock()
	r.segment.readers--
	return r.segment.closeUnused()
}
