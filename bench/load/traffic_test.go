package load

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/record"
)

// The ledger tracks which consumer groups have received each produced batch. It must report an
// error while a group still lacks a batch, and if a group receives a batch twice.
func TestLedger(t *testing.T) {
	l, id := newLedger(2), batchID{producer: 7}
	l.released()
	l.expect(id, time.Now())
	l.acknowledged(time.Now())
	for group := range 2 {
		if l.settled() == nil {
			t.Errorf("settled before group %d has the batch", group)
		}
		if err := l.delivered(delivery{id, group}); err != nil {
			t.Error(err)
		}
	}
	if err := l.settled(); err != nil {
		t.Error(err)
	}
	if l.delivered(delivery{id, 0}) == nil {
		t.Error("a second delivery is accepted")
	}
}

// A broker must accept the generated batches in every compression codec. A request that the broker
// rejects must not count as a success.
func TestQueriesOnABroker(t *testing.T) {
	addr := broker(t)
	topics := Topics{Name: "events", Count: 1, Partitions: 1, Replicas: 1}
	if err := topics.Create(t.Context(), addr); err != nil {
		t.Fatal(err)
	}
	all, err := topics.Serving(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := Open(t.Context(), DialTCP, addr)
	if err != nil {
		t.Fatal(err)
	}
	var end int64
	for codec := record.None; codec.Valid(); codec++ {
		events, err := NewEvents(codec, 2000)
		if err != nil {
			t.Fatal(err)
		}
		end += int64(events.Count)
		if err := errors.Join(conn.Ask(Write(events.Batch(time.Now()), all[0])),
			conn.Ask(Read(all[0], end-1, 1, ReadCommitted, nil))); err != nil {
			t.Fatalf("%v: %v", codec, err)
		}
	}
	count, err := conn.Repeat(Read(all[0], end+1, 1, ReadCommitted, nil), 0)
	if count != 0 || !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("a fetch behind the end: got %d answers and %v, want none and %v", count, err, kerr.OffsetOutOfRange)
	}
}
