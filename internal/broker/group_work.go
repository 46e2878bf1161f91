package broker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/response"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stateTimeout is how long a request waits for share coordinators.
const stateTimeout = 10 * time.Second

const stateTimeoutText = "The share coordinators have not answered in time."

// inParallel calls f for each i from 0 to n-1 with bounded concurrency, and waits for all calls.
// Their context ends after stateTimeout.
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

// changeShareState initializes, resets, deletes or checks the state of a share group's partitions
// at the share coordinators, as w specifies, and reports the outcome to the group coordinator. It
// blocks, and returns the first failure.
func (b *Broker) changeShareState(w group.Work) (failed sharestate.Result) {
	if len(w.Check) > 0 {
		b.checkShareState(w)
		return failed
	}
	if w.IsEmpty() {
		return failed
	}
	epoch, isCoordinator := b.coordinatorEpoch(w.Group)
	if !isCoordinator {
		return sharestate.Result{Err: kerr.NotCoordinator, Text: kerr.NotCoordinator.Description}
	}
	ctx, cancel := context.WithTimeout(b.server.Context(), stateTimeout)
	defer cancel()
	// Run only one operation at a time on a group's share state. Otherwise the deletion of the
	// group could overtake an earlier write that still waits for a share coordinator. That write
	// would then store a start offset, which the next group with the same name would inherit.
	//
	// The lock does not cover a move of the group coordinator to another broker. In that case the
	// share coordinators refuse this broker's delayed writes, because they carry an old epoch.
	unlock := b.shareWork.lock(ctx, w.Group)
	if unlock == nil {
		b.finishGroupWork(group.Work{Group: w.Group, Error: stateTimeoutText})
		return sharestate.Result{Err: kerr.CoordinatorNotAvailable, Text: stateTimeoutText}
	}
	defer unlock()
	failed = b.carryOutShareWork(w, epoch)
	if failed.Err == kerr.FencedLeaderEpoch {
		failed.Err = kerr.NotCoordinator // the client looks for the coordinator, and tries again
	}
	return failed
}

// coordinatorEpoch returns the leader epoch of a group's partition of __consumer_offsets, and
// whether this broker leads that partition.
func (b *Broker) coordinatorEpoch(groupID string) (epoch int32, leads bool) {
	topic := b.image().Topic(ident.OffsetsTopic)
	if topic == nil {
		return 0, false
	}
	p, err := b.replicas.Partition(ident.OffsetsTopic, coordinator.PartitionOf(groupID, int32(len(topic.Partitions))))
	if err != nil {
		return 0, false
	}
	leadership := p.Leadership()
	return leadership.Epoch, leadership.Leads
}

func (b *Broker) carryOutShareWork(w group.Work, epoch int32) (failed sharestate.Result) {
	succeeded := func(all []group.SharePartition, results []sharestate.Result) (done []group.SharePartition) {
		for i, r := range results {
			w.FoundEpoch = max(w.FoundEpoch, r.StateEpoch)
			if r.Err == nil {
				done = append(done, all[i])
			} else if failed.Err == nil {
				failed = r
				w.Error = r.Err.Message + ": " + r.Text
			}
		}
		return done
	}
	initialize := b.createShareState
	if w.Reset {
		initialize = b.resetShareState
	}
	// replaced lists the partitions whose state is deleted or reset, and whose leaders must be
	// notified. It includes the partitions whose request fails, because the share coordinator may
	// have applied the request anyway.
	replaced := w.Delete
	if w.Reset {
		replaced = slices.Concat(replaced, w.Initialize)
	}
	w.Delete = succeeded(w.Delete, b.askShareCoordinators(&w, epoch, sharestate.Delete, w.Delete, b.shares.State))
	w.Initialize = succeeded(w.Initialize, b.askShareCoordinators(&w, epoch, sharestate.Initialize, w.Initialize, initialize))
	b.shares.StateChanged(b.server.Context(), w.Group, topicPartitionsOf(replaced))
	if err := b.finishGroupWork(w); err != nil {
		failed = sharestate.Result{Err: err, Text: err.Description}
	}
	return failed
}

func topicPartitionsOf(list []group.SharePartition) []ident.TopicIDPartition {
	return response.AnswerAll(list, func(p *group.SharePartition) ident.TopicIDPartition {
		return ident.TopicIDPartition{TopicID: p.TopicID, Partition: p.Partition}
	})
}

// askShareCoordinators runs the operation op for all partitions in parallel, by calling ask for
// each. It returns the results in the order of partitions.
func (b *Broker) askShareCoordinators(w *group.Work, epoch int32, op sharestate.Op, partitions []group.SharePartition,
	ask func(context.Context, sharestate.Event) sharestate.Result) []sharestate.Result {
	results := make([]sharestate.Result, len(partitions))
	b.inParallel(len(partitions), func(ctx context.Context, i int) {
		p := partitions[i]
		results[i] = ask(ctx, sharestate.Event{
			Op:    op,
			Key:   sharestate.Key{Group: w.Group, TopicID: p.TopicID, Partition: p.Partition},
			State: sharestate.State{StateEpoch: w.StateEpoch, StartOffset: p.StartOffset},

			CoordinatorEpoch: &epoch,
		})
	})
	return results
}

// createShareState initializes the share state of a partition, unless it already has a start
// offset. The result contains the state epoch that was found.
//
// It reads the state first, because Apache Kafka's share coordinator would overwrite an existing
// start offset. A start offset can exist even if the group coordinator does not list the partition
// as initialized:
//   - The last step of an initialization or reset may have been lost.
//   - If one partition of a request fails, Apache Kafka treats all of them as uninitialized.
//
// Another attempt may store a start offset between the read and the write. So the write sets
// KeepPosition, which tells the share coordinator to keep an existing start offset.
func (b *Broker) createShareState(ctx context.Context, e sharestate.Event) sharestate.Result {
	if ctx.Err() != nil { // do not send a request that has already timed out
		return sharestate.Result{Err: kerr.CoordinatorNotAvailable, Text: stateTimeoutText}
	}
	found := b.shares.State(ctx, sharestate.Event{Op: sharestate.Summarize, Key: e.Key})
	if found.Err != nil || found.StartOffset >= 0 {
		return found
	}
	if found.ProvesState() && e.StartOffset == sharestate.Unknown {
		return found
	}
	e.StateEpoch = max(e.StateEpoch, found.StateEpoch)
	e.KeepPosition = true
	r := b.shares.State(ctx, e)
	r.StateEpoch = found.StateEpoch
	return r
}

// resetShareState sets a new start offset for a partition. After FENCED_STATE_EPOCH, the result
// contains the current state epoch for the retry.
func (b *Broker) resetShareState(ctx context.Context, e sharestate.Event) sharestate.Result {
	r := b.shares.State(ctx, e)
	if r.Err == kerr.FencedStateEpoch {
		r.StateEpoch = b.shares.State(ctx, sharestate.Event{Op: sharestate.Summarize, Key: e.Key}).StateEpoch
	}
	return r
}

// checkShareState reports to the group coordinator which partitions of w.Check have no share state.
// A partition whose share coordinator does not answer is left to the next check.
func (b *Broker) checkShareState(w group.Work) {
	ctx, cancel := context.WithTimeout(b.server.Context(), stateTimeout)
	defer cancel()
	missing := b.shares.MissingState(ctx, w.Group, topicPartitionsOf(w.Check))
	for _, p := range w.Check {
		if missing[ident.TopicIDPartition{TopicID: p.TopicID, Partition: p.Partition}] {
			w.Missing = append(w.Missing, p)
		}
	}
	if len(w.Missing) > 0 {
		b.finishGroupWork(w)
	}
}

// createInternalTopics creates the missing internal topics of a streams group, with the permissions
// of the member that sent the heartbeat. It blocks.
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
		if authorize.IsRestore(&topic) {
			w.Error = t.Name + " (a group cannot restore a topic)"
			continue
		}
		req.Topics = append(req.Topics, topic)
	}
	if err := b.createTopics(b.server.Context(), c, who, req); err != nil {
		w.Error = err.Error()
	}
	b.finishGroupWork(w)
}

// finishGroupWork reports the outcome of w to the group coordinator, and waits until the outcome is
// stored.
func (b *Broker) finishGroupWork(w group.Work) *kerr.Error {
	if w.Error == "" {
		b.failures.Clear(health.GroupBlocked, w.Group)
	} else if !b.server.IsClosing() {
		b.failures.Note(health.GroupBlocked, w.Group, "cannot prepare its topics: "+w.Error)
		if times, ok := b.server.MayLog(logging.Source{}, "work of groups", w.Group); ok {
			b.log.Warn("cannot prepare the topics of a group, so its members wait", "group", w.Group, "error", w.Error, "times", times)
		}
	}
	stored := make(chan *kerr.Error, 1)
	b.groups.Finished(w, func(err *kerr.Error) { stored <- err })
	return <-stored
}
