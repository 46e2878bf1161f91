package broker

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func sequenced(epoch int16, sequence int32, values ...string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 7, Epoch: epoch, BaseSequence: sequence}})
	for _, v := range values {
		b.Append(1000, nil, []byte(v))
	}
	return b.Build()
}

func TestBatchAfterARefusedOneGetsTheSameError(t *testing.T) {
	part, other := ident.PartitionKey{Topic: "t"}, ident.PartitionKey{Topic: "t", Partition: 1}
	for _, c := range []struct {
		name       string
		refused    record.Batch
		err        error
		written    record.Batch // a batch that is written after the refusal, or nil
		part       ident.PartitionKey
		next       record.Batch
		isRefused  bool
		isStillGap bool
	}{
		{"the next batch", sequenced(0, 5, "a", "b"), log.ErrNoSpace, nil, part, sequenced(0, 7, "c"), true, true},
		{"the same batch", sequenced(0, 5, "a", "b"), log.ErrNoSpace, nil, part, sequenced(0, 5, "a", "b"), false, true},
		{"a retried batch before it", sequenced(0, 5, "a", "b"), log.ErrNoSpace, nil, part, sequenced(0, 4, "x"), false, true},
		{"it was retried and written", sequenced(0, 5, "a", "b"), log.ErrNoSpace,
			sequenced(0, 5, "a", "b"), part, sequenced(0, 7, "c"), false, false},
		{"a batch before it was written",
			sequenced(0, 5, "a", "b"), log.ErrNoSpace, sequenced(0, 4, "x"), part, sequenced(0, 7, "c"), true, true},
		{"another partition", sequenced(0, 5, "a"), log.ErrNoSpace, nil, other, sequenced(0, 6, "c"), false, true},
		{"the next producer epoch", sequenced(0, 5, "a"), log.ErrNoSpace, nil, part, sequenced(1, 6, "c"), false, true},
		{"a batch of the next producer epoch was written",
			sequenced(0, 5, "a"), log.ErrNoSpace, sequenced(1, 0, "a"), part, sequenced(1, 1, "c"), false, false},
		{"sequence numbers start at 0 again",
			sequenced(0, math.MaxInt32, "a"), replica.ErrNotLeader, nil, part, sequenced(0, 0, "c"), true, true},
		{"it was written, and its sequence numbers start at 0 again", sequenced(0, math.MaxInt32, "a", "b"),
			replica.ErrNotLeader, sequenced(0, math.MaxInt32, "a", "b"), part, sequenced(0, 1, "c"), false, false},
		{"an error that is not retriable", sequenced(0, 5, "a"), log.ErrTooLarge, nil, part, sequenced(0, 6, "c"), false, false},
		{"a producer that is not idempotent", batch("a"), log.ErrNoSpace, nil, part, batch("c"), false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var gaps sequenceGaps
			gaps.noteRefused(part, c.refused, c.err)
			if c.written != nil {
				gaps.noteWritten(part, c.written)
			}
			if err := gaps.check(c.part, c.next); (err != nil) != c.isRefused || err != nil && !errors.Is(err, c.err) {
				t.Errorf("the next batch gets %v", err)
			}
			if got := gaps.open.Load() > 0; got != c.isStillGap {
				t.Errorf("a gap is open: %v", got)
			}
		})
	}
}

// If the retry of a refused batch fails with a non-retriable error, the producer will not send it
// again. The broker must then stop refusing the later batches, and leave the sequence check to the
// log.
func TestGapEndsWithoutRetry(t *testing.T) {
	var gaps sequenceGaps
	gaps.noteRefused(ident.PartitionKey{}, sequenced(0, 0, "a"), log.ErrNoSpace)
	gaps.noteRefused(ident.PartitionKey{}, sequenced(0, 0, "a"), log.ErrTooLarge)
	if err := gaps.check(ident.PartitionKey{}, sequenced(0, 1, "b")); err != nil {
		t.Error(err)
	}
}

// After the broker refuses a batch, the producer's later batches get the same error. If the
// producer retries a later batch without retrying the first refused one, it has given up on that
// batch. The broker then stops refusing, and leaves the sequence check to the log.
func TestProducerGivesUpABatch(t *testing.T) {
	var gaps sequenceGaps
	part := ident.PartitionKey{Topic: "t"}
	send := func(sequence int32, want error) {
		t.Helper()
		b := sequenced(0, sequence, "x")
		if err := gaps.check(part, b); err != want {
			t.Fatalf("batch %d gets %v, want %v", sequence, err, want)
		} else if err != nil {
			gaps.noteRefused(part, b, err)
		}
	}
	gaps.noteRefused(part, sequenced(0, 1, "x"), log.ErrNoSpace)
	send(2, log.ErrNoSpace)
	send(3, log.ErrNoSpace)
	// The producer retries all batches, and the first one is refused again.
	gaps.noteRefused(part, sequenced(0, 1, "x"), log.ErrTooManyFiles)
	send(2, log.ErrTooManyFiles)
	send(3, log.ErrTooManyFiles)
	gaps.noteWritten(part, sequenced(0, 1, "x"))
	send(4, log.ErrTooManyFiles) // 2 and 3 are still missing
	send(3, nil)
	if gaps.open.Load() != 0 {
		t.Error("the gap is still open")
	}
}

func TestGapsAreBounded(t *testing.T) {
	var gaps sequenceGaps
	for i := range int32(maxSequenceGaps + 10) {
		gaps.noteRefused(ident.PartitionKey{Partition: i}, sequenced(0, 0, "a"), log.ErrNoSpace)
	}
	if n := len(gaps.byPart); n != maxSequenceGaps {
		t.Errorf("%d gaps", n)
	}
}

// pipeline is an idempotent producer with up to five batches in flight. The leader refuses some of
// them.
type pipeline struct {
	t      *testing.T
	rnd    *rand.Rand
	l      *log.Log
	gaps   sequenceGaps
	refuse int // the percentage of batches that are refused at random

	next  int32   // the first sequence number that was never sent
	wire  []int32 // sequence numbers in flight
	again []int32 // refused sequence numbers, ascending
}

// retriable are the errors after which a producer sends a batch again.
var retriable = []error{
	log.ErrNoSpace, log.ErrTooManyFiles, log.ErrDirOffline, log.ErrClosed, // errors of the disk
	replica.ErrNotEnoughReplicas, replica.ErrNotLeader, replica.ErrStorage, replica.ErrUnknownPartition, replica.ErrUnknownTopicID,
	notVerified(errors.Join(replica.ErrNotVerified, kerr.ConcurrentTransactions), 9), // errors of the transaction coordinator
	notVerified(errors.Join(replica.ErrNotVerified, kerr.CoordinatorLoadInProgress), 9),
	notVerified(errors.Join(replica.ErrNotVerified, errors.New("it cannot be reached")), 9),
}

// serve passes the oldest batch in flight to the leader.
func (p *pipeline) serve() (sequence int32, err error) {
	sequence = p.wire[0]
	p.wire = p.wire[1:]
	b := sequenced(0, sequence, fmt.Sprint(sequence))
	if err = p.gaps.check(ident.PartitionKey{}, b); err == nil {
		if p.rnd.IntN(100) < p.refuse {
			err = retriable[p.rnd.IntN(len(retriable))]
		} else if _, err = p.l.AppendGuarded(b, 0, log.Client, producer.Unverified); err == nil {
			p.gaps.noteWritten(ident.PartitionKey{}, b)
			return sequence, nil
		}
	}
	if !isRetriable(errorCode(err)) {
		p.t.Fatalf("batch %d, with %v in flight and %v to retry, gets an error that is not retriable: %v", sequence, p.wire, p.again, err)
	}
	p.gaps.noteRefused(ident.PartitionKey{}, b, err)
	return sequence, err
}

// drains sends the producer's next batches, with librdkafka's retry strategy: after a refusal, it
// waits until no batch is in flight, and then resends all refused batches.
func (p *pipeline) drains() {
	if len(p.again) == 0 {
		p.wire = append(p.wire, p.next)
		p.next++
	} else if len(p.wire) == 0 {
		p.wire, p.again = p.again, nil
	}
}

// oneByOne retries like the Java client: it sends one refused batch at a time, while others are in
// flight.
func (p *pipeline) oneByOne() {
	switch {
	case len(p.again) == 0:
		p.wire = append(p.wire, p.next)
		p.next++
	case len(p.wire) == 0 || p.again[0] < slices.Min(p.wire):
		p.wire, p.again = append(p.wire, p.again[0]), p.again[1:]
	}
}

// A producer has several batches in flight, and the broker refuses some at random. Every batch must
// be written once and in order, and the producer must never get OUT_OF_ORDER_SEQUENCE_NUMBER.
func TestPipelinedProducersWriteEachBatchOnce(t *testing.T) {
	for name, send := range map[string]func(*pipeline){"librdkafka": (*pipeline).drains, "java": (*pipeline).oneByOne} {
		t.Run(name, func(t *testing.T) {
			for seed := range kit.Seeds(kit.Size(25, 200)) {
				dirs, err := logdirs.Open(logdirs.Options{
					Paths: []string{"/d"}, ClusterID: "c", NodeID: 1, FS: vfstest.NewMem(nil), Stepped: true,
				})
				if err != nil {
					t.Fatal(err)
				}
				l, err := dirs.Create("t", [16]byte{1}, 0, [16]byte{}, log.DefaultConfig())
				if err != nil {
					t.Fatal(err)
				}
				p := &pipeline{t: t, rnd: rand.New(rand.NewPCG(seed, 0)), l: l, refuse: 30}
				for p.next < 60 || len(p.wire)+len(p.again) > 0 {
					if len(p.wire) < 5 && (p.next < 60 || len(p.again) > 0) && p.rnd.IntN(2) == 0 {
						send(p)
					} else if len(p.wire) > 0 {
						if sequence, err := p.serve(); err != nil {
							at, _ := slices.BinarySearch(p.again, sequence)
							p.again = slices.Insert(p.again, at, sequence)
						}
					}
				}
				if l.EndOffset() != int64(p.next) {
					t.Fatalf("seed %d: %d batches were sent, %d records were written", seed, p.next, l.EndOffset())
				}
				if err := dirs.Close(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// An idempotent producer has two batches in flight. The first is refused, because the broker does
// not know the partition yet. The second must be refused too, even though the partition exists by
// then. Otherwise the retry of the first would be out of sequence.
func TestProducerStartsBeforeThePartitionExists(t *testing.T) {
	tb := startBroker(t, nil)
	c := tb.dial()
	if got := c.produce(9, "t", 0, -1, sequenced(0, 0, "a")); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("%+v", got)
	}
	tb.createTopic("t", 1)
	if got := c.produce(9, "t", 0, -1, sequenced(0, 1, "b")); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("the second batch was written before the first: %+v", got)
	}
	for i, v := range []string{"a", "b"} {
		if got := c.produce(9, "t", 0, -1, sequenced(0, int32(i), v)); got.ErrorCode != 0 || got.BaseOffset != int64(i) {
			t.Fatalf("%s: %+v", v, got)
		}
	}
}

// The coordinator cannot confirm the first batch of a transaction yet, so the batch is refused. It
// confirms the second batch, which must still wait until the first one is written.
func TestTransactionalBatchWaitsForARefusedOne(t *testing.T) {
	tb, questions := startTransactional(t)
	c := tb.dial()
	for i, step := range []struct {
		sequence int32
		verifies bool // whether the broker asks the coordinator to verify the batch
		answer   error
		want     int16
	}{
		{0, true, kerr.ConcurrentTransactions, kerr.NotEnoughReplicas.Code},
		{1, true, nil, kerr.NotEnoughReplicas.Code},
		{0, true, nil, 0},
		{1, false, nil, 0},
	} {
		req := txnProduce(9, 7, 0, step.sequence, "x")
		c.Send(req)
		if step.verifies {
			(<-questions).answer([]error{step.answer})
		}
		if got := c.Receive(req, c.Corr).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; got != step.want {
			t.Fatalf("step %d, batch %d: %v, want %v", i, step.sequence, kerr.ErrorForCode(got), kerr.ErrorForCode(step.want))
		}
	}
}
