package distant

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// The figures of times in round trips.
const (
	trips    = "round trips"
	tripsP99 = "p99 round trips"
	tripMs   = "round trip ms"
)

// times holds how long operations took.
type times []time.Duration

func (t times) percentile(q int) time.Duration {
	return slices.Sorted(slices.Values(t))[(len(t)-1)*q/100]
}

// inRoundTrips returns the figures of some times.
func (r *run) inRoundTrips(took times) harness.Figures {
	return harness.Figures{
		trips: float64(took.percentile(50)) / float64(r.roundTrip), tripsP99: float64(took.percentile(99)) / float64(r.roundTrip),
		harness.P50: harness.Ms(took.percentile(50)), tripMs: harness.Ms(r.roundTrip),
	}
}

// inParallel calls work with the numbers below n, and returns the first error in that order.
func inParallel(n int, work func(i int) error) error {
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = work(i) })
	}
	wg.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}

// client does one operation, and waits for its end.
type client func() error

// newClients creates n clients side by side.
func newClients(n int, create func(i int) (client, error)) ([]client, error) {
	all := make([]client, n)
	return all, inParallel(n, func(i int) (err error) {
		all[i], err = create(i)
		return err
	})
}

// around returns a random time with the given mean. Clients that pause for such times do not fall
// into step with each other or with the followers' fetches.
func around(mean time.Duration) time.Duration { return mean/2 + rand.N(mean+1) }

// repeat lets each client repeat its operation until ctx ends, and at least once. A client pauses
// before each operation.
func repeat(ctx context.Context, clients []client, pause time.Duration) (times, error) {
	each := make([]times, len(clients))
	err := inParallel(len(clients), func(i int) error {
		for len(each[i]) == 0 || ctx.Err() == nil {
			time.Sleep(around(pause))
			began := time.Now()
			if err := clients[i](); err != nil {
				return err
			}
			each[i] = append(each[i], time.Since(began))
		}
		return nil
	})
	return slices.Concat(each...), err
}

// oneRound repeats the operations of some clients for the time of a round.
func (r *run) oneRound(clients []client, pause time.Duration) (harness.Figures, error) {
	ctx, cancel := context.WithTimeout(r.ctx, r.Time)
	defer cancel()
	defer r.Measured()() // for the profile
	took, err := repeat(ctx, clients, pause)
	if err != nil {
		return nil, err
	}
	return r.inRoundTrips(took), nil
}

// writer returns a client that writes one record with acks=all to a random partition of a topic.
// One broker must lead all partitions.
func (r *run) writer(t topic) (client, error) {
	c, err := r.open(t.partitions[0].Leader)
	batch := oneRecord()
	return func() error { return c.Ask(load.Write(batch, t.partitions[rand.IntN(len(t.partitions))])) }, err
}

// beside calls work while a producer writes to a topic, and returns the times of these writes. The
// time of a write includes its retries.
func (r *run) beside(t topic, work func() error) (times, error) {
	write, err := r.writer(t)
	if err != nil {
		return nil, err
	}
	persistent := func() error {
		for {
			if err := write(); !kerr.IsRetriable(err) {
				return err
			}
			time.Sleep(retryBackoff)
		}
	}
	ctx, cancel := context.WithCancel(r.ctx)
	var took times
	var errWrites error
	var writing sync.WaitGroup
	writing.Go(func() { took, errWrites = repeat(ctx, []client{persistent}, 10*time.Millisecond) })
	err = work()
	cancel()
	writing.Wait()
	return took, errors.Join(err, errWrites)
}

// retryBackoff is the Java client's pause after an error.
const retryBackoff = 100 * time.Millisecond

// The kinds of coordinators.
const (
	ofGroup       = 0
	ofTransaction = 1
)

// coordinator returns a connection to the coordinator of a group or a transactional id.
func (r *run) coordinator(kind int8, key string) (*load.Conn, error) {
	var broker int32
	req := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: kind, CoordinatorKey: key}
	find := load.NewQuery(req, func(resp *kmsg.FindCoordinatorResponse) error {
		broker = resp.NodeID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err := load.Await(r.ctx, func() error { return load.Ask(r.ctx, r.addr(1), find) }); err != nil {
		return nil, err
	}
	return r.open(r.addr(broker))
}
