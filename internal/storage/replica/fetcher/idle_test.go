package fetcher

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

// idlePool returns a Pool that has a fetch session with broker 1, and no changes to send.
func idlePool(t *testing.T, configure func(*Config)) *Pool {
	c := DefaultConfig()
	c.WaitIsDefault = true
	configure(&c)
	pool := inlinePool(c)
	pool.Add(emptyFollower{topic: "t"}, ident.UUID{})
	nextFetch(t, pool)
	if err := pool.Machine(1).Received(&kmsg.FetchResponse{SessionID: 1}, time.Time{}); err != nil {
		t.Fatal(err)
	}
	return pool
}

// nextFetch returns the next Fetch request as broker 1 decodes it, or nil.
func nextFetch(t *testing.T, pool *Pool) *kmsg.FetchRequest {
	req := pool.Machine(1).Next(time.Time{})
	if req == nil {
		return nil
	}
	decoded := &kmsg.FetchRequest{Version: 17}
	req.SetVersion(decoded.Version)
	if err := decoded.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	return decoded
}

// An idle follower tells the leader that it may hold the Fetch for longer than usual, if the
// follower's settings allow that. MaxWaitMillis keeps its usual value, for leaders without this
// extension.
func TestIdleWaitFollowsTheConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(*Config)
		want      time.Duration
	}{
		"defaults":                {func(*Config) {}, 10 * time.Second},
		"a configured wait":       {func(c *Config) { c.WaitIsDefault = false }, 0},
		"a minimum of bytes":      {func(c *Config) { c.MinBytes = 1000 }, 0},
		"a socket timeout of 6 s": {func(c *Config) { c.SocketTimeout = 6 * time.Second }, 2 * time.Second},
		"a socket timeout of 1 s": {func(c *Config) { c.SocketTimeout = time.Second }, 0},
	} {
		pool := idlePool(t, c.configure)
		req := nextFetch(t, pool)
		if got := IdleWait(req); got != c.want || req.MaxWaitMillis != 500 {
			t.Errorf("%s: an idle wait of %v and a wait of %d ms, want %v and 500 ms", name, got, req.MaxWaitMillis, c.want)
		}
	}
}

// A follower gets a new partition or a new broker epoch during a long poll. It must send another
// Fetch at once.
func TestChangesDoNotWaitForALongPoll(t *testing.T) {
	for name, happen := range map[string]func(*Pool){
		"a new partition":    func(p *Pool) { p.Add(emptyFollower{topic: "new"}, ident.UUID{}) },
		"a new broker epoch": func(p *Pool) { p.o.BrokerEpoch = func() int64 { return 1000 } },
	} {
		pool := idlePool(t, func(*Config) {})
		pool.CheckBrokerEpoch()
		if req := nextFetch(t, pool); req == nil || req.MaxWaitMillis == 0 || nextFetch(t, pool) != nil {
			t.Fatal("an idle follower does not send exactly one long poll")
		}
		woken := pool.loops[loopKey{broker: 1}].woken
		<-woken
		happen(pool)
		pool.CheckBrokerEpoch()
		if len(woken) == 0 {
			t.Errorf("%s does not wake the fetcher", name)
		}
		if req := nextFetch(t, pool); req == nil || IdleWait(req) != 0 {
			t.Errorf("after %s the follower sends %+v, want a fetch without an idle wait", name, req)
		}
	}
}
