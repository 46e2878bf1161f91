package transactions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *options) run(ctx context.Context, io tool.IO) error {
	type command struct {
		run  func(context.Context) error
		need []*tool.Flag
	}
	commands := map[string]command{
		"list":                      {run: f.list},
		"describe":                  {f.describe, []*tool.Flag{f.id}},
		"describe-producers":        {f.describeProducers, []*tool.Flag{f.topic, f.partition}},
		"abort":                     {f.abort, []*tool.Flag{f.topic, f.partition}},
		"find-hanging":              {run: f.findHanging},
		"forceTerminateTransaction": {f.forceTerminate, []*tool.Flag{f.id}},
		"force-terminate":           {f.forceTerminate, []*tool.Flag{f.id}},
	}
	if len(f.Rest) == 0 {
		return tool.Usagef("kafka-transactions.sh: error: too few arguments")
	}
	c, ok := commands[f.Rest[0]]
	if !ok {
		return tool.Usagef("kafka-transactions.sh: error: invalid choice: '%s' (choose from '%s')",
			f.Rest[0], strings.Join(f.Words(), "', '"))
	}
	if len(f.Rest) > 1 {
		return tool.Usagef("kafka-transactions.sh: error: unrecognized arguments: '%s'", strings.Join(f.Rest[1:], " "))
	}
	for _, flag := range append([]*tool.Flag{f.connection.Bootstrap}, c.need...) {
		if !flag.Seen() {
			return tool.Usagef("kafka-transactions.sh: error: argument --%s is required", flag.Name())
		}
	}
	if _, err := client.ParseBootstrap(f.connection.Bootstrap.Value()); err != nil {
		return tool.Usagef("%v", err)
	}
	if err := f.check(f.Rest[0]); err != nil {
		return err
	}
	ctx, client, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	f.client, f.io = client, io
	return c.run(ctx)
}

// listedTransaction is one row in the output of the list subcommand.
type listedTransaction struct {
	ID          string `json:"transactionalId"`
	Coordinator int32  `json:"coordinator"`
	ProducerID  int64  `json:"producerId"`
	State       string `json:"state"`
}

func (f *options) list(ctx context.Context) error {
	req := kmsg.NewPtrListTransactionsRequest()
	if f.duration.Seen() {
		req.DurationFilterMillis = f.duration.Int64()
	}
	if f.pattern.Seen() {
		req.TransactionalIDPattern = kmsg.StringPtr(f.pattern.Value())
	}
	all, err := f.ask(ctx, req)
	if err != nil {
		return fmt.Errorf("Failed to list transactions: %w", err) //nolint:staticcheck // Kafka's words
	}
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, append([]listedTransaction{}, all...))
	}
	rows := [][]string{{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}}
	for _, t := range all {
		rows = append(rows, []string{t.ID, fmt.Sprint(t.Coordinator), fmt.Sprint(t.ProducerID), t.State})
	}
	tool.PrintTable(f.io.Out, rows)
	return nil
}

// ask sends ListTransactions to every broker, and returns the transactions sorted by transactional
// id.
func (f *options) ask(ctx context.Context, req *kmsg.ListTransactionsRequest) ([]listedTransaction, error) {
	var all []listedTransaction
	for _, shard := range f.client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		resp := shard.Resp.(*kmsg.ListTransactionsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, fmt.Errorf("broker %d: %s", shard.Meta.NodeID, tool.KafkaMessage(err, nil))
		}
		if len(resp.UnknownStateFilters) > 0 {
			return nil, fmt.Errorf("broker %d does not know the states %v", shard.Meta.NodeID, resp.UnknownStateFilters)
		}
		for _, t := range resp.TransactionStates {
			all = append(all, listedTransaction{t.TransactionalID, shard.Meta.NodeID, t.ProducerID, t.TransactionState})
		}
	}
	slices.SortFunc(all, func(a, b listedTransaction) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

// describedTransaction is the output of the describe subcommand. StartMs and DurationMs are nil if
// no transaction has begun.
type describedTransaction struct {
	Coordinator int32                  `json:"coordinatorId"`
	ID          string                 `json:"transactionalId"`
	ProducerID  int64                  `json:"producerId"`
	Epoch       int16                  `json:"producerEpoch"`
	State       string                 `json:"state"`
	TimeoutMs   int32                  `json:"transactionTimeoutMs"`
	StartMs     *int64                 `json:"currentTransactionStartTimeMs"`
	DurationMs  *int64                 `json:"transactionDurationMs"`
	Partitions  []ident.TopicPartition `json:"topicPartitions"`
}

func (f *options) describe(ctx context.Context) error {
	var d describedTransaction
	err := client.AwaitCoordinator(ctx, "transactional id", func() (err error) {
		d, err = f.describeID(ctx, f.id.Value())
		return err
	})
	if err != nil {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Failed to describe transaction state of transactional-id `%s`: %w", f.id.Value(), err)
	}
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, d)
	}
	var partitions []string
	for _, p := range d.Partitions {
		partitions = append(partitions, p.String())
	}
	tool.PrintTable(f.io.Out, [][]string{
		{"CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState",
			"TransactionTimeoutMs", "CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions"},
		{fmt.Sprint(d.Coordinator), d.ID, fmt.Sprint(d.ProducerID), fmt.Sprint(d.Epoch), d.State,
			fmt.Sprint(d.TimeoutMs), orNone(d.StartMs), orNone(d.DurationMs), strings.Join(partitions, ",")},
	})
	return nil
}

func orNone(n *int64) string {
	if n == nil {
		return "None"
	}
	return strconv.FormatInt(*n, 10)
}

// errUnknownTransaction is the error for a transactional id that the coordinator does not know.
type errUnknownTransaction struct{ id string }

func (e errUnknownTransaction) Error() string {
	return fmt.Sprintf("DescribeTransactions request for transactionalId `%s` failed because the ID could not be found.", e.id)
}

func (f *options) describeID(ctx context.Context, id string) (describedTransaction, error) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{id}
	for _, shard := range f.client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return describedTransaction{}, shard.Err
		}
		for _, t := range shard.Resp.(*kmsg.DescribeTransactionsResponse).TransactionStates {
			err := kerr.ErrorForCode(t.ErrorCode)
			if errors.Is(err, kerr.TransactionalIDNotFound) {
				return describedTransaction{}, errUnknownTransaction{id}
			}
			if err != nil {
				return describedTransaction{}, errors.New(tool.KafkaMessage(err, nil))
			}
			d := describedTransaction{
				Coordinator: shard.Meta.NodeID, ID: t.TransactionalID, ProducerID: t.ProducerID, Epoch: t.ProducerEpoch,
				State: t.State, TimeoutMs: t.TimeoutMillis, Partitions: []ident.TopicPartition{},
			}
			if t.StartTimestamp >= 0 {
				start, took := t.StartTimestamp, f.now().UnixMilli()-t.StartTimestamp
				d.StartMs, d.DurationMs = &start, &took
			}
			for _, topic := range t.Topics {
				for _, p := range topic.Partitions {
					d.Partitions = append(d.Partitions, ident.TopicPartition{Topic: topic.Topic, Partition: p})
				}
			}
			return d, nil
		}
	}
	return describedTransaction{}, errors.New("the coordinator has left the id out of its answer")
}

// forceTerminate sends InitProducerId for a transactional id, like a new producer. That fences the
// current producer, and aborts its open transaction. The request has the same transaction timeout
// as in Kafka's tool.
func (f *options) forceTerminate(ctx context.Context) error {
	id := f.id.Value()
	for {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID = kmsg.StringPtr(id)
		req.TransactionTimeoutMillis = 30_000
		req.ProducerID, req.ProducerEpoch = -1, -1
		err := client.AwaitCoordinator(ctx, "transactional id", func() error {
			resp, err := req.RequestWith(ctx, f.client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
		switch {
		case errors.Is(err, kerr.ConcurrentTransactions): // The coordinator is still aborting the transaction.
			if clock.Sleep(ctx, 100*time.Millisecond) {
				continue
			}
			err = ctx.Err()
			fallthrough
		case err != nil:
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Failed to force terminate transactionalId `%s`: %s", id, tool.KafkaMessage(err, nil))
		}
		return nil
	}
}
