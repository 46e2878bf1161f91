package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// idleFollower returns a world in which broker 2 has a session with broker 1 and nothing to tell it.
func idleFollower(t *testing.T, configure func(*Fetching)) (*world, *Manager) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	follower := w.brokers[2].manager
	c := DefaultFetching()
	c.WaitIsDefault = true
	configure(&c)
	follower.o.Fetching = func() Fetching { return c }
	resp := w.brokers[1].manager.Serve(serialized(t, follower.NextFetch(1))).(*kmsg.FetchResponse)
	resp.SessionID = 1
	w.must(follower.TakeFetched(1, resp))
	return w, follower
}

// An idle follower allows a longer wait only within its configuration, and asks other leaders for the usual one.
func TestIdleWaitFollowsTheConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(*Fetching)
		want      time.Duration
	}{
		"defaults":                {func(*Fetching) {}, 10 * time.Second},
		"a configured wait":       {func(c *Fetching) { c.WaitIsDefault = false }, 0},
		"a minimum of bytes":      {func(c *Fetching) { c.MinBytes = 1000 }, 0},
		"a socket timeout of 6 s": {func(c *Fetching) { c.SocketTimeout = 6 * time.Second }, 2 * time.Second},
		"a socket timeout of 1 s": {func(c *Fetching) { c.SocketTimeout = time.Second }, 0},
	} {
		_, follower := idleFollower(t, c.configure)
		req := serialized(t, follower.NextFetch(1)).(*kmsg.FetchRequest)
		if got := IdleWait(req); got != c.want || req.MaxWaitMillis != 500 {
			t.Errorf("%s: an idle wait of %v and a wait of %d ms, want %v and 500 ms", name, got, req.MaxWaitMillis, c.want)
		}
	}
}

// A follower tells of a new partition and of a new broker epoch without waiting for the end of its long poll.
func TestNewsDoNotWaitForALongPoll(t *testing.T) {
	for name, happen := range map[string]func(*world, *Manager){
		"a new partition":    func(w *world, _ *Manager) { w.topic("new", 1, 2) },
		"a new broker epoch": func(_ *world, m *Manager) { m.o.BrokerEpoch = func() int64 { return 1000 } },
	} {
		w, follower := idleFollower(t, func(*Fetching) {})
		follower.Tick()
		if !isLongPoll(follower.NextFetch(1)) || follower.NextFetch(1) != nil {
			t.Fatal("an idle follower does not send exactly one long poll")
		}
		woken := follower.followers.all()[0].woken
		<-woken
		happen(w, follower)
		follower.Tick()
		if len(woken) == 0 {
			t.Errorf("%s does not wake the fetcher", name)
		}
		if req, sent := follower.NextFetch(1).(*kmsg.FetchRequest); !sent || IdleWait(req) != 0 {
			t.Errorf("after %s the follower sends %+v, want a fetch without an idle wait", name, req)
		}
	}
}
