package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// These constants configure the transactional workload.
const (
	inputTopic    = "input"
	outputTopic   = "output"
	accountsTopic = "accounts"
	copyGroup     = "copiers"

	copiersCount  = 3
	tellersCount  = 2
	copiedAtOnce  = 40
	transactTime  = 10 * time.Second // the transaction timeout
	outcomeWithin = time.Minute
)

// betweenTransfers is a client's pause between two money-transfer transactions. The soak test does
// not pause.
var betweenTransfers = kit.Size(25*time.Millisecond, 0)

// transactions is a workload with two kinds of transactional clients:
//
//   - Copiers consume an input topic, which an idempotent producer writes. They copy each record to
//     the same partition of an output topic, and commit the group's offsets in the same
//     transaction. The key of each copy identifies its transaction.
//   - Tellers transfer money. Each transaction debits one account and credits another, in different
//     partitions.
//
// Both kinds sometimes abort on purpose. They also sometimes simulate a crash, which leaves a
// transaction open for the next client with the same transactional id. The outcome of each
// transaction is recorded as committed, aborted or unknown. A read_committed consumer checks the
// topics throughout.
type transactions struct {
	t      testing.TB
	c      *cluster
	ctx    context.Context // stops the transactional clients and the checking consumer
	cancel context.CancelFunc
	work   sync.WaitGroup

	writer     *kgo.Client
	written    [partitions]atomic.Int64 // the acknowledged records in each input partition
	stopWriter context.CancelFunc
	writing    sync.WaitGroup

	// These count the records that are known to be committed: the first in the output topic, and
	// the second in the accounts topic.
	copied, moved atomic.Int64
	sessions      atomic.Int64
	pending       atomic.Int64 // the number of offset commits in abandoned transactions

	mu       sync.Mutex
	outcomes map[string]outcome
	view     view // what the read_committed consumer has received
}

// errDied simulates a client crash, which leaves the client's transaction open.
var errDied = errors.New("died")

func dies(attempt int) bool { return attempt%37 == 0 }

type outcome int

const (
	unknown outcome = iota
	committed
	aborted
)

func startTransactions(t testing.TB, c *cluster) *transactions {
	t.Helper()
	x := &transactions{t: t, c: c, outcomes: map[string]outcome{}, view: newView()}
	kit.Until(t, "the topics are created", func() bool {
		made, err := c.admin.CreateTopics(kit.Context(t), partitions, 3, nil, inputTopic, outputTopic, accountsTopic)
		if err == nil {
			err = made.Error()
		}
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	x.ctx, x.cancel = context.WithCancel(context.Background())
	var ctx context.Context
	ctx, x.stopWriter = context.WithCancel(x.ctx)
	x.writer = kit.Client(t, "",
		x.options(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(inFlight), kgo.ProducerLinger(0))...)
	x.writing.Go(func() { x.write(ctx) })
	for id := range copiersCount {
		x.work.Go(func() { x.copier(fmt.Sprint("copier", id)) })
	}
	for id := range tellersCount {
		x.work.Go(func() { x.teller(fmt.Sprint("teller", id), kit.Seed()+uint64(id)) })
	}
	x.work.Go(x.watch)
	return x
}

func (x *transactions) options(more ...kgo.Opt) []kgo.Opt {
	return append(x.c.options(kgo.RetryTimeout(10*time.Minute), kgo.RequestTimeoutOverhead(3*time.Second),
		kgo.ConnIdleTimeout(time.Minute), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF(), kgo.TransactionTimeout(transactTime)), more...)
}

// write writes 0, 1, 2, ... to every partition of the input.
func (x *transactions) write(ctx context.Context) {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for n := 0; ; n++ {
		r := &kgo.Record{Topic: inputTopic, Partition: int32(n % partitions), Value: fmt.Append(nil, n/partitions)}
		x.writer.Produce(x.ctx, r, func(r *kgo.Record, err error) {
			if err == nil {
				x.written[r.Partition].Add(1)
			} else if x.ctx.Err() == nil {
				x.t.Errorf("the input's record %s of partition %d: %v", r.Value, r.Partition, err)
			}
		})
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// copier copies records from the input topic to the output topic in transactions. After an error,
// it replaces its client. The new client has the same transactional id, which ends any transaction
// that the old one left open.
func (x *transactions) copier(id string) {
	atOnce := copiedAtOnce
	if x.c.distant {
		atOnce *= 10 // each transaction takes several round trips, and the copiers must keep up
	}
	for attempt := 0; x.ctx.Err() == nil; {
		x.sessions.Add(1)
		s, err := kgo.NewGroupTransactSession(x.options(kgo.TransactionalID(id),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
			kgo.ConsumerGroup(copyGroup), kgo.ConsumeTopics(inputTopic),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second), kgo.FetchMaxWait(500*time.Millisecond))...)
		if err != nil {
			x.t.Errorf("%s: %v", id, err)
			return
		}
		for err == nil && x.ctx.Err() == nil {
			fetches := s.PollRecords(x.ctx, atOnce)
			if fetches.NumRecords() == 0 {
				continue
			}
			attempt++
			err = x.copy(s, fetches.Records(), fmt.Sprintf("%s/%d", id, attempt), attempt)
		}
		s.Close()
	}
}

// copy writes the records to the output topic in one transaction. After an error, the caller must
// discard the session.
func (x *transactions) copy(s *kgo.GroupTransactSession, records []*kgo.Record, name string, attempt int) error {
	if err := s.Begin(); err != nil {
		return err
	}
	x.outcome(name, unknown)
	var failed atomic.Bool
	for _, r := range records {
		s.Produce(x.ctx, &kgo.Record{Topic: outputTopic, Partition: r.Partition, Key: []byte(name), Value: r.Value},
			func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Store(true)
				}
			})
	}
	ctx, cancel := context.WithTimeout(x.ctx, outcomeWithin)
	defer cancel()
	if err := s.Client().Flush(ctx); err != nil {
		return err
	}
	if dies(attempt) {
		x.commitPending(ctx, s.Client(), strings.Split(name, "/")[0], records)
		return errDied
	}
	ok, err := s.End(ctx, kgo.TransactionEndTry(attempt%10 != 0 && !failed.Load()))
	switch {
	case err != nil:
		return err
	case ok:
		x.outcome(name, committed)
		x.copied.Add(int64(len(records)))
	default:
		x.outcome(name, aborted)
	}
	return nil
}

// commitPending sends TxnOffsetCommit in a transaction that the client then abandons. A consumer
// that fetches the group's offsets must not see these offsets.
func (x *transactions) commitPending(ctx context.Context, cl *kgo.Client, id string, records []*kgo.Record) {
	producer, epoch, err := cl.ProducerID(ctx)
	if err != nil {
		return
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch = id, copyGroup, producer, epoch
	req.MemberID, req.Generation = cl.GroupMetadata()
	next := map[int32]int64{}
	for _, r := range records {
		next[r.Partition] = r.Offset + 1
	}
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topics, err := kadm.NewClient(cl).ListTopics(ctx, inputTopic)
	if err != nil {
		return
	}
	topic.Topic, topic.TopicID = inputTopic, topics[inputTopic].ID
	for partition, offset := range next {
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset = partition, offset
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.ErrorCode == 0 {
			x.pending.Add(1)
		}
	}
}

// teller runs money transfers until the workload stops. Each transfer is a transaction with two
// records: a debit in one partition, and a credit in another.
func (x *transactions) teller(id string, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	for attempt := 0; x.ctx.Err() == nil; {
		x.sessions.Add(1)
		p, err := kgo.NewClient(x.options(kgo.TransactionalID(id),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
		if err != nil {
			x.t.Errorf("%s: %v", id, err)
			return
		}
		// ProduceSync ignores its context once a record is sent. Only Close ends it then.
		takeBack := context.AfterFunc(x.ctx, p.Close)
		for err == nil && x.ctx.Err() == nil {
			attempt++
			err = x.transfer(p, random, fmt.Sprintf("%s/%d", id, attempt), attempt)
			<-time.After(betweenTransfers)
		}
		if takeBack() {
			p.Close()
		}
	}
}

func (x *transactions) transfer(p *kgo.Client, random *rand.Rand, name string, attempt int) error {
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	x.outcome(name, unknown)
	from := random.Int32N(partitions)
	to := (from + 1 + random.Int32N(partitions-1)) % partitions
	amount := 1 + random.IntN(1000)
	ctx, cancel := context.WithTimeout(x.ctx, outcomeWithin)
	defer cancel()
	err := p.ProduceSync(ctx, &kgo.Record{Topic: accountsTopic, Partition: from, Key: []byte(name), Value: fmt.Append(nil, -amount)},
		&kgo.Record{Topic: accountsTopic, Partition: to, Key: []byte(name), Value: fmt.Append(nil, amount)}).FirstErr()
	if dies(attempt) {
		return errDied
	}
	commit := err == nil && attempt%5 != 0
	if err := p.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
		return err
	}
	if !commit {
		x.outcome(name, aborted)
		return nil
	}
	x.outcome(name, committed)
	x.moved.Add(2)
	return nil
}

func (x *transactions) outcome(name string, o outcome) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.outcomes[name] = o
}

// watch consumes the output and accounts topics with read_committed, and adds each record to
// x.view.
func (x *transactions) watch() {
	reader, err := kgo.NewClient(x.options(kgo.ConsumeTopics(outputTopic, accountsTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		x.t.Error(err)
		return
	}
	defer reader.Close()
	for x.ctx.Err() == nil {
		fetches := reader.PollFetches(x.ctx)
		x.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) {
			if err := x.view.add(r); err != nil {
				x.t.Errorf("the reader that watches: %v", err)
			}
		})
		x.mu.Unlock()
	}
}

func (x *transactions) done() int64 { return x.copied.Load() + x.moved.Load() }

// progress waits until n more records are committed to the output topic, and n/10 more to the
// accounts topic. It returns how long that took.
func (x *transactions) progress(n int64) time.Duration {
	x.t.Helper()
	began, copied, moved := time.Now(), x.copied.Load()+n, x.moved.Load()+n/10
	kit.Until(x.t, "more transactions are committed", func() bool { return x.copied.Load() >= copied && x.moved.Load() >= moved })
	return time.Since(began)
}

func (x *transactions) groupMoves() { groupMoves(x.t, x.c, copyGroup) }

func (x *transactions) stop() {
	x.stopWriter()
	x.cancel()
	x.writing.Wait()
	x.work.Wait()
}

// check waits until the read_committed consumer has received all transactions committed so far.
// Then it compares the received records with the known outcome of each transaction.
func (x *transactions) check() {
	t := x.t
	t.Helper()
	x.mu.Lock()
	var names []string
	for name, o := range x.outcomes {
		if o == committed {
			names = append(names, name)
		}
	}
	x.mu.Unlock()
	kit.Until(t, "the reader has seen what is committed", func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.view.missing(names) == ""
	})
	x.mu.Lock()
	defer x.mu.Unlock()
	x.view.holdAgainst(t, x.outcomes)
	if t.Failed() {
		t.FailNow()
	}
}

// finish ends the workload and checks the whole history.
func (x *transactions) finish() {
	t := x.t
	t.Helper()
	x.stopWriter()
	x.writing.Wait()
	ctx, cancel := context.WithTimeout(x.ctx, kit.Patience)
	defer cancel()
	if err := x.writer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, x.lag)
	x.check()
	x.stop()
	x.endAll()
	kit.Eventually(t, x.open)

	end := newView()
	visible, data := 0, 0
	for _, topic := range []string{outputTopic, accountsTopic} {
		for p := range int32(partitions) {
			for _, r := range kit.ReadPartition(t, "", topic, p, -1,
				x.c.options(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...) {
				if r.Attrs.IsControl() {
					continue
				}
				visible++
				if err := end.add(r); err != nil {
					t.Errorf("at the end: %v", err)
				}
			}
			for _, r := range kit.ReadPartition(t, "", topic, p, -1, x.c.options(kgo.KeepControlRecords())...) {
				if !r.Attrs.IsControl() {
					data++
				}
			}
		}
	}
	end.holdAgainst(t, x.outcomes)
	end.holdWhole(t, x.outcomes)
	for p := range int32(partitions) {
		if got, want := end.next[p], x.written[p].Load(); got != want {
			t.Errorf("partition %d of the input has %d records, and %d are copied", p, want, got)
		}
	}
	counts := map[outcome]int{}
	for _, o := range x.outcomes {
		counts[o]++
	}
	if data == visible || counts[aborted] == 0 {
		t.Errorf("%d records, all of them visible, and %d transactions aborted: the test shows nothing", data, counts[aborted])
	}
	t.Logf(
		"%d records copied, %d transactions committed, %d aborted, %d of unknown outcome, in %d sessions, %d offsets left pending; %d of %d records in the log are visible",
		x.copied.Load(), counts[committed], counts[aborted], counts[unknown], x.sessions.Load(), x.pending.Load(), visible, data)
}

// endAll ends the transactions that the stopped clients left open, without waiting for their
// timeout. It does so by initializing a new producer for each transactional id.
func (x *transactions) endAll() {
	end := func(id string) {
		cl := kit.Client(x.t, "", x.options(kgo.TransactionalID(id))...)
		if _, _, err := cl.ProducerID(kit.Context(x.t)); err != nil {
			x.t.Errorf("the end of what %s left open: %v", id, err)
		}
	}
	for id := range copiersCount {
		end(fmt.Sprint("copier", id))
	}
	for id := range tellersCount {
		end(fmt.Sprint("teller", id))
	}
}

// lag returns an error if the group's committed offset is not at the end of each input partition.
func (x *transactions) lag() error {
	offsets, err := x.c.admin.FetchOffsets(kit.Context(x.t), copyGroup)
	if err != nil {
		return err
	}
	for p := range int32(partitions) {
		if o, _ := offsets.Lookup(inputTopic, p); o.At != x.written[p].Load() {
			return fmt.Errorf("partition %d is copied up to %d of %d", p, o.At, x.written[p].Load())
		}
	}
	return nil
}

// open returns an error if any transaction is still open. It asks the coordinators with
// ListTransactions, and also looks for a last stable offset below the high watermark.
func (x *transactions) open() error {
	ctx := kit.Context(x.t)
	listed, err := x.c.admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	if err != nil {
		return err
	}
	if ids := listed.TransactionalIDs(); len(ids) > 0 {
		return fmt.Errorf("open: %v", ids)
	}
	topics := []string{inputTopic, outputTopic, accountsTopic, "__consumer_offsets"}
	stable, err := x.c.admin.ListCommittedOffsets(ctx, topics...)
	if err == nil {
		err = stable.Error()
	}
	if err != nil {
		return err
	}
	ends, err := x.c.admin.ListEndOffsets(ctx, topics...)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return err
	}
	ends.Each(func(e kadm.ListedOffset) {
		if s, _ := stable.Lookup(e.Topic, e.Partition); s.Offset != e.Offset {
			err = errors.Join(err, fmt.Errorf("%s-%d: the last stable offset is %d, the high watermark %d",
				e.Topic, e.Partition, s.Offset, e.Offset))
		}
	})
	return err
}
