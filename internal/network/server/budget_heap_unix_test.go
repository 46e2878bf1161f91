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

func TestASlowSenderIsNotStalled(t *testing.T) {
	p := frameProgress{socket: new(rawReader)}
	for check := range 10 * maxQuietChecks {
		p.socket.total.Add(minProgressBytes / 4)
		if p.hasStopped(time.Hour) {
			t.Fatalf("a sender that makes progress is stalled at check %d", check)
		}
	}
}
