package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit/problems"
)

func (b *bench) wantProblems(want ...string) {
	b.t.Helper()
	synctest.Wait()
	problems.Want(b.t, func(report health.Report) { b.r.ReportProblems("topic", report) }, want...)
}

func TestFailingAppendsAreAProblemUntilOneSucceeds(t *testing.T) {
	in(t, func(b *bench) {
		l := &memoryLog{}
		b.lead(1, l)
		l.fail(2)
		b.want(b.ask(ask{add: 1}), 0, ErrAppend)
		time.Sleep(time.Minute)
		b.wantProblems()
		b.want(b.ask(ask{add: 1}), 0, ErrAppend)
		time.Sleep(time.Second)
		b.wantProblems("coordinator_failed topic-0: disk on fire")
		b.want(b.ask(ask{add: 1}), 1, nil)
		b.wantProblems()
	})
}

func TestLogThatCannotBeLoadedIsAProblemUntilItIsRepairedOrMovesAway(t *testing.T) {
	for _, movesAway := range []bool{false, true} {
		in(t, func(b *bench) {
			bad := numbers(0, 1)
			bad[len(bad)-1] ^= 1
			l := &memoryLog{batches: [][]byte{bad}, end: 1, committed: 1}
			b.r.Elected(0, 1, l)
			time.Sleep(10 * time.Minute)
			b.wantProblems("coordinator_failed topic-0: cannot replay the log")
			if movesAway {
				b.r.Resigned(0, 1)
			} else {
				l.mu.Lock()
				l.batches[0] = numbers(0, 1)
				l.mu.Unlock()
				time.Sleep(maxBackoff)
			}
			b.wantProblems()
		})
	}
}

// findingSum is a test state machine that reports a health problem while its total is odd.
type findingSum struct{ *sum }

func (m findingSum) Problems() []health.Problem {
	if m.total%2 == 0 {
		return nil
	}
	return []health.Problem{{Kind: health.GroupBlocked, Subject: "odd"}}
}

func TestProblemsOfAMachineAreReported(t *testing.T) {
	in(t, func(b *bench) {
		b.r.options.New = func(partition int32) Machine[ask, int] { return findingSum{newSum(partition).(*sum)} }
		b.lead(1, &memoryLog{})
		b.ask(ask{add: 1})
		b.wantProblems("group_blocked odd")
		b.ask(ask{add: 1})
		b.wantProblems()
	})
}
