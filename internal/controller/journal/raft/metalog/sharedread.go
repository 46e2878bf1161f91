package metalog

import (
	"slices"
	"sync"
)

// maxSharedBytes limits what stays in memory after a read. A batch with 10,000 new partitions is smaller.
const maxSharedBytes = 2 << 20

// sharedRead gives the same bytes to readers that ask for the same batches one after the other, as all observers do after a commit.
type sharedRead struct {
	mu      sync.Mutex // guards what follows, and is held during a read, so that the others wait for its result
	span    span
	batches []byte
}

// span names consecutive batches. In Raft an offset and its epoch determine all records up to there, also if the log is truncated.
type span struct {
	from, to  int64
	lastEpoch int32
	lastCRC   uint32 // tells a log from another one that has replaced it
}

// read is readEntries, but the caller must not change the result.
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
