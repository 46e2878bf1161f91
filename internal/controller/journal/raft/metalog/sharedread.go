package metalog

import (
	"slices"
	"sync"
)

// maxSharedBytes limits the size of the result that sharedRead caches. It is enough for a batch
// that creates 10,000 partitions.
const maxSharedBytes = 2 << 20

// sharedRead caches the result of the latest read. After a commit all observers request the same
// batches, and so share one disk read and one buffer.
type sharedRead struct {
	// mu guards the cache. It is held during the disk read, so that concurrent readers wait for the
	// result instead of repeating the read.
	mu      sync.Mutex
	span    span
	batches []byte
}

// span is the cache key for a range of batches. It includes the epoch of the last batch, so a
// truncation need not invalidate the cache: in Raft, batches that replace truncated ones have a
// different epoch, and therefore a different key.
type span struct {
	from, to  int64
	lastEpoch int32
	lastCRC   uint32 // lastCRC distinguishes different batches with the same offset and epoch.
}

// read is like readEntries, but uses the cache. The caller must not modify the result.
func (s *sharedRead) read(entries []Entry) ([]byte, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	last := &entries[len(entries)-1]
	wanted := span{entries[0].Offset, last.End(), last.Epoch, last.crc}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.span == wanted {
		return s.batches, nil
	}
	batches, err := readEntries(entries)
	if err != nil {
		return nil, err
	}
	batches = slices.Clip(batches)
	if len(batches) <= maxSharedBytes {
		s.span, s.batches = wanted, batches
	}
	return batches, nil
}
