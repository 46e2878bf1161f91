package backup

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/internal/backup/create"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

func TestOpenAndAbortedTransactionsStayHidden(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	source.Run("topics --create --topic orders")
	producer := source.Client(kgo.TransactionalID("app"))
	write := func(word string) {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, kit.NewRecord("orders", word))
	}
	write("committed")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	write("aborted")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryAbort))
	write("open")
	source.Produce("orders", "plain")
	first := source.backUp(s)
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	source.backUp(s)

	target.restore(s, "--at "+first.At)
	target.wantRecords("orders", "0:committed 5:plain")
	target.restore(s, "--topics orders --as later")
	target.wantRecords("later", "0:committed 4:open 5:plain")
}

// outputs are the topics to which each transaction writes. The backup reads their ends one after
// the other.
var outputs = []string{"connect-offsets", "out"}

// transact writes the next number to all outputs, in one transaction.
func transact(ctx context.Context, producer *kgo.Client, name string, n int) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, topic := range outputs {
		records = append(records, kit.NewRecord(topic, fmt.Sprintf("%s=%d", name, n)))
	}
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return producer.EndTransaction(ctx, kgo.TryCommit)
}

// counts returns the number of records with each key, in each output.
func (c *cluster) counts() (counts []map[string]int) {
	for _, topic := range outputs {
		byKey := map[string]int{}
		for _, r := range c.records(topic) {
			byKey[r.Key]++
		}
		counts = append(counts, byKey)
	}
	return counts
}

// beforeKIP890 makes a producer keep its epoch from one transaction to the next.
var beforeKIP890 = kgo.MaxVersions(kversion.V3_7_0())

func TestBusyTransactionsAreWholeAndMatchTheirPositions(t *testing.T) {
	t.Parallel()
	source, target, s := startThree(t), start(t), newStore(t)
	for _, topic := range append(outputs, "in") {
		source.Run("topics --create --topic " + topic)
	}
	input := make([]*kgo.Record, 50_000)
	for i := range input {
		input[i] = kit.NewRecord("in", strconv.Itoa(i))
	}
	kit.Produce(t, source.Client(), input...)

	ctx, stop := context.WithCancel(kit.Context(t))
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	committed := map[string]*atomic.Int64{"new": {}, "old": {}}
	for name, options := range map[string][]kgo.Opt{"new": nil, "old": {beforeKIP890}} {
		session := kit.MustGet(kgo.NewGroupTransactSession(append(options, kgo.SeedBrokers(source.Addr), kgo.TransactionalID(name),
			kgo.ConsumerGroup(name), kgo.ConsumeTopics("in"), kgo.ProducerLinger(0))...))
		running.Go(func() {
			defer session.Close()
			for session.PollRecords(ctx, 1).NumRecords() == 1 && session.Begin() == nil {
				session.ProduceSync(ctx, kit.NewRecord(outputs[0], name), kit.NewRecord(outputs[1], name))
				if isCommitted, _ := session.End(ctx, kgo.TryCommit); isCommitted {
					committed[name].Add(1)
				}
			}
		})
	}
	kit.Until(t, "both applications commit", func() bool { return committed["new"].Load() > 3 && committed["old"].Load() > 3 })
	atLeast := map[string]int64{"new": committed["new"].Load(), "old": committed["old"].Load()}
	// On a busy machine a hold may run out, and the backup then says so.
	kit.Eventually(t, func() error {
		if g := source.backUp(s); g.CutProducers > 0 || len(g.Missing) > 0 {
			return fmt.Errorf("the backup lacks %q, want nothing", g.Missing)
		}
		return nil
	})
	stop()

	target.restore(s, "")
	counts := target.counts()
	for name, least := range atLeast {
		first, second, position := int64(counts[0][name]), int64(counts[1][name]), target.position(name, "in")
		if first != second || position != first || first < least {
			t.Errorf("application %s has the outputs %d and %d at position %d, want all equal, and at least %d", name, first, second,
				position, least)
		}
	}
}

// withoutHold returns options whose brokers hold no transaction back, as those of Apache Kafka do
// not. happen is called before each question for the end of the last output.
func withoutHold(o create.Options, happen func()) create.Options {
	o.Client = before(o.Client, func(req kmsg.Request) {
		switch req := req.(type) {
		case *kmsg.DescribeClusterRequest:
			req.UnknownTags = kmsg.Tags{}
		case *kmsg.ListOffsetsRequest:
			if len(req.Topics) == 1 && req.Topics[0].Topic == outputs[1] && req.Topics[0].Partitions[0].Timestamp == request.Latest {
				happen()
			}
		}
	})
	return o
}

func TestWithoutAHoldATransactionIsLeftOutOrCounted(t *testing.T) {
	t.Parallel()
	source, target, s := start(t), start(t), newStore(t)
	for _, topic := range outputs {
		source.Run("topics --create --topic " + topic)
	}
	producers := map[string]*kgo.Client{
		"new": source.Client(kgo.TransactionalID("new"), kgo.ProducerLinger(0)),
		"old": source.Client(kgo.TransactionalID("old"), kgo.ProducerLinger(0), beforeKIP890),
	}
	n := 0
	commitBoth := func() {
		// The second transaction shows that the first has all its markers.
		for range 2 {
			n++
			for name, producer := range producers {
				kit.Must(t, transact(kit.Context(t), producer, name, n))
			}
		}
	}
	commitBoth()
	g := kit.MustGet(create.Run(kit.Context(t), withoutHold(source.options(s.archive()), commitBoth)))
	target.restore(s, "", "The last transactions of 1 producer may be cut", "may process a few records again")
	counts := target.counts()
	if first, second := counts[0]["new"], counts[1]["new"]; first != second || first < 2 {
		t.Errorf("the producer with rising epochs has %d and %d records, want the same number", first, second)
	}
	if g.CutProducers != 1 || counts[0]["old"] == counts[1]["old"] {
		t.Errorf("%d producers are counted as cut, with the outputs %v; want the old one", g.CutProducers, counts)
	}
}

func TestRecordsThatGoWhileABackupWaitsForAHoldAreNotMissed(t *testing.T) {
	t.Parallel()
	c, s := start(t), newStore(t)
	for _, topic := range append(outputs, "purged") {
		c.Run("topics --create --topic " + topic)
	}
	c.Produce("purged", "a b")
	producer := c.Client(kgo.TransactionalID("busy"), kgo.ProducerLinger(0))
	o := c.options(s.archive())
	brokers := o.Client
	hasCommitted, hasRefused := false, false
	o.Client = func(broker int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			switch req := req.(type) {
			case *kmsg.ListOffsetsRequest:
				if !hasCommitted && req.Topics[0].Partitions[0].Timestamp == request.Latest {
					hasCommitted = true
					kit.Must(t, transact(ctx, producer, "busy", 1))
				}
			case *kmsg.DescribeClusterRequest:
				if q, _ := backupwire.QuestionIn(req); q.Kind == backupwire.AskHold && !hasRefused {
					hasRefused = true
					c.DeleteBelow("purged", 1)
					resp := kmsg.NewPtrDescribeClusterResponse()
					backupwire.Answer{WaitMs: 1}.Put(&resp.UnknownTags)
					return resp, nil
				}
			}
			return brokers(broker).Request(ctx, req)
		})
	}
	if g := kit.MustGet(create.Run(kit.Context(t), o)); !hasRefused || len(g.Missing) > 0 {
		t.Errorf("the backup lacks %q, want nothing; it has waited for a hold: %v", g.Missing, hasRefused)
	}
}
