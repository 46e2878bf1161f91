package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/protocol/record"
)

// Traffic generates load with many idempotent producers at a fixed rate, and with consumer groups
// that read all records. Each producer sends 2 KB batches to random partitions of one topic. Half
// of the producers use lz4, and half zstd.
//
// The clients are custom, so that they take little CPU time from the servers. A client library
// would iterate over all its partitions for each fetch. These clients touch only the partitions
// that have records, and neither compress nor decompress while they run.
type Traffic struct {
	Partitions []Partition
	Producers  int
	Groups     int
	Members    int // members per group

	ctx       context.Context // its cause is the first failure of a client
	fail      context.CancelCauseFunc
	running   sync.WaitGroup
	producers []*pacedProducer
	ledger    *ledger
}

// Start connects the clients. The caller calls Close, also after an error.
func (t *Traffic) Start(ctx context.Context) error {
	t.ctx, t.fail = context.WithCancelCause(ctx)
	t.ledger = newLedger(t.Groups)
	var events []Events
	for _, codec := range []record.Codec{record.LZ4, record.Zstd} {
		e, err := NewEvents(codec, 2000)
		if err != nil {
			return err
		}
		events = append(events, e)
	}
	topics := ByTopic(t.Partitions)
	for i := range t.Producers {
		if err := t.startProducer(topics[i%len(topics)], events[i%len(events)]); err != nil {
			return err
		}
	}
	for i := range t.Groups * t.Members {
		if err := t.startConsumer(i%t.Groups, i/t.Groups); err != nil {
			return err
		}
	}
	return nil
}

// Close ends the clients.
func (t *Traffic) Close() {
	t.fail(nil)
	t.running.Wait()
}

// repeat runs a client's step in a goroutine, until any client fails or the traffic is closed.
func (t *Traffic) repeat(step func() error) {
	t.running.Go(func() {
		for t.ctx.Err() == nil {
			if err := step(); err != nil {
				t.fail(err)
			}
		}
	})
}

// During sends perSecond batches a second while work runs. It then waits until each batch is
// acknowledged and has reached every group, so that the slowest batches count, and the next call
// begins without a backlog.
func (t *Traffic) During(perSecond int, work func() error) (Latencies, error) {
	ctx, stop := context.WithCancel(t.ctx)
	var pacing sync.WaitGroup
	pacing.Go(func() { t.pace(ctx, time.Second/time.Duration(perSecond)) })
	err := work()
	stop()
	pacing.Wait()
	if err != nil {
		return Latencies{}, err
	}
	if err := Await(t.ctx, t.ledger.settled); err != nil {
		return Latencies{}, fmt.Errorf("traffic: %w", err)
	}
	return t.ledger.take(), context.Cause(t.ctx)
}

// pace hands batches to the producers round-robin at a fixed rate, however slowly the servers
// respond. Latency is measured from that handover. So it includes any wait for a busy connection,
// but not the inaccuracy of Go's timers.
func (t *Traffic) pace(ctx context.Context, every time.Duration) {
	began := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		t.ledger.released()
		select {
		case t.producers[i%len(t.producers)].released <- time.Now():
		default:
			t.fail(errors.New("a producer has more batches waiting than it can hold"))
		}
		time.Sleep(time.Until(began.Add(time.Duration(i+1) * every)))
	}
}
