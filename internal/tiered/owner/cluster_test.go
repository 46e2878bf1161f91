package owner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/owner/ownertest"
)

// site is one of the clusters that share a bucket: the original, or a clone made from its disks.
type site struct {
	t          *testing.T
	host       string
	store      *storetest.Memory // this site's client of the shared bucket
	tokens     ownertest.Tokens
	registered sync.Map // broker id to incarnation id
}

type broker struct {
	*Guard
	t     *testing.T
	crash func()
}

// withOriginal runs a test with a cluster that owns the bucket. Its broker 1 has been running for a
// minute, and is allowed to write to the bucket.
func withOriginal(t *testing.T, test func(t *testing.T, original *site, one broker)) {
	synctest.Test(t, func(t *testing.T) {
		original := &site{t: t, host: "original", store: storetest.NewMemory()}
		one := original.start(1)
		one.wantAfter(time.Minute, nil)
		test(t, original, one)
	})
}

// copyTo returns a clone of the cluster on another host, as if its disks had been copied. The clone
// uses the same bucket.
func (s *site) copyTo(host string) *site {
	c := &site{t: s.t, host: host, store: s.store.Client()}
	c.tokens.Set(s.tokens.All())
	for id, incarnation := range s.registered.Range {
		c.registered.Store(id, incarnation)
	}
	return c
}

func (s *site) guard(id int32) *Guard {
	self := Process{Broker: id, Incarnation: ident.NewUUID(), Address: fmt.Sprint(s.host, ":", id)}
	s.registered.Store(id, self.Incarnation)
	return New(Options{
		Store:   s.store,
		Prefix:  "p/",
		Cluster: func() Cluster { return first },
		Self:    self,
		Registered: func(p Process) bool {
			incarnation, _ := s.registered.Load(p.Broker)
			return incarnation == p.Incarnation
		},
		Tokens: &s.tokens,
		Board:  &health.Board{},
	})
}

func (s *site) start(id int32) broker { return s.run(s.guard(id)) }

func (s *site) run(g *Guard) broker {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { g.Run(ctx) })
	return broker{Guard: g, t: s.t, crash: func() {
		cancel()
		running.Wait()
	}}
}

func (b broker) stop() {
	b.crash()
	b.Leave()
}

// writes reports whether the broker has a cached, unexpired permission to write to the bucket.
func (b broker) writes() bool {
	last := b.last.Load()
	return last.answers(first, time.Now()) && last.err == nil
}

func (b broker) wantAfter(wait time.Duration, want error) {
	b.t.Helper()
	time.Sleep(wait)
	if err := b.Allow(b.t.Context()); !errors.Is(err, want) {
		b.t.Fatalf("after %v %s is told %v, want %v", wait, b.Self.Address, err, want)
	}
}

func (b broker) wantNoWritesFor(wait time.Duration) {
	b.t.Helper()
	for end := time.Now().Add(wait); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if b.writes() {
			b.t.Fatalf("%s may write", b.Self.Address)
		}
	}
}

func onSwaps(fault storetest.Fault) func(storetest.Request) storetest.Fault {
	return func(r storetest.Request) storetest.Fault {
		if r.Op == storetest.OpSwap {
			return fault
		}
		return storetest.Fault{}
	}
}
