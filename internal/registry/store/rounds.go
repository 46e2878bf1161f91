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
	// idleInterval is the time between rounds that nobody has asked for. They keep the state fit for an outage.
	idleInterval = time.Second
	longestGap   = idleInterval * 3 / 2 // between two rounds of a process that runs
	// The pause after a failed round doubles from the first to the longest.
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
			// To confirm that there is still no topic would take a request to the controller.
			if s.leadership().exists() || s.view.Load().leadership.exists() {
				s.repeatRound(r)
			}
		}
	}
}

// repeatRound returns when a round has succeeded, or the store is closed.
func (s *Store) repeatRound(r *reader) {
	since := time.Now()
	s.silence.Store(&silence{since: since})
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	for {
		err := s.round(r)
		s.o.Problems.Track(health.SchemasUnavailable, s.o.Topic, err)
		if err == nil {
			return
		}
		s.silence.Store(&silence{since: since, cause: err})
		if !pauses.Wait(s.ctx) {
			return
		}
	}
}

func (s *Store) round(r *reader) error {
	v := &view{round: s.rounds.Add(1), began: time.Now(), replaced: make(chan struct{})}
	s.awaitMetadataAfterPause()
	v.leadership = s.leadership()
	savedIDs := s.o.Image().SchemaIDs()
	if err := s.catchUp(r, v.leadership); err != nil {
		if s.view.Load().state == nil && r.state != nil {
			s.publish(&view{state: r.state, replaced: v.replaced}) // of no round, so it is only the last known state
		}
		return err
	}
	// A former leader still answers, without the ids that its successor has given.
	if v.leadership != s.leadership() {
		savedIDs = nil
	}
	r.reserveSaved(savedIDs)
	r.skipAfterElection()
	v.hasOtherWriter = r.hasOtherWriter
	v.state = r.state
	v.end = r.position.Offset
	s.silence.Store(nil)
	s.publish(v)
	if r.hasLostIDs {
		r.hasLostIDs = false
		s.running.Go(s.recordLostIDs)
	}
	return nil
}

func (s *Store) publish(v *view) { close(s.view.Swap(v).replaced) }

// awaitMetadataAfterPause is for a leader whose rounds have not run for a while, so its process may have been paused. Another broker
// may lead by now, and have schemas that this one would call unknown. If the controller does not answer, the round goes on, because
// the registry must outlast an outage of the controllers.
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
