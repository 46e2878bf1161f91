package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
)

type transaction struct {
	kmsg.ListTransactionsResponseTransactionState
	coordinator int32
	// These fields are set only for open transactions.
	age, timeout time.Duration
	partitions   []*cluster.Partition
}

func (t *transaction) open() bool {
	return t.TransactionState == "Ongoing" || strings.HasPrefix(t.TransactionState, "Prepare")
}

func transactions(ctx context.Context, r *Request, p *view.Page) error {
	p.Add(transactionList(ctx, r, func(string) bool { return true }))
	return nil
}

func transactionList(ctx context.Context, r *Request, keep func(id string) bool) view.Section {
	all, err := readTransactions(ctx, r, keep)
	table := view.Paged(r.Query, "transactions", "Transactional id, State, Producer id, Coordinator, Open for, Partitions",
		all, transactionRow)
	return view.Section{Live: "transactions", Problem: problem(err), Table: table}
}

func transactionRow(t *transaction) view.Row {
	age := view.Count(-1)
	if t.timeout > 0 {
		age = view.Label(fmt.Sprintf("%s of %s", t.age.Round(time.Second), t.timeout)).SortedAs(t.age.Seconds())
	}
	if t.age > t.timeout {
		age = age.As(view.Bad).To("/partitions", "transaction", t.TransactionalID)
	}
	return view.Row{
		view.Text(t.TransactionalID), view.Text(t.TransactionState),
		view.Text(t.ProducerID), view.Text(t.coordinator), age, assignment(t.partitions),
	}
}

// readTransactions returns the transactions whose id satisfies keep, sorted by transactional id.
func readTransactions(ctx context.Context, r *Request, keep func(id string) bool) ([]*transaction, error) {
	responses, failed := cluster.AskAll[*kmsg.ListTransactionsResponse](ctx, r.Kafka, r.state.Up(), func(int32) kmsg.Request {
		return kmsg.NewPtrListTransactionsRequest()
	})
	var all []*transaction
	for id, resp := range responses {
		failed = cmp.Or(failed, cluster.Refusal(resp.ErrorCode, nil))
		for _, t := range resp.TransactionStates {
			if keep(t.TransactionalID) {
				all = append(all, &transaction{ListTransactionsResponseTransactionState: t, coordinator: id})
			}
		}
	}
	slices.SortFunc(all, func(a, b *transaction) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	return all, cmp.Or(failed, describeTransactions(ctx, r, lists.Filter(all, (*transaction).open)))
}

func describeTransactions(ctx context.Context, r *Request, open []*transaction) error {
	ids, byID := map[int32][]string{}, map[string]*transaction{}
	for _, t := range open {
		ids[t.coordinator] = append(ids[t.coordinator], t.TransactionalID)
		byID[t.TransactionalID] = t
	}
	responses, failed := cluster.AskAll[*kmsg.DescribeTransactionsResponse](ctx,
		r.Kafka, slices.Collect(maps.Keys(ids)), func(id int32) kmsg.Request {
			return &kmsg.DescribeTransactionsRequest{TransactionalIDs: ids[id]}
		})
	for _, resp := range responses {
		for _, d := range resp.TransactionStates {
			failed = cmp.Or(failed, cluster.Refusal(d.ErrorCode, nil))
			if t := byID[d.TransactionalID]; t != nil && d.StartTimestamp > 0 {
				t.fill(r.state, d)
			}
		}
	}
	return failed
}

func (t *transaction) fill(s *cluster.State, d kmsg.DescribeTransactionsResponseTransactionState) {
	t.age = max(0, time.Since(time.UnixMilli(d.StartTimestamp)))
	t.timeout = time.Duration(d.TimeoutMillis) * time.Millisecond
	for _, topic := range d.Topics {
		for _, index := range topic.Partitions {
			if p := s.Topic(topic.Topic).Partition(index); p != nil {
				t.partitions = append(t.partitions, p)
			}
		}
	}
	slices.SortFunc(t.partitions, cluster.Compare)
}
