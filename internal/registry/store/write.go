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
	"gregor/internal/metadata/schemausage"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// longestDecision is how long other writers wait for a decision that is made again in its turn.
	longestDecision = 250 * time.Millisecond
	// A batch above compressAbove is compressed, to fit a topic with Kafka's default limit.
	compressAbove = 512 << 10
	// recordOverhead is more than a record takes besides its key and value.
	recordOverhead = 32
)

var errOtherWriters = errors.New("other writers have come first")

// write is one call of Write.
type write struct {
	s        *Store
	decide   func(*subjects.State) (subjects.Decision, error)
	basis    view
	decision subjects.Decision // for basis
	inTurn   bool              // the leader keeps the turn for it
}

// Write calls decide with the current state, and appends the records if the log still ends there. Otherwise it calls decide again.
// It returns a state that has the records. Only after [registry.ErrTimeout] is it unknown whether they were stored.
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
	if !w.decision.OnlyNewID {
		time.Sleep(lease)
	}
	state, err := s.Current(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: the change is stored, but cannot be read back: %v", registry.ErrTimeout, err)
	}
	s.saveBeforeAnswer(state)
	return state, nil
}

// recordLostIDs tells the other brokers of the ids that only this one still knows. A cluster that only validates never writes: the
// topic belongs to another registry.
func (s *Store) recordLostIDs() {
	for schemausage.IsServed(s.o.Image(), s.o.Topic) {
		state, err := s.Write(s.ctx, func(state *subjects.State) (subjects.Decision, error) {
			return subjects.Decision{Records: state.Repairs()}, nil
		})
		isRecorded := err == nil && len(state.Repairs()) == 0
		if isRecorded || !clock.Sleep(s.ctx, idleInterval) {
			return
		}
	}
}

// repeat makes attempts while their errors are passing ones, which say that nothing was appended.
func (w *write) repeat(ctx context.Context) error {
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	for {
		err := w.attempt(ctx)
		if !request.IsTransient(err) {
			return err
		}
		if !pauses.Wait(ctx) {
			return fmt.Errorf("%w, and nothing was stored: %v", registry.ErrTimeout, err)
		}
	}
}

// attempt decides before it takes the turn. So most requests, which change nothing, wait for no writer, and no writer waits while
// schemas are parsed and compared for the first time.
func (w *write) attempt(ctx context.Context) error {
	if err := w.update(ctx); err != nil || w.isEmpty() {
		return err
	}
	if err := w.s.checkTopic(); err != nil {
		return err
	}
	if !w.basis.leadership.exists() {
		if err := w.s.createTopic(ctx); err != nil {
			return err
		}
		return request.Transient(errors.New("the topic has only just been created"))
	}
	endTurn, err := w.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	if err := w.updateInTurn(ctx, endTurn); err != nil || w.isEmpty() {
		return err
	}
	if err := w.s.checkAlone(ctx); err != nil {
		return err
	}
	if err := w.s.checkOtherGroups(ctx, w.basis); err != nil {
		return err
	}
	return w.append(ctx)
}

func (w *write) isEmpty() bool { return len(w.decision.Records) == 0 }

// update makes the decision that of the current state.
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

// updateInTurn is update, but gives the turn up if the decision takes long.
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

// awaitTurn waits for the other writes of this broker, and then for those of other brokers. endTurn may be called more than once.
func (w *write) awaitTurn(ctx context.Context) (endTurn func(), err error) {
	select {
	case w.s.writing <- struct{}{}:
	case <-ctx.Done():
		return nil, request.Transient(errOtherWriters)
	}
	// These requests do not end with the client's: the leader would keep a turn for nobody.
	l := w.basis.leadership
	endTurn = sync.OnceFunc(func() {
		if w.inTurn {
			_, _ = w.s.sequence(w.s.ctx, l, sequencer.Pass, 0, nil) // otherwise the turn lapses
		}
		<-w.s.writing
	})
	if l == w.s.leadership() {
		_, err = w.s.sequence(w.s.ctx, l, sequencer.AwaitTurn, 0, nil)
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
	inDoubt, err := w.s.sequence(ctx, w.basis.leadership, sequencer.Append, w.basis.end, batch)
	switch {
	case inDoubt:
		// It is not decided again: deleting the latest version twice would delete two.
		return fmt.Errorf("%w, so the change may or may not be stored: %v", registry.ErrTimeout, err)
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return fmt.Errorf("%w: %v; raise that setting of topic %s", registry.ErrRecordTooLarge, err, w.s.o.Topic)
	}
	return err
}

// sequence sends a request to the leader. inDoubt says that it may have had its effect in spite of the error.
func (s *Store) sequence(ctx context.Context, l Leadership, step sequencer.Step, offset int64, batch []byte) (inDoubt bool, err error) {
	head := sequencer.Head{Step: step, BrokerID: s.o.NodeID, TopicID: l.TopicID, LeaderEpoch: l.Epoch, Offset: offset}
	resp, err := s.o.Broker(l.Leader).Sequence(ctx, &sequencer.Request{Head: head, Batch: batch})
	if errors.Is(err, peer.ErrUnsupported) {
		return false, fmt.Errorf("broker %d leads topic %s, and is Apache Kafka or an older gregor, through which the registry cannot write; "+
			"finish the upgrade, or give the topic another leader", l.Leader, l.Topic)
	}
	if err != nil {
		return true, request.Transient(fmt.Errorf("broker %d: %w", l.Leader, err))
	}
	if resp.ErrorCode == 0 {
		return false, nil
	}
	return resp.MayBeStored, request.Answer(resp.ErrorCode, &resp.ErrorMessage)
}

// batchOf puts a decision into one batch, so that it is stored whole or not at all. The first record gets the headers.
func batchOf(records []subjects.Record, now time.Time, headers ...record.Header) (record.Batch, error) {
	size := 0
	for _, r := range records {
		size += len(r.Key) + len(r.Value) + recordOverhead
	}
	if size > maxBatchBytes {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d; change one version at a time", registry.ErrRecordTooLarge, size, maxBatchBytes)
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
