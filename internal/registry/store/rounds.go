package store

import (
	"context"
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
			s.o.Problems.Track(health.SchemasTopicUnfit, s.o.Topic, s.o.Cluster.CheckTopic())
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
		s.o.Cluster.Refresh()
		if !pauses.Wait(s.ctx) {
			return
		}
	}
}

// round reads the schemas topic up to the leader's high watermark, and makes the resulting state
// visible to requests.
func (s *Store) round(r *reader) error {
	// Assign this read its sequence number and start time before contacting the leader. Callers use
	// them to judge whether the result is fresh enough, and assume that the result contains
	// everything committed before the start time.
	v := &view{round: s.rounds.Add(1), began: time.Now(), replaced: make(chan struct{})}
	s.awaitMetadataAfterPause()
	v.leadership = s.leadership()
	// The cluster metadata stores the highest schema ids, so that a loss of records in the schemas
	// topic can be detected. An id is stored there only after its record is committed. So get these
	// ids first, and read the topic afterwards. In the opposite order, a concurrent registration
	// would look like a loss.
	savedIDs := s.o.Cluster.SavedIDs()
	if err := s.catchUp(r, v.leadership); err != nil {
		if s.view.Load().state == nil && r.state != nil {
			// The first load has failed partway. Publish the schemas read so far, for callers that
			// accept stale data. Leave view.round at 0, so that callers that need current data keep
			// waiting.
			s.publish(&view{state: r.state, replaced: v.replaced})
		}
		return err
	}
	// Skip the check for lost schema ids if the topic's leader changed during the read. The former
	// leader may have answered, and it lacks the ids that its successor has assigned.
	if v.leadership != s.leadership() {
		savedIDs = nil
	}
	// If the topic has lost schemas, mark their ids as taken before publishing the new state.
	// Otherwise a registration could reuse one of these ids.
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

// awaitMetadataAfterPause refreshes the cluster metadata if this broker leads the schemas topic,
// but has not read the topic for a while. The process may have been paused, and may have lost the
// leadership without noticing. It would then answer "not found" for schemas that the new leader has
// stored.
//
// An error is ignored, because the registry must keep working during a controller outage.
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
		if err := s.o.Cluster.ConfirmNoTopic(s.ctx); err != nil {
			return fmt.Errorf("this registry does not know topic %s, and the controller does not confirm that there is none: %w",
				s.o.Topic, err)
		}
		r.noTopic()
		return nil
	}
	if l.Leader == metadata.NoLeader {
		return errOffline(l.Topic)
	}
	if err := r.catchUp(s.ctx, s.o.Cluster.Broker(l.Leader), l); err != nil {
		return fmt.Errorf("cannot read %s from broker %d: %w", l.Topic, l.Leader, err)
	}
	return nil
}
