package pages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/web/console/cluster"
	"gregor/internal/web/console/view"
)

type transaction struct {
	kmsg.ListTransactionsResponseTransactionState
	coordinator int32
}

func (t transaction) open() bool {
	return t.TransactionState == "Ongoing" || strings.HasPrefix(t.TransactionState, "Prepare")
}

func transactions(ctx context.Context, r *Request, p *view.Page) error {
	responses, failed := cluster.AskAll[*kmsg.ListTransactionsResponse](ctx, r.Kafka, r.state.Up(), func(int32) kmsg.Request {
		return kmsg.NewPtrListTransactionsRequest()
	})
	var all []transaction
	for id, resp := range responses {
		failed = cmp.Or(failed, cluster.Refusal(resp.ErrorCode, nil))
		for _, t := range resp.TransactionStates {
			all = append(all, transaction{t, id})
		}
	}
	all = filtered(r, all, func(t transaction) string { return t.TransactionalID + "\n" + t.TransactionState })
	slices.SortFunc(all, func(a, b transaction) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	table := view.Paged(r.Query, "transactions", "Transactional id, State, Producer id, Coordinator, Open for, Partitions", all,
		func(t transaction) view.Row {
			age, partitions, err := t.describe(ctx, r)
			failed = cmp.Or(failed, err)
			return view.Row{view.Text(t.TransactionalID), view.Text(t.TransactionState), view.Text(t.ProducerID), view.Text(t.coordinator), age, partitions}
		})
	p.Add(view.Ask("Filter", r.asked("filter", "Id or state contains", "Ongoing")), view.Section{Live: "transactions", Problem: problem(failed), Table: table})
	return nil
}

func (t transaction) describe(ctx context.Context, r *Request) (age, partitions view.Cell, err error) {
	if !t.open() {
		return age, partitions, nil
	}
	resp, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{t.TransactionalID}}).RequestWith(ctx, r.Kafka.At(t.coordinator))
	if err != nil {
		return age, partitions, err
	}
	d := resp.TransactionStates[0]
	if d.StartTimestamp > 0 {
		open, timeout := time.Since(time.UnixMilli(d.StartTimestamp)), time.Duration(d.TimeoutMillis)*time.Millisecond
		if age = view.Text(fmt.Sprintf("%s of %s", open.Round(time.Second), timeout)); open > timeout {
			age = age.As(view.Bad)
		}
	}
	var topics []string
	for _, t := range d.Topics {
		topics = append(topics, t.Topic+": "+view.IDs(t.Partitions))
	}
	return age, view.Text(strings.Join(topics, "; ")), cluster.Refusal(d.ErrorCode, nil)
}
