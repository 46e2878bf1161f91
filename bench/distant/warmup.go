package distant

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/bench/load"
)

// warmUp creates the internal topics, and sends the requests that the cases measure. A JVM gets
// them without a delay between the brokers, because it compiles only code that runs often.
func warmUp(r *run) error {
	if err := load.Await(r.ctx, func() error { return load.Ask(r.ctx, r.addr(1), load.Brokers(brokers)) }); err != nil {
		return err
	}
	length := r.Time / 3
	if r.Settles() {
		length = time.Second
		if err := r.setRoundTrip(r.ctx, 0); err != nil {
			return err
		}
	}
	t, err := r.create(brokers, spread(3), limited...)
	if err != nil {
		return err
	}
	committers, errCommitters := newClients(10, func(i int) (client, error) { return r.committer(t, i) })
	transactors, errTransactors := newClients(10, func(i int) (client, error) { return r.transactor(t, i, &requestCounts{}) })
	if err := errors.Join(errCommitters, errTransactors); err != nil {
		return err
	}
	return r.Settle(func() error {
		for _, batch := range [][]byte{oneRecord(), load.Batch(16, 1000, time.Now().UnixMilli())} {
			p := load.Produce{Addrs: t.leaders(), Topic: t.name, Acks: -1, Batch: batch, Conns: 4, InFlight: 2, Time: length}
			if _, err := p.Run(r.ctx); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(r.ctx, length)
		defer cancel()
		_, err := repeat(ctx, slices.Concat(committers, transactors), 0)
		return err
	})
}

// limited has the settings of a topic that keeps little data, however long a load runs.
var limited = []string{"retention.bytes", "100000000", "segment.bytes", "67108864"}
