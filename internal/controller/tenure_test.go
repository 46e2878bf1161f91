package controller

import (
	"errors"
	"testing"
	"testing/synctest"

	"gregor/internal/controller/journal"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The controller loses leadership and regains it within the same epoch. A request that was queued
// earlier must fail with NOT_CONTROLLER and write nothing. The test covers both causes: a change of
// voters, which writes a batch in between, and a failed leadership transfer, which does not.
func TestControllerThatLeadsAnewInItsEpochWritesNothingFromBefore(t *testing.T) {
	for _, changesVoters := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, j := shell(t, nil)
			registerOne(t, c)
			busy := make(chan struct{})
			c.enqueue(event{do: func() { <-busy }})
			var late error
			c.Do(t.Context(), Caller{}, createRequest("t"), func(r kmsg.Response) { late = codeOf(r) })
			synctest.Wait()
			j.h.Follow(j.epoch, -1)
			if changesVoters {
				j.commit(journal.Batch{Offset: j.next, LastOffset: j.next, Epoch: j.epoch})
				j.next++
			}
			j.h.Lead(j.epoch, j.next)
			close(busy)
			synctest.Wait()
			repeated := codeOf(do[*kmsg.CreateTopicsResponse](t, c, createRequest("t")))
			if !errors.Is(late, kerr.NotController) || repeated != nil {
				t.Errorf("the request gets %v, and its repetition %v; want NOT_CONTROLLER, and then success", late, repeated)
			}
		})
	}
}
