package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// These constants configure the clients that run during a migration. Each producer is named after
// its topic.
const (
	loadIdempotent    = "load-idempotent"
	loadTransactional = "load-transactional"
	loadGroup         = "load-group"

	loadPartitions = 3
	loadInterval   = 50 * time.Millisecond
	loadAbortEvery = 4
)

// migrationLoad runs three clients throughout a migration, without restarting them:
//   - an idempotent producer
//   - a transactional producer
//   - a group consumer that reads the records of both with read_committed, and commits offsets
//
// Each producer works in numbered rounds, and writes the round's number to every partition. A
// single unavailable partition therefore shows up as a pause of the producer.
type migrationLoad struct {
	t                    *testing.T
	seeds                []string
	ctx                  context.Context
	cancel               context.CancelFunc
	lastRound            chan struct{} // closed to tell the producers to stop
	producing, consuming sync.WaitGroup

	mu      sync.Mutex
	current string                     // the name of the current migration phase
	steps   map[string]int             // rounds done by each producer, and commits by the consumer
	rounds  map[string][]roundOutcome  // by topic
	read    map[loadPartition][]string // the values that the consumer group has received
	longest time.Duration
	during  string
}

type loadPartition struct {
	topic string
	id    int32
}

// roundOutcome is what a producer knows about the result of a round, in which it wrote one record
// to every partition.
type roundOutcome int

const (
	roundCommitted roundOutcome = iota
	roundAborted
	// roundUnknown means that no broker answered the commit. Either all records of the transaction
	// are visible, or none are.
	roundUnknown
)

// startMigrationLoad creates the topics with three replicas, and returns once every client makes
// progress. The seed addresses may include brokers that have not started yet.
func startMigrationLoad(t *testing.T, seeds []string) *migrationLoad {
	t.Helper()
	l := &migrationLoad{t: t, seeds: seeds, lastRound: make(chan struct{}),
		steps: map[string]int{}, rounds: map[string][]roundOutcome{}, read: map[loadPartition][]string{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	plain := l.client()
	for _, topic := range []string{loadIdempotent, loadTransactional} {
		await(t, "topic "+topic, func(ctx context.Context) error {
			_, err := kadm.NewClient(plain).CreateTopic(ctx, loadPartitions, 3, map[string]*string{"min.insync.replicas": new("2")}, topic)
			if errors.Is(err, kerr.TopicAlreadyExists) {
				return nil
			}
			return err
		})
	}
	transactional := l.client(kgo.TransactionalID(loadTransactional), kgo.TransactionTimeout(5*time.Minute))
	member := l.client(kgo.ConsumerGroup(loadGroup), kgo.ConsumeTopics(loadIdempotent, loadTransactional),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond), kgo.HeartbeatInterval(time.Second))
	t.Cleanup(l.stop)
	l.producing.Go(func() {
		l.produce(loadIdempotent, func(n int) (roundOutcome, error) { return roundCommitted, l.write(plain, loadIdempotent, n) })
	})
	l.producing.Go(func() {
		l.produce(loadTransactional, func(n int) (roundOutcome, error) { return l.transact(transactional, n) })
	})
	l.consuming.Go(func() { l.consume(member) })
	l.progress()
	l.mu.Lock()
	defer l.mu.Unlock()
	// Forget the longest pause so far. The first writes were slow only because they waited for the
	// internal topics.
	l.current, l.longest = "start", 0
	return l
}

// client returns a client that retries as persistently as Kafka's Java clients. Its producer stops
// with an error if it detects lost records.
func (l *migrationLoad) client(more ...kgo.Opt) *kgo.Client {
	return kit.Client(l.t, "", append([]kgo.Opt{
		kgo.SeedBrokers(l.seeds...), kgo.WithContext(l.ctx), kgo.RequestRetries(1 << 20),
		kgo.RetryTimeout(5 * time.Minute), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF(),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.StopProducerOnDataLossDetected(),
	}, more...)...)
}

func (l *migrationLoad) stop() {
	l.cancel()
	l.producing.Wait()
	l.consuming.Wait()
}

// phase sets the name of the current migration phase, which is used when pauses and errors are
// reported.
func (l *migrationLoad) phase(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = name
}

func (l *migrationLoad) state() (phase string, steps map[string]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current, maps.Clone(l.steps)
}

// progress waits until every client has made progress. The wait is long enough to include both
// committed and aborted transactions.
func (l *migrationLoad) progress() {
	l.t.Helper()
	phase, before := l.state()
	await(l.t, fmt.Sprintf("progress in phase %q", phase), func(context.Context) error {
		if l.ctx.Err() != nil {
			l.t.FailNow() // a client has already reported the error
		}
		_, now := l.state()
		for _, name := range []string{loadIdempotent, loadTransactional, loadGroup} {
			if now[name] <= before[name]+loadAbortEvery {
				return fmt.Errorf("%s made %d steps", name, now[name]-before[name])
			}
		}
		return nil
	})
}

// fail ends the load because of an error that an application could not continue after.
func (l *migrationLoad) fail(name string, err error) {
	if l.ctx.Err() == nil {
		phase, _ := l.state()
		l.t.Errorf("%s in phase %q: %v", name, phase, err)
		l.cancel()
	}
}

// produce calls the round function at regular intervals until the load ends. It stops only after a
// round whose records were committed.
func (l *migrationLoad) produce(topic string, round func(n int) (roundOutcome, error)) {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	for n, last := 0, time.Now(); ; n++ {
		phase, _ := l.state()
		outcome, err := round(n)
		if err != nil {
			l.fail(topic, fmt.Errorf("round %d: %w", n, err))
			return
		}
		l.mu.Lock()
		l.rounds[topic] = append(l.rounds[topic], outcome)
		if outcome != roundUnknown {
			if phase == "" {
				phase = l.current
			} else if phase != l.current {
				phase += " to " + l.current
			}
			if pause := time.Since(last); pause > l.longest {
				l.longest, l.during = pause, phase+" ("+topic+")"
			}
			l.steps[topic]++
			last = time.Now()
		}
		l.mu.Unlock()
		select {
		case <-l.lastRound:
			if outcome == roundCommitted {
				return
			}
		case <-tick.C:
		}
	}
}

func (l *migrationLoad) write(c *kgo.Client, topic string, n int) error {
	var records []*kgo.Record
	for p := range int32(loadPartitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(strconv.Itoa(n))})
	}
	return c.ProduceSync(l.ctx, records...).FirstErr()
}

func (l *migrationLoad) transact(c *kgo.Client, n int) (roundOutcome, error) {
	if err := l.untilAnswered(c.BeginTransaction); err != nil {
		return 0, err
	}
	if err := l.write(c, loadTransactional, n); err != nil {
		return 0, err
	}
	outcome := roundAborted
	if n%loadAbortEvery != 1 {
		if err := c.EndTransaction(l.ctx, kgo.TryCommit); isFinalAnswer(err) {
			return roundCommitted, err
		}
		// The commit got no answer. franz-go does not retry it, and requires an abort next.
		outcome = roundUnknown
	}
	return outcome, l.untilAnswered(func() error { return c.EndTransaction(l.ctx, kgo.TryAbort) })
}

// isFinalAnswer reports whether a request succeeded, or a broker refused it for good.
func isFinalAnswer(err error) bool {
	refusal, ok := errors.AsType[*kerr.Error](err)
	return err == nil || ok && !refusal.Retriable
}

// untilAnswered retries f until a broker gives a final answer. franz-go itself stops retrying when
// no broker accepts connections.
func (l *migrationLoad) untilAnswered(f func() error) error {
	for {
		if err := f(); isFinalAnswer(err) || l.ctx.Err() != nil {
			return err
		}
		<-time.After(loadInterval)
	}
}

// consume runs the group consumer. It allows a rebalance only after committing the records it has
// read, so no record may arrive twice.
func (l *migrationLoad) consume(c *kgo.Client) {
	for l.ctx.Err() == nil {
		fetches := c.PollFetches(l.ctx)
		fetches.EachError(func(_ string, _ int32, err error) {
			if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || isFinalAnswer(err) {
				l.fail(loadGroup, err)
			}
		})
		if records := fetches.Records(); len(records) > 0 {
			if err := l.untilAnswered(func() error { return c.CommitRecords(l.ctx, records...) }); err != nil {
				l.fail(loadGroup, fmt.Errorf("commit: %w", err))
			}
			l.mu.Lock()
			for _, r := range records {
				p := loadPartition{r.Topic, r.Partition}
				l.read[p] = append(l.read[p], string(r.Value))
			}
			l.steps[loadGroup]++
			l.mu.Unlock()
		}
		c.AllowRebalance()
		<-time.After(loadInterval)
	}
}

// finish stops the clients and checks that:
//   - the logs have each committed record exactly once and in order, and expose no aborted record
//   - the group has received the same records
//   - the group's committed offsets are at the end of the logs
//
// It returns the longest pause of any producer, and the migration phase in which it occurred.
func (l *migrationLoad) finish(t *testing.T) (pause time.Duration, phase string) {
	t.Helper()
	l.progress()
	close(l.lastRound)
	defer time.AfterFunc(3*time.Minute, func() { l.fail("the load", errors.New("does not finish")) }).Stop()
	defer l.stop()
	l.producing.Wait()
	admin := kadm.NewClient(l.client())
	for topic, rounds := range l.rounds {
		var want []string
		for id := range int32(loadPartitions) {
			var read []string
			await(t, fmt.Sprintf("the group has read %s-%d", topic, id), func(context.Context) error {
				l.mu.Lock()
				defer l.mu.Unlock()
				read = l.read[loadPartition{topic, id}]
				if !slices.Contains(read, strconv.Itoa(len(rounds)-1)) {
					return fmt.Errorf("%d records of %d rounds", len(read), len(rounds))
				}
				return nil
			})
			stored, next := l.stored(t, topic, id)
			for n, outcome := range rounds {
				if id == 0 && (outcome == roundCommitted || outcome == roundUnknown && slices.Contains(stored, strconv.Itoa(n))) {
					want = append(want, strconv.Itoa(n))
				}
			}
			sameRounds(t, fmt.Sprintf("the log of %s-%d", topic, id), stored, want)
			sameRounds(t, fmt.Sprintf("the group's records of %s-%d", topic, id), read, want)
			offsets, err := admin.FetchOffsets(kit.Context(t), loadGroup)
			if o, _ := offsets.Lookup(topic, id); err != nil || o.At != next {
				t.Errorf("the group's offset of %s-%d is %d, want %d: %v", topic, id, o.At, next, err)
			}
		}
		t.Logf("%s: %d rounds, %d of them committed", topic, len(rounds), len(want))
	}
	return l.longest, l.during
}

// stored returns the committed values of a partition, and the offset after the last one.
func (l *migrationLoad) stored(t *testing.T, topic string, id int32) (values []string, next int64) {
	t.Helper()
	for _, r := range kit.ReadPartition(t, "", topic, id, -1, kgo.SeedBrokers(l.seeds...),
		kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
		if !r.Attrs.IsControl() {
			values, next = append(values, string(r.Value)), r.Offset+1
		}
	}
	return values, next
}

func sameRounds(t *testing.T, what string, got, want []string) {
	t.Helper()
	i := 0
	for i < len(got) && i < len(want) && got[i] == want[i] {
		i++
	}
	if i < len(got) || i < len(want) {
		t.Errorf("%s: after %d right records come the rounds %v, want %v",
			what, i, got[i:min(i+10, len(got))], want[i:min(i+10, len(want))])
	}
}
