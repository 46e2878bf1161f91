package forward

import (
	"testing"
	"testing/synctest"

	"gregor/internal/controller"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A controller that has not offered ReportLogs never gets it, because it would close the connection
// that the heartbeats use.
func TestReportLogsIsNotSentToAnOlderController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		old := w.add("c", func(_ controller.Caller, req kmsg.Request, _ bool) kmsg.Response { return req.ResponseKind() })
		w.leader.Store(2)
		resp, err := Ask[*logreport.Response](t.Context(), w.forwarder(nil), &logreport.Request{})
		if err != nil || resp.ErrorCode != kerr.UnsupportedVersion.Code {
			t.Errorf("got %+v and %v, want UNSUPPORTED_VERSION", resp, err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if old.asked != 0 {
			t.Errorf("the controller got %d requests", old.asked)
		}
	})
}
