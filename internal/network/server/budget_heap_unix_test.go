//go:build unix

package server

import (
	"testing"
	"time"

	"gregor/test/kit"
)

func TestASilentSenderIsStalledLongBeforeItsFrameIsDue(t *testing.T) {
	ts := startWithStalledSender(t, 1000*time.Hour) // so that only this test checks the senders
	sendStartOfHugeFrame(t, ts)
	kit.Until(t, "only the sender that holds memory is stalled", func() bool { return len(ts.stalledSenders()) == 1 })
}

func TestASenderMayPauseIfNobodyWaitsForItsHalf(t *testing.T) {
	ts := startWithStalledSender(t, 1000*time.Hour)
	sendStartOfHugeFrame(t, ts)
	_, err := ts.dial().Net.Write(kit.Frame(make([]byte, 1<<20)...)[:70_000])
	kit.Must(t, err)
	kit.Until(t, "both frames have begun", func() bool { return ts.hugeBudget.isAwaited() && usedOf(ts.budget) > 0 })
	for range 10 * maxQuietChecks {
		if len(ts.stalledSenders()) > 1 {
			t.Fatal("the sender of the usual request is stalled")
		}
	}
}

func TestASlowSenderIsNotStalled(t *testing.T) {
	p := frameProgress{socket: new(rawReader)}
	for check := range 10 * maxQuietChecks {
		p.socket.total.Add(minProgressBytes / 4)
		if p.hasStopped(time.Hour) {
			t.Fatalf("a sender that makes progress is stalled at check %d", check)
		}
	}
}
