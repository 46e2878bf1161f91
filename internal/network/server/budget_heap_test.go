package server

import (
	"encoding/binary"
	"runtime/debug"
	"testing"
	"time"

	"gregor/test/kit"
)

// startWithStalledSender starts a server under a heap limit. One client takes the whole budget, and
// then stops in the middle of its request.
func startWithStalledSender(t *testing.T, frameGrace time.Duration) *testServer {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	ts := start(t, nil)
	limits := *ts.limits.Load()
	limits.frameGrace = frameGrace
	ts.limits.Store(&limits)
	_, err := ts.dial().Net.Write(append(binary.BigEndian.AppendUint32(nil, 64<<20), make([]byte, 100_000)...))
	kit.Must(t, err)
	kit.Until(t, "the budget is used up", func() bool {
		used, _ := ts.memory()
		return used == 64<<20
	})
	return ts
}

func expectAnswer(t *testing.T, ts *testServer, requestBytes int) {
	t.Helper()
	c, req := ts.dial(), produce(requestBytes)
	kit.Must(t, c.Net.SetDeadline(time.Now().Add(kit.Patience)))
	c.Send(req)
	_, err := c.TryReceive(req, c.Corr)
	kit.Must(t, err)
}

func TestOnlyLargeRequestsWaitForTheHeapBudget(t *testing.T) {
	ts := startWithStalledSender(t, time.Hour)
	ts.dial().Send(produce(70_000))
	kit.Until(t, "the large request waits", ts.budget.isAwaited)
	expectAnswer(t, ts, 60_000)
}

func TestStalledSenderLosesTheHeapBudget(t *testing.T) {
	ts := startWithStalledSender(t, 300*time.Millisecond)
	expectAnswer(t, ts, 500_000)
	kit.Until(t, "the budget is free", func() bool {
		used, _ := ts.memory()
		return used == 0
	})
}

func TestExplicitSettingReplacesTheHeapBudget(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	if ts := start(t, map[string]string{"queued.max.request.bytes": "-1"}); ts.budget.limit != -1 {
		t.Errorf("got a budget of %d bytes, want none", ts.budget.limit)
	}
}
