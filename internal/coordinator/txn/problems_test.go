package txn

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/test/kit/problems"
)

func TestMissingMarkerIsAProblemOfItsPartitionUntilItIsWritten(t *testing.T) {
	send(t, func(s *senderTest) {
		want := func(want ...string) {
			t.Helper()
			problems.Want(s.t, s.sender.reportProblems, want...)
		}
		s.lead(-1, t1)
		s.send(0, 5, markersOf("a", 10, 1, true, t0, t1))
		s.expect("1: commit 10/1 by 5( t[0] )")[0].done(nil, errors.New("connection refused"))
		time.Sleep(30 * time.Second)
		want()
		time.Sleep(time.Minute)
		want("transaction_unfinished t-0: cannot reach broker 1", "transaction_unfinished t-1: no leader")
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(with(kerr.NotEnoughReplicas))
		want("transaction_unfinished t-0: NOT_ENOUGH_REPLICAS", "transaction_unfinished t-1")
		time.Sleep(maxRetry)
		s.expect("1: commit 10/1 by 5( t[0] )")[0].answer(allWritten)
		want("transaction_unfinished t-1")
		s.drop(0, 5)
		want()
	})
}
