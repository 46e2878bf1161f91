package share

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/record"
	"gregor/test/kit"
	"gregor/test/kit/problems"
)

func TestGroupIsBlockedWhileItsDeadLetterQueueIsDown(t *testing.T) {
	withQueue(t, elsewhere, func(f *fixture, a *consumer, _ *kit.Buffer) {
		var refusal atomic.Pointer[kerr.Error]
		f.answerLetters(func(record.Batch) *kerr.Error { return refusal.Load() })
		refusal.Store(kerr.NotEnoughReplicas)
		a.wantAnswer(flight.Reject, 0, 3, nil)
		time.Sleep(20 * time.Second)
		problems.Want(f.t, f.manager.ReportProblems)
		time.Sleep(30 * time.Second)
		problems.Want(f.t, f.manager.ReportProblems, "group_blocked g on t-0: NOT_ENOUGH_REPLICAS")
		refusal.Store(nil)
		time.Sleep(10 * time.Second)
		problems.Want(f.t, f.manager.ReportProblems)
	})
}
