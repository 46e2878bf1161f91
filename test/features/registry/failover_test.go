package registry

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/clock"
	"gregor/test/kit"
)

// registrations is a workload that registers schemas concurrently on all brokers. It records which
// registrations were acknowledged.
type registrations struct {
	c    *registries
	next atomic.Int64

	mu           sync.Mutex
	acknowledged map[int]version // by the number of the schema
}

// sharedSubject returns the URL path for registering schema n. There are only three subjects, so
// that clients of different brokers write to the same ones.
func sharedSubject(n int) string { return fmt.Sprint("/subjects/s", n%3, "/versions") }

// write keeps registering schemas until ctx ends. It sends each schema to one broker, and reads it
// back from another.
func (r *registrations) write(ctx context.Context, at, other endpoint) {
	for clock.Sleep(ctx, 10*time.Millisecond) {
		n := int(r.next.Add(1))
		got, err := at.ask("POST", sharedSubject(n), numbered(n))
		if err == nil {
			r.mu.Lock()
			r.acknowledged[n] = got
			r.mu.Unlock()
			got, err = other.ask("GET", fmt.Sprint("/schemas/ids/", got.ID), "")
		}
		if got.ErrorCode/10000 == 4 || err == nil && got.Schema != numbered(n) {
			r.c.t.Errorf("schema %d: the answer is %+v, %v", n, got, err)
		}
	}
}

func (r *registrations) awaitMore() {
	count := func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.acknowledged)
	}
	want := count() + 20
	kit.Until(r.c.t, "more schemas are acknowledged", func() bool { return count() >= want })
}

func TestConcurrentRegistrationsAndKillsGiveNoIDTwiceAndLoseNoSchema(t *testing.T) {
	t.Parallel()
	c := startRegistries(t, kit.ClusterOptions{})
	// A broker creates the topic, so that the topic has a replica on each broker.
	kit.Eventually(t, func() error {
		_, err := c.urls[0].ask("POST", sharedSubject(0), numbered(0))
		return err
	})
	for range 2 {
		c.urls = append(c.urls, standaloneAt(t, strings.Join(c.Addrs(), ",")).url())
	}
	r := &registrations{c: c, acknowledged: map[int]version{}}
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	defer stop()
	for i := range 8 {
		writers.Go(func() { r.write(ctx, c.urls[i%len(c.urls)], c.urls[(i+1)%len(c.urls)]) })
	}
	random := rand.New(rand.NewPCG(kit.Seed(), 0))
	for round := range kit.Size(3, 40) {
		r.awaitMore()
		victim := c.Node(c.leader())
		if round%2 == 1 {
			victim = c.Nodes[random.IntN(3)]
		}
		victim.Kill()
		r.awaitMore()
		victim.Restart(t)
	}
	r.awaitMore()
	stop()
	writers.Wait()

	c.leader()
	t.Logf("%d of %d registrations were acknowledged", len(r.acknowledged), r.next.Load())
	for n, want := range r.acknowledged {
		for _, url := range c.urls {
			byID := url.must(t, "GET", fmt.Sprint("/schemas/ids/", want.ID), "")
			byVersion := url.must(t, "GET", fmt.Sprint(sharedSubject(n), "/", want.Version), "")
			if byID.Schema != numbered(n) || byVersion != want {
				t.Fatalf("%s has %+v and %+v, want %+v", url, byID, byVersion, want)
			}
		}
	}
}
