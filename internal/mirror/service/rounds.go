package service

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/follow"
	"gregor/internal/mirror/source"
)

// roundInterval is the pause between two rounds.
const roundInterval = 5 * time.Second

var errNotResponsible = errors.New("the mirror does not follow, or another broker has taken over; repeat the command")

// rounds is the goroutine that copies everything of a mirror but its records.
type rounds struct {
	began time.Time
	stop  context.CancelFunc
	ended chan struct{}
	// asked has the requests for a complete round.
	asked chan chan<- mirror.Round
	last  atomic.Pointer[lastRound]
}

type lastRound struct {
	mirror.Round
	// failingSince and warningSince are when the rounds began to have errors, and warnings.
	failingSince, warningSince time.Time
}

// reviewRounds starts or stops the rounds of a mirror. mu is held.
func (s *Service) reviewRounds(m *running, isResponsible bool) {
	isWanted := isResponsible && m.definition != nil && m.definition.State == metadata.MirrorFollowing
	switch {
	case !isWanted && m.rounds != nil:
		m.rounds.stop()
		m.roundsEnded = m.rounds.ended
		m.rounds = nil
	case isWanted && m.rounds == nil:
		ctx, stop := context.WithCancel(s.ctx)
		r := &rounds{began: time.Now(), stop: stop, ended: make(chan struct{}), asked: make(chan chan<- mirror.Round)}
		r.last.Store(&lastRound{})
		m.rounds = r
		definition, from, previous := m.definition, m.source, m.roundsEnded
		s.working.Go(func() {
			defer close(r.ended)
			if previous != nil {
				<-previous
			}
			s.runRounds(ctx, r, definition, from)
		})
	}
}

func (s *Service) runRounds(ctx context.Context, r *rounds, m *metadata.Mirror, from *source.Cluster) {
	select {
	case <-s.o.Ready:
	case <-ctx.Done():
	}
	var follower *follow.Follower
	var asker chan<- mirror.Round
	for ctx.Err() == nil {
		var result mirror.Round
		var err error
		if follower == nil {
			follower, err = s.newFollower(m, from)
		}
		if err == nil {
			result = follower.Round(ctx, asker != nil)
		} else {
			follower, result.Errors = nil, []string{err.Error()}
		}
		if ctx.Err() != nil {
			return
		}
		s.noteRound(m.Name, r, result)
		if asker != nil {
			asker <- result
		}
		select {
		case asker = <-r.asked:
		case <-time.After(roundInterval):
			asker = nil
		case <-ctx.Done():
		}
	}
}

func (s *Service) newFollower(m *metadata.Mirror, from *source.Cluster) (*follow.Follower, error) {
	client, err := s.clientOf(m)
	if err != nil {
		return nil, err
	}
	return follow.New(&s.o.Target, from, m, client)
}

// noteRound publishes the result of a round, and logs what has begun to go wrong.
func (s *Service) noteRound(name string, r *rounds, result mirror.Round) {
	before := r.last.Load()
	next := &lastRound{Round: result, failingSince: before.failingSince, warningSince: before.warningSince}
	if len(result.Errors) > 0 && len(before.Errors) == 0 {
		next.failingSince = time.Now()
		s.o.Logger.Warn("a mirror cannot copy everything; it keeps trying", "mirror", name, "error", result.Errors[0])
	}
	if len(result.Errors) == 0 && len(before.Errors) > 0 {
		s.o.Logger.Info("a mirror copies everything again", "mirror", name)
	}
	if len(before.Warnings) == 0 {
		next.warningSince = time.Now()
	}
	for _, warning := range result.Warnings {
		if !slices.Contains(before.Warnings, warning) {
			s.o.Logger.Warn("a mirror leaves something out", "mirror", name, "reason", warning)
		}
	}
	r.last.Store(next)
}

// complete runs a complete round that begins after the call.
func (r *rounds) complete(ctx context.Context) (mirror.Round, error) {
	result := make(chan mirror.Round, 1)
	asked := r.asked
	for {
		select {
		case asked <- result:
			asked = nil
		case round := <-result:
			return round, nil
		case <-r.ended:
			return mirror.Round{}, errNotResponsible
		case <-ctx.Done():
			return mirror.Round{}, ctx.Err()
		}
	}
}
