package server

import (
	"testing"

	"gregor/internal/protocol/wire"
)

// largeRange has more bytes than a connection may hold.
type largeRange struct {
	wire.Range
	inMemory bool
}

func (r largeRange) Len() int       { return maxPendingBytes + 1 }
func (r largeRange) InMemory() bool { return r.inMemory }

// A client that does not read its responses must not hold the whole cache of remote records. Ranges
// of files hold no memory.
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
