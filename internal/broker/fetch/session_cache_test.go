package fetch

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// When the fetch session cache is full, a new session may evict one that has long been idle, or one
// that is old and has fewer partitions. If there is no such session, the client gets none.
func TestFullCacheEvictsIdleOrSmallSessions(t *testing.T) {
	now := time.Unix(1000, 0)
	service := New(Options{SessionSlots: 2, Now: func() time.Time { return now }})
	c := service.sessions
	create := func(partitions int32) int32 {
		s := newSession(false, noFollower)
		for i := range partitions {
			s.add(ident.PartitionKey{Topic: "t", Partition: i})
		}
		return c.create(false, int(partitions), func() *session { return s })
	}
	use := func(id, epoch int32) error {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.SessionID, req.SessionEpoch = 12, id, epoch
		call := new(Call)
		call.init(service, &testRequest{}, req)
		if err := call.joinSession(req, new(fetchstream.Request)); err != nil {
			return err
		}
		return nil
	}
	small, large := create(1), create(10)
	if create(100) != 0 {
		t.Fatal("a third session was created although both others are new")
	}
	now = now.Add(evictAfter + time.Second)
	if err := use(small, 1); err != nil {
		t.Fatal(err)
	}
	if err := use(large, 1); err != nil {
		t.Fatal(err)
	}
	if create(1) != 0 {
		t.Fatal("a new session evicted one of the same size")
	}
	if create(5) == 0 || use(small, 2) != kerr.FetchSessionIDNotFound || use(large, 2) != nil {
		t.Fatal("the larger session did not evict the small old one")
	}
	now = now.Add(evictAfter + time.Second)
	if create(1) == 0 || len(c.all()) != 2 {
		t.Fatal("an idle session was not evicted")
	}
}

// BenchmarkFullCache measures attempts to create a fetch session when the cache is full. A client
// without a session tries that in every request.
func BenchmarkFullCache(b *testing.B) {
	for _, slots := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(slots), func(b *testing.B) {
			c := New(Options{SessionSlots: slots}).sessions
			build := func() *session { return newSession(false, noFollower) }
			for range slots {
				c.create(false, 0, build)
			}
			for b.Loop() {
				c.create(false, 1, build)
			}
		})
	}
}
