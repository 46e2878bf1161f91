package audit

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The audit topic is briefly unavailable. The response to an admin request must wait until the
// request's audit event has been stored there.
func TestConfirmedChangeIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := openLog(t)
		defer l.Close()
		to := &memory{broken: true}
		l.OpenTopic(to)
		time.AfterFunc(storeTimeout/4, func() {
			to.mu.Lock()
			defer to.mu.Unlock()
			to.broken = false
		})
		l.Change(deletion("ann", Success, "payments"), false).Wait()
		if written, _ := tally(to.events(t), Change, "User:ann"); written != 1 || out.String() != "" {
			t.Errorf("%d changes are stored, and the node's log has %q; want 1 and nothing", written, out)
		}
	})
}

// If the audit topic does not accept the events of successful admin requests, the events go to the
// server log. Only the first request waits for the topic.
func TestConfirmedChangeIsLoggedIfTheDestinationFails(t *testing.T) {
	for name, to := range map[string]*memory{"broken": {broken: true}, "too small": {maxBytes: 100}} {
		synctest.Test(t, func(t *testing.T) {
			l, out := openLog(t)
			defer l.Close()
			l.OpenTopic(to)
			began := time.Now()
			for _, topic := range []string{"payments", "orders", "stock"} {
				l.Change(deletion("ann", Success, topic), false).Wait()
				if !strings.Contains(out.String(), topic) {
					t.Errorf("%s: the node's log lacks the deletion of %s:\n%s", name, topic, out)
				}
			}
			if took := time.Since(began); took > storeTimeout {
				t.Errorf("%s: three changes have waited %v, want at most %v", name, took, storeTimeout)
			}
			if l.Change(deletion("bob", Denied, "payments"), false) != nil {
				t.Error("a refused change waits")
			}
		})
	}
}
