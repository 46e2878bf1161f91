package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
	"gregor/internal/metadata"
)

const (
	// idleInterval is how often the store reads new records from the topic when no request needs
	// them. This keeps the state fresh, in case it has to be served during an outage.
	idleInterval = time.Second
	longestGap   = idleInterval * 3 / 2 // a longer gap between reads suggests that the process was paused
	// The backoff after a failed read or write of the topic doubles from firstPause up to
	// longestPause.
	firstPause   = 5 * time.Millisecond
	longestPause = 250 * time.Millisecond
)

func (s *Store) newReader() *reader {
	return &reader{topic: s.o.Topic, problems: s.o.Problems, log: s.o.Logger}
}

func (s *Store) run() {
	r := s.newReader()
	idle := time.NewTicker(idleInterval)
	defer idle.Stop()
	s.repeatRound(r)
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wanted:
			s.repeatRound(r)
		case <-idle.C:
			s.o.Problems.Track(health.SchemasTopicUnfit, s.o.Topic, s.checkTopic())
			// Skip the periodic read while the topic does not exist, because each attempt would
			// send a request to the controller.
			if s.leadership().exists() || s.view.Load().leadership.exists() {
				s.repeatRound(r)
			}
		}
	}
}

// repeatRound reads the topic up to its end, and retries until that succeeds or the store is
// closed.
func (s *Store) repeatRound(r *reader) {
	since := time.Now()
	s.pending.Store(&pendingRound{since: since})
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	for {
		err := s.round(r)
		s.o.Problems.Track(health.SchemasUnavailable, s.o.Topic, err)
		if err == nil {
			return
		}
		s.pending.Store(&pendingRound{since: since, cause: err})
		if !pauses.Wait(s.ctx) {
			return
		}
	}
}

// round reads the topic up to the leader's high watermark, and publishes the result as a new view.
func (s *Store) round(r *reader) error {
	// Take the round's number and start time before contacting the leader. nextView and the lease
	// rely on the view containing everything that was committed before this point.
	v := &view{round: s.rounds.Add(1), began: time.Now(), replaced: make(chan struct{})}
	s.awaitMetadataAfterPause()
	v.leadership = s.leadership()
	// Read the saved ids before the log. An id is saved only after its record is committed, so the
	// log must contain all these ids unless it has lost records. In the opposite order, a
	// concurrent registration would look like a loss.
	savedIDs := s.o.Image().SchemaIDs()
	if err := s.catchUp(r, v.leadership); err != nil {
		if s.view.Load().state == nil && r.state != nil {
			// Publish the partly loaded state with round number 0. It can serve as the last known
			// state, but never satisfies nextView.
			s.publish(&view{state: r.state, replaced: v.replaced})
		}
		return err
	}
	// If the leader changed while the topic was being read, the former leader may have answered. It
	// lacks the ids that its successor has assigned, which must not be reported as lost.
	if v.leadership != s.leadership() {
		savedIDs = nil
	}
	// Reserve lost ids before publishing the view, so that no write is decided on a state in which
	// they are free.
	r.reserveSaved(savedIDs)
	r.skipAfterElection()
	v.hasOtherWriter = r.hasOtherWriter
	v.state = r.state
	v.end = r.position.Offset
	s.pending.Store(nil)
	s.publish(v)
	if r.hasLostIDs {
		r.hasLostIDs = false
		s.running.Go(s.recordLostIDs)
	}
	return nil
}

func (s *Store) publish(v *view) { close(s.view.Swap(v).replaced) }

// awaitMetadataAfterPause refreshes the metadata if this broker leads the topic and has not read it
// for a while. The process may have been paused, and a new leader may have schemas that this broker
// would report as unknown. If the controller does not answer, the read continues anyway, because
// the registry must keep working during a controller outage.
func (s *Store) awaitMetadataAfterPause() {
	l := s.view.Load().leadership
	if l.exists() && l.Leader == s.o.NodeID && time.Since(s.lastRound) > longestGap {
		ctx, cancel := context.WithTimeout(s.ctx, controllerTimeout)
		defer cancel()
		_ = s.o.AwaitMetadata(ctx)
	}
	s.lastRound = time.Now()
}

func (s *Store) catchUp(r *reader, l Leadership) error {
	if !l.exists() {
		if err := s.confirmNoTopic(s.ctx); err != nil {
			return err
		}
		r.noTopic()
		return nil
	}
	if l.Leader == metadata.NoLeader {
		return errors.New("partition " + l.Topic + "-0 is offline; start its replicas")
	}
	if err := r.catchUp(s.ctx, s.o.Broker(l.Leader), l); err != nil {
		return fmt.Errorf("cannot read %s from broker %d: %w", l.Topic, l.Leader, err)
	}
	return nil
}
