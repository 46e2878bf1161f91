package service

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/follow"
	"gregor/test/kit"
	"gregor/test/kit/problems"
)

// newService returns a service without replicas, which must not connect to anything.
func newService(t *testing.T) *Service {
	dial := func(_ context.Context, addr string) (net.Conn, error) {
		t.Errorf("the service connects to %s", addr)
		return nil, net.ErrClosed
	}
	defaults, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir()})
	kit.Must(t, err)
	target := follow.Target{Config: func() *config.Values { return defaults }}
	s := New(Options{Dial: dial, Target: target, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(s.Close)
	return s
}

func TestAllErrorsOfTheRoundsAreOneProblemSinceTheFirst(t *testing.T) {
	s, r := newService(t), &rounds{}
	look := func(report health.Report) { r.last.Load().report(report, "dr") }
	r.last.Store(&lastRound{Round: mirror.Round{Errors: []string{"a"}}, failingSince: time.Now().Add(-time.Minute)})
	s.noteRound("dr", r, mirror.Round{Errors: []string{"b", "c"}})
	problems.Want(t, look, "mirror_incomplete dr: b; c")
	s.noteRound("dr", r, mirror.Round{Warnings: []string{"w"}})
	kit.ExpectProblems(t, look, "mirror_skips dr")
	s.noteRound("dr", r, mirror.Round{})
	kit.ExpectProblems(t, look)
}

func TestTheErrorOfAPausedMirrorIsOnlyANote(t *testing.T) {
	m := mirror.Mirror{
		Mirror: metadata.Mirror{Name: "dr"},
		Topics: []mirror.Topic{{Name: "t", State: metadata.MirrorPaused, Partitions: []mirror.Partition{{Error: "down"}}}},
	}
	p := &m.Topics[0].Partitions[0]
	look := func(report health.Report) {
		reportPartition(report, &m.Topics[0], p, &copier.Progress{})
		reportPause(report, &m, time.Now(), false)
	}
	problems.Want(t, look, "mirror_paused dr: t-0 also has an error: down")
	p.Error = ""
	problems.Want(t, look)
}

func TestMissedRecordsAreAProblemForAnHour(t *testing.T) {
	lookAfter := func(d time.Duration) func(health.Report) {
		return func(report health.Report) {
			reportPartition(report, &mirror.Topic{Name: "t"}, &mirror.Partition{Missed: 2}, &copier.Progress{MissedAt: time.Now().Add(-d)})
		}
	}
	problems.Want(t, lookAfter(time.Minute), "mirror_missed_records t-0: 2 offsets")
	problems.Want(t, lookAfter(61*time.Minute))
}

func TestATopicThatStillFollowsAnEndedMirrorIsAProblem(t *testing.T) {
	m := mirror.Mirror{Mirror: metadata.Mirror{Name: "dr", State: metadata.MirrorEnded}, Topics: []mirror.Topic{
		{Name: "done", State: metadata.MirrorOpen, Partitions: []mirror.Partition{{}}},
		{Name: "elsewhere", State: metadata.MirrorFollowing},
		{Name: "left", State: metadata.MirrorFollowing, Partitions: []mirror.Partition{{}}},
	}}
	run := running{definition: &m.Mirror, stateSince: time.Now().Add(-time.Minute)}
	problems.Want(t, func(report health.Report) { newService(t).reportTakeover(report, &m, &run) }, "mirror_stopped left: no longer")
}
