package server

import (
	"testing"

	"gregor/internal/protocol/wire"
)

// largeRange is a response payload that exceeds the memory limit of a connection.
type largeRange struct {
	wire.Range
	inMemory bool
}

func (r largeRange) Len() int       { return maxPendingBytes + 1 }
func (r largeRange) InMemory() bool { return r.inMemory }

// Records from the remote store are held in memory, so they count toward the connection's memory
// limit. Otherwise a client that never reads its responses could pin the whole cache. Records that
// are sent from files do not count.
func TestRecordsInMemoryStopTheReader(t *testing.T) {
	for _, inMemory := range []bool{false, true} {
		q := queue()
		out := reply("head")
		out.parts = []wire.Part{{Range: largeRange{inMemory: inMemory}}}
		q.finish(q.add(false), out)
		if q.full() != inMemory {
			t.Errorf("with records in memory %v, the queue is full: %v", inMemory, q.full())
		}
		q.all()
		if q.bytes != 0 {
			t.Errorf("the queue counts %d bytes after all is written", q.bytes)
		}
	}
}
