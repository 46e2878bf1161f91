package copier_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/mirror/copier"
	"gregor/internal/protocol/request"
)

func TestAPartitionFollowsItsLeaderAtTheSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		s.locked(func() { live.server = 2 })
		live.write(1)
		if took := s.awaitCopies(live); took > time.Second {
			t.Errorf("a record of the new leader took %v, want at most 1s", took)
		}
	})
}

func TestAnErrorIsShownAndRetriedUntilItEnds(t *testing.T) {
	refused := errors.New("no permission")
	for name, c := range map[string]struct {
		err            error
		isShownAtFirst bool
	}{"lasting": {refused, true}, "transient": {request.Transient(refused), false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, copier.Settings{})
				live := s.addLive()
				s.locked(func() { live.err = c.err })
				live.write(1)
				time.Sleep(time.Second)
				if got := live.progress().Err; errors.Is(got, refused) != c.isShownAtFirst {
					t.Errorf("got the error %v after a second, want it shown: %v", got, c.isShownAtFirst)
				}
				time.Sleep(time.Minute)
				if got := live.progress().Err; !errors.Is(got, refused) {
					t.Errorf("got the error %v after a minute, want %v", got, refused)
				}
				s.locked(func() { live.err = nil })
				took := s.awaitCopies(live)
				if got := live.progress().Err; took > 4*time.Second || got != nil {
					t.Errorf("the record came after %v with the error %v, want at most 4s and none", took, got)
				}
			})
		})
	}
}

func TestAPausedCopierLearnsTheLagAndCopiesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		s.configure(copier.Settings{IsPaused: true})
		time.Sleep(time.Millisecond)
		if !s.Obeys() {
			t.Error("the pause is not in force, although no read can be running")
		}
		live.write(5)
		time.Sleep(5 * time.Second)
		if end := live.progress().SourceEnd; end != 6 || live.lag() != 5 {
			t.Errorf("got the source's end %d and a lag of %d, want 6 and 5", end, live.lag())
		}
		s.configure(copier.Settings{})
		s.awaitCopies(live)
	})
}

func TestAResignedPartitionIsNotReadAndItsNextLeaderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		s.Resign(live.key)
		time.Sleep(10 * time.Second)
		live.write(3)
		time.Sleep(10 * time.Second)
		s.locked(func() {
			if s.streams != 0 || len(live.copied) != 1 {
				t.Errorf("got %d streams and %d batches, want none and 1", s.streams, len(live.copied))
			}
		})
		if end := live.progress().SourceEnd; end != 1 {
			t.Errorf("the last known end is %d, want 1", end)
		}
		s.Lead(copier.Leadership{Key: live.key, Target: live})
		s.awaitCopies(live)
		s.Resign(live.key)
		time.Sleep(time.Hour)
		if _, found := s.Progress(live.key, copier.Copy{}); found {
			t.Error("the progress is still kept an hour after the leader epoch")
		}
	})
}
