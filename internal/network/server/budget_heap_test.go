package server

import (
	"encoding/binary"
	"runtime/debug"
	"testing"
	"time"

	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// startWithStalledSender starts a server under a heap limit. One client takes the whole budget for
// huge requests, and then stops in the middle of its request.
func startWithStalledSender(t *testing.T, frameGrace time.Duration) *testServer {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	ts := start(t, nil)
	limits := *ts.limits.Load()
	limits.frameGrace = frameGrace
	ts.limits.Store(&limits)
	sendStartOfHugeFrame(t, ts)
	kit.Until(t, "the budget is used up", func() bool { return usedOf(ts.hugeBudget) == 32<<20 })
	return ts
}

func sendStartOfHugeFrame(t *testing.T, ts *testServer) {
	_, err := ts.dial().Net.Write(append(binary.BigEndian.AppendUint32(nil, 64<<20), make([]byte, 70_000)...))
	kit.Must(t, err)
}

func usedOf(b *budget) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// expectAnswer sends a request of each size on one connection.
func expectAnswer(t *testing.T, ts *testServer, sizes ...int) {
	t.Helper()
	c := ts.dial()
	kit.Must(t, c.Net.SetDeadline(time.Now().Add(kit.Patience)))
	for _, size := range sizes {
		req := produce(size)
		c.Send(req)
		_, err := c.TryReceive(req, c.Corr)
		kit.Must(t, err)
	}
}

func TestHugeRequestsDoNotDelayUsualOnes(t *testing.T) {
	ts := startWithStalledSender(t, time.Hour)
	sendStartOfHugeFrame(t, ts)
	kit.Until(t, "the second huge request waits", ts.hugeBudget.isAwaited)
	expectAnswer(t, ts, 1_000_000)
}

func TestStalledSenderLosesTheHeapBudget(t *testing.T) {
	ts := startWithStalledSender(t, frameGrace)
	expectAnswer(t, ts, 3_000_000)
	kit.Until(t, "the budget is free", func() bool { return usedOf(ts.budget)+usedOf(ts.hugeBudget) == 0 })
}

func TestOldProducersLeaveTheUsualHalfToOthers(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	ts := start(t, nil)
	c := &Conn{server: ts.Server}
	c.budget.conn = c
	kit.Must(t, c.admitOld(&API{Key: kmsg.Produce, Min: 3, Old: true}, wire.RequestHeader{Version: 2}, 100))
	held, err := c.budget.Acquire(1<<20, false)
	kit.Must(t, err)
	if usual, huge := usedOf(ts.budget), usedOf(ts.hugeBudget); usual != 0 || huge != 1<<20 {
		t.Errorf("the request has %d bytes of the usual half, and %d of the other", usual, huge)
	}
	c.budget.Release(held)
	if left := usedOf(ts.hugeBudget); left != 0 {
		t.Errorf("%d bytes are not released", left)
	}
}

func TestGrowingFramesAboveTheHeapBudgetDoNotWaitForThemselves(t *testing.T) {
	before := debug.SetMemoryLimit(64 << 20)
	ts := start(t, nil)
	debug.SetMemoryLimit(before)
	expectAnswer(t, ts, 1<<20, 9<<20, 12<<20, 13<<20, 17<<20)
	kit.Until(t, "the budget is free", func() bool { return usedOf(ts.budget)+usedOf(ts.hugeBudget) == 0 })
}

func TestExplicitSettingReplacesTheHeapBudget(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	if ts := start(t, map[string]string{"queued.max.request.bytes": "-1"}); ts.budget.limit != -1 {
		t.Errorf("got a budget of %d bytes, want none", ts.budget.limit)
	}
}
