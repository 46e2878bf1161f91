package create

import (
	"context"
	"testing"
	"testing/synctest"

	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAProducerHasChangedIfItMayHaveEndedATransaction(t *testing.T) {
	open, ended := transaction{startMs: 1, isUndecided: true}, transaction{startMs: 1}
	nextOpen := transaction{startMs: 2, isUndecided: true}
	for name, c := range map[string]struct {
		before, after         transactions
		want, wantDuringAHold bool
	}{
		"still open":         {transactions{7: open}, transactions{7: open}, false, false},
		"markers written":    {transactions{7: {startMs: 1, lacksMarkers: true}}, transactions{7: ended}, false, false},
		"ended":              {transactions{7: open}, transactions{7: ended}, true, true},
		"ended and begun":    {transactions{7: open}, transactions{7: nextOpen}, true, true},
		"begun":              {transactions{7: ended}, transactions{7: nextOpen}, true, false},
		"begun and ended":    {transactions{7: ended}, transactions{7: {startMs: 2}}, true, true},
		"in the same moment": {transactions{7: open}, transactions{7: {startMs: 1, epoch: 1, isUndecided: true}}, true, true},
		"new":                {nil, transactions{7: open}, true, false},
		"gone":               {transactions{7: open}, nil, true, true},
	} {
		for wasHeld, want := range map[bool]bool{false: c.want, true: c.wantDuringAHold} {
			if got := len(changedProducers(c.before, c.after, wasHeld)) > 0; got != want {
				t.Errorf("%s, held: %v: got %v, want %v", name, wasHeld, got, want)
			}
		}
	}
}

// coordinator returns a run whose only broker describes one transaction with these states in turn.
// The state "" leaves it out.
func coordinator(states *[]string) *run {
	answer := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		state := (*states)[0]
		if _, isList := req.(*kmsg.ListTransactionsRequest); isList && state != "" {
			listed := []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: "a"}}
			return &kmsg.ListTransactionsResponse{TransactionStates: listed}, nil
		}
		*states = (*states)[1:]
		if state == "" {
			return &kmsg.ListTransactionsResponse{}, nil
		}
		described := []kmsg.DescribeTransactionsResponseTransactionState{{TransactionalID: "a", State: state}}
		return &kmsg.DescribeTransactionsResponse{TransactionStates: described}, nil
	})
	return &run{Options: Options{Client: func(int32) kmsg.Requestor { return answer }}}
}

func TestACutWaitsForTheMarkersOfACommittedTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := []string{"PrepareCommit", "PrepareCommit", "", "CompleteCommit"}
		kit.MustGet(coordinator(&states).settledTransactions(t.Context(), &source.View{Brokers: []int32{1}}))
		if len(states) > 0 {
			t.Errorf("the cut has gone on before the states %q", states)
		}
	})
}

func TestACutWaitsForAMissingCoordinator(t *testing.T) {
	leaderless := &source.Topic{Leaders: []source.Leader{{ID: -1}}}
	view := &source.View{Brokers: []int32{1}, Topics: map[string]*source.Topic{ident.TransactionsTopic: leaderless}}
	if _, err := coordinator(&[]string{""}).readTransactions(t.Context(), view); !request.IsTransient(err) {
		t.Errorf("got %v, want a transient error", err)
	}
}
