package broker

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/logging"
)

// stateTimeout is how long a request waits for share coordinators.
const stateTimeout = 10 * time.Second

// inParallel calls f for 0 to n-1, some at a time, with a context that ends after stateTimeout.
func (b *Broker) inParallel(n int, f func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(b.server.Context(), stateTimeout)
	defer cancel()
	const width = 32
	var wg sync.WaitGroup
	for first := range min(n, width) {
		wg.Go(func() {
			for i := first; i < n; i += width {
				f(ctx, i)
			}
		})
	}
	wg.Wait()
}

// changeShareState initializes and deletes state at the share coordinators, and tells the group what has succeeded. It blocks, and
// returns the first failure.
func (b *Broker) changeShareState(w group.Work) (failed sharestate.Result) {
	if w.IsEmpty() {
		return failed
	}
	do := func(op sharestate.Op, all []group.SharePartition) (done []group.SharePartition) {
		results := make([]sharestate.Result, len(all))
		b.inParallel(len(all), func(ctx context.Context, i int) {
			key := sharestate.Key{Group: w.Group, TopicID: all[i].TopicID, Partition: all[i].Partition}
			results[i] = b.shares.State(ctx, sharestate.Event{Op: op, Key: key, State: sharestate.State{StateEpoch: w.StateEpoch, StartOffset: all[i].StartOffset}})
		})
		for i, r := range results {
			if r.Err == nil {
				done = append(done, all[i])
			} else if failed.Err == nil {
				failed, w.Error, w.Fenced = r, r.Err.Message+": "+r.Text, r.Err == kerr.FencedStateEpoch
			}
		}
		return done
	}
	w.Delete, w.Initialize = do(sharestate.Delete, w.Delete), do(sharestate.Initialize, w.Initialize)
	if err := b.finish(w); err != nil {
		failed = sharestate.Result{Err: err, Text: err.Description}
	}
	return failed
}

// createInternalTopics creates the topics of a streams group in the name of the member whose heartbeat missed them. It blocks.
func (b *Broker) createInternalTopics(c caller, who Caller, w group.Work) {
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(stateTimeout.Milliseconds())}
	for _, t := range w.Create {
		if !c.SeesCluster(toCreate) && !c.May(toCreate, topics, t.Name) {
			w.Error = t.Name + " (" + authorize.Denial(kerr.TopicAuthorizationFailed) + ")"
			continue
		}
		topic := b.onDemandTopic(t.Name)
		topic.NumPartitions, topic.ReplicationFactor = t.Partitions, cmp.Or(max(t.ReplicationFactor, 0), topic.ReplicationFactor)
		for _, setting := range t.Configs {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting.Key, Value: &setting.Value})
		}
		req.Topics = append(req.Topics, topic)
	}
	if err := b.createTopics(b.server.Context(), c, who, req); err != nil {
		w.Error = err.Error()
	}
	b.finish(w)
}

// finish tells a group the outcome of its work.
func (b *Broker) finish(w group.Work) *kerr.Error {
	if w.Error != "" && !b.server.IsClosing() {
		if times, ok := b.server.MayLog(logging.Source{}, "work of groups", w.Group); ok {
			b.log.Warn("cannot prepare the topics of a group, so its members wait", "group", w.Group, "error", w.Error, "times", times)
		}
	}
	stored := make(chan *kerr.Error, 1)
	b.groups.Finished(w, func(err *kerr.Error) { stored <- err })
	return <-stored
}
