package distant

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// compact measures how long the cleaner needs for many small partitions. Each has four segments of
// one batch with the same keys, so one closed segment and the active one remain.
func compact(r *run, _ variation) error {
	const written, remaining = 4, 2
	batch := load.Keyed(600, 1000, time.Now().UnixMilli())
	c, err := r.open(r.addr(1))
	if err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		t, err := r.createEmpty(r.Size(50, 5), on(1), "segment.bytes", "1048576")
		if err != nil {
			return nil, err
		}
		if err := errors.Join(r.fill(t, batch, written), r.slowSyncs()); err != nil {
			return nil, err
		}
		f, err := r.timed(1, func() error {
			if err := c.Ask(setConfig(t, "cleanup.policy", "compact")); err != nil {
				return err
			}
			return r.poll(func() (bool, error) {
				size, err := sizeOn(c, t)
				return size <= int64(len(t.partitions)*(remaining*len(batch)+1000)), err
			})
		})
		r.network.SetSyncTime(0)
		return f, errors.Join(err, r.dropAll())
	})
}

func setConfig(t topic, key, value string) load.Query {
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	return load.NewQuery(req, func(resp *kmsg.IncrementalAlterConfigsResponse) error {
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
}

// medianOfThree measures rounds of three operations, with slow syncs.
func (r *run) medianOfThree(operation func() error) error {
	if err := r.slowSyncs(); err != nil {
		return err
	}
	return r.WarmRounds(func() (harness.Figures, error) {
		var took times
		for range 3 {
			began := time.Now()
			if err := operation(); err != nil {
				return nil, err
			}
			took = append(took, time.Since(began))
		}
		return harness.Figures{harness.Millis: harness.Ms(took.percentile(50))}, nil
	})
}

// newTopics measures the time from CreateTopics until each of six partitions has committed a
// record.
func newTopics(r *run, _ variation) error {
	return r.medianOfThree(func() error {
		_, err := r.create(6, on(1, 2, 3))
		return err
	})
}

// joinGroup measures the time until one more member of a classic group has partitions.
func joinGroup(r *run, v variation) error {
	t, err := r.createFor(v, 1)
	if err != nil {
		return err
	}
	join := func() error {
		ctx, assigned := context.WithCancel(r.ctx)
		defer assigned()
		_, err := r.client(v, kgo.ConsumerGroup(t.name), kgo.ConsumeTopics(t.name), kgo.HeartbeatInterval(100*time.Millisecond),
			kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
				if len(got[t.name]) > 0 {
					assigned()
				}
			}))
		if err != nil {
			return err
		}
		<-ctx.Done()
		return context.Cause(r.ctx)
	}
	if err := inParallel(5, func(int) error { return join() }); err != nil {
		return err
	}
	return r.medianOfThree(join)
}
