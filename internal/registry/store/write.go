package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/broker/sequencer"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// longestDecision limits how long a write may block all other writers while it recomputes its
	// records. After that, it gives up its exclusive permission to append.
	longestDecision = 250 * time.Millisecond
	// Batches larger than compressAbove are compressed, so that they fit into a topic with Kafka's
	// default max.message.bytes.
	compressAbove = 512 << 10
	// recordOverhead is an upper bound for the bytes of a record other than its key and value.
	recordOverhead = 32
)

var errOtherWriters = errors.New("other writers have come first")

// write is the state of one call of Store.Write.
type write struct {
	s      *Store
	decide func(*subjects.State) (subjects.Decision, error)
	basis  view
	// decision is what w.decide has returned for w.basis.state.
	decision subjects.Decision
	inTurn   bool // true while this write has the leader's exclusive permission to append
}

// Write calls decide with the current state, and appends the decision's records if nothing else was
// appended in the meantime. Otherwise it calls decide again. It returns a state that includes the
// records. If the error is [registry.ErrTimeout], the records may have been stored; after any other
// error they were not.
func (s *Store) Write(ctx context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	w := &write{s: s, decide: decide}
	if err := w.repeat(ctx); err != nil {
		return nil, err
	}
	if w.isEmpty() {
		return w.basis.state, nil
	}
	// Every broker caches the registry's state for a short time. Wait until these caches have
	// expired. Otherwise the client could delete a schema here, and still find it on another
	// broker. A write that only adds a schema id need not wait, because a broker refreshes its
	// cache before it reports an id as missing.
	if !w.decision.OnlyNewID {
		time.Sleep(lease)
	}
	state, err := s.Current(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: the change is stored, but cannot be read back: %v", registry.ErrTimeout, err)
	}
	// If the write has assigned a new schema id, save the id in the cluster metadata before the
	// client can use it. Then the id is never assigned again, even if the schemas topic loses this
	// write.
	s.saveBeforeAnswer(state)
	return state, nil
}

// recordLostIDs is called after the schemas topic may have lost records. This broker has reserved,
// in memory, the schema ids that the lost records may have used. recordLostIDs writes the
// reservations to the topic, so that other brokers do not assign these ids. It retries until it
// succeeds or the store is closed.
//
// It writes nothing if the cluster serves no schema registry and only validates records, because
// the topic then belongs to another registry.
func (s *Store) recordLostIDs() {
	for s.o.Cluster.IsServed() {
		state, err := s.Write(s.ctx, func(state *subjects.State) (subjects.Decision, error) {
			return subjects.Decision{Records: state.Repairs()}, nil
		})
		isRecorded := err == nil && len(state.Repairs()) == 0
		if isRecorded || !clock.Sleep(s.ctx, idleInterval) {
			return
		}
	}
}

// repeat retries the write while it fails with a transient error. Such an error guarantees that
// nothing was appended.
func (w *write) repeat(ctx context.Context) error {
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	for {
		err := w.attempt(ctx)
		if !request.IsTransient(err) {
			return err
		}
		w.s.o.Cluster.Refresh()
		if !pauses.Wait(ctx) {
			return fmt.Errorf("%w, and nothing was stored: %v", registry.ErrTimeout, err)
		}
	}
}

// attempt tries once to compute the records and append them. An append needs exclusive permission
// from the leader of the schemas topic. attempt computes the records before it requests the
// permission, for two reasons:
//   - The many requests that change nothing never wait for a writer.
//   - Other writers are not blocked while schemas are parsed and compared for the first time.
func (w *write) attempt(ctx context.Context) error {
	if err := w.update(ctx); err != nil || w.isEmpty() {
		return err
	}
	if err := w.s.o.Cluster.CheckTopic(); err != nil {
		return err
	}
	if !w.basis.leadership.exists() {
		if err := w.s.o.Cluster.CreateTopic(ctx); err != nil {
			return err
		}
		return request.Transient(errors.New("the topic has only just been created"))
	}
	endTurn, err := w.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	// Other brokers may have appended while this write waited for permission to append, so read the
	// log again.
	if err := w.updateInTurn(ctx, endTurn); err != nil || w.isEmpty() {
		return err
	}
	// Check that no other registry, such as Confluent's, writes to the topic. The check must come
	// between the last read of the topic and the append. If another registry starts after the
	// check, either it reads our records, or it appends first and our conditional append fails.
	if err := w.s.checkAlone(ctx); err != nil {
		return err
	}
	if err := w.s.checkOtherGroups(ctx, w.basis); err != nil {
		return err
	}
	return w.append(ctx)
}

func (w *write) isEmpty() bool { return len(w.decision.Records) == 0 }

// update reads the current state, and calls w.decide again if the state has changed.
func (w *write) update(ctx context.Context) error {
	v, err := w.s.nextView(ctx)
	if err != nil {
		return err
	}
	return w.baseOn(v)
}

func (w *write) baseOn(v view) (err error) {
	if v.state != w.basis.state {
		w.decision, err = w.decide(v.state)
	}
	w.basis = v
	return err
}

// updateInTurn is like update, but runs while this write blocks all other writers. If w.decide
// takes longer than longestDecision, it calls endTurn to unblock them, and returns a transient
// error.
func (w *write) updateInTurn(ctx context.Context, endTurn func()) error {
	v, err := w.s.nextView(ctx)
	if err != nil {
		return err
	}
	if v.leadership != w.basis.leadership {
		return request.Transient(kerr.NotLeaderForPartition)
	}
	slow := time.AfterFunc(longestDecision, endTurn)
	err = w.baseOn(v)
	if !slow.Stop() && err == nil {
		return request.Transient(errOtherWriters)
	}
	return err
}

// awaitTurn waits for exclusive permission to append to the schemas topic. It first locks out this
// broker's other writes, and then asks the topic's leader, which admits one broker at a time.
// endTurn releases the permission, and may be called more than once.
func (w *write) awaitTurn(ctx context.Context) (endTurn func(), err error) {
	if w.s.writing.Lock(ctx) != nil {
		return nil, request.Transient(errOtherWriters)
	}
	// The requests below acquire and release the leader's exclusive permission to append. They use
	// the store's context, because ctx is cancelled when the client disconnects. After a cancelled
	// request, the leader could keep the permission reserved for a write that has ended.
	l := w.basis.leadership
	endTurn = sync.OnceFunc(func() {
		if w.inTurn {
			// Ignore a failure, because the leader's permission to append also expires by itself.
			_, _ = w.s.sequence(w.s.ctx, l, sequencer.Pass, 0, nil)
		}
		w.s.writing.Unlock()
	})
	if l == w.s.leadership() {
		_, err = w.s.sequence(w.s.ctx, l, sequencer.AwaitTurn, sequencer.LongestWait.Milliseconds(), nil)
	} else {
		err = request.Transient(kerr.NotLeaderForPartition)
	}
	w.inTurn = err == nil
	if err != nil {
		endTurn()
	}
	return endTurn, err
}

func (w *write) append(ctx context.Context) error {
	var headers []record.Header
	if w.basis.hasOtherWriter {
		headers = []record.Header{{Key: aloneHeader, Value: []byte("true")}}
	}
	batch, err := batchOf(w.decision.Records, time.Now(), headers...)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return request.Transient(ctx.Err())
	}
	w.inTurn = false
	// The leader appends the batch only if its leader epoch and log end offset are unchanged since
	// this write read the log. So the write has seen every earlier record, and of two concurrent
	// writes at most one succeeds.
	//
	// This condition alone makes writes safe. The exclusive permission to append, obtained earlier,
	// only avoids retries and may expire at any time.
	inDoubt, err := w.s.sequence(ctx, w.basis.leadership, sequencer.Append, w.basis.end, batch)
	switch {
	case inDoubt:
		// The batch may have been appended, so return an error that is not retried. A retry could
		// apply the change twice: deleting "latest" would delete two versions.
		return fmt.Errorf("%w, so the change may or may not be stored: %v", registry.ErrTimeout, err)
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return fmt.Errorf("%w: %v; raise that setting of topic %s", registry.ErrRecordTooLarge, err, w.s.o.Topic)
	}
	return err
}

// sequence sends a request to the leader of the schemas topic, which serializes the writes of all
// brokers. inDoubt is true if the request may have taken effect despite the error.
func (s *Store) sequence(ctx context.Context, l Leadership, step sequencer.Step, offset int64, batch []byte) (inDoubt bool, err error) {
	head := sequencer.Head{Step: step, BrokerID: s.o.NodeID, TopicID: l.TopicID, LeaderEpoch: l.Epoch, Offset: offset}
	resp, err := s.o.Cluster.Broker(l.Leader).Sequence(ctx, &sequencer.Request{Head: head, Batch: batch})
	if errors.Is(err, peer.ErrUnsupported) {
		return false, errForeignLeader(l)
	}
	if err != nil {
		return true, request.Transient(fmt.Errorf("broker %d: %w", l.Leader, err))
	}
	if resp.ErrorCode == 0 {
		return false, nil
	}
	return resp.MayBeStored, request.Answer(resp.ErrorCode, &resp.Text)
}

// batchOf puts the records into one batch, so that they are stored atomically. The headers are
// added to the first record.
func batchOf(records []subjects.Record, now time.Time, headers ...record.Header) (record.Batch, error) {
	size := 0
	for _, r := range records {
		size += len(r.Key) + len(r.Value) + recordOverhead
	}
	if size > maxBatchBytes {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d; change one version at a time",
			registry.ErrRecordTooLarge, size, maxBatchBytes)
	}
	var o record.BuilderOptions
	if size > compressAbove {
		o.Codec = record.Gzip
	}
	builder := record.NewBuilder(o)
	for _, r := range records {
		builder.Append(now.UnixMilli(), r.Key, r.Value, headers...)
		headers = nil
	}
	return builder.Build(), nil
}
