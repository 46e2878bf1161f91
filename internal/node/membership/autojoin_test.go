package membership

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

// joiningJournal is an empty metadata log that finds its leader at a given time.
type joiningJournal struct {
	journal.Journal
	leaderAt  time.Time
	hasJoined atomic.Bool
}

func (j *joiningJournal) AutoJoin(context.Context) { j.hasJoined.Store(true) }

func (j *joiningJournal) Status() journal.Status {
	if time.Now().Before(j.leaderAt) {
		return journal.Status{LeaderCommitted: -1}
	}
	return journal.Status{}
}

func TestControllerJoinsOnlyIfTheLateStepOfItsStartSucceeds(t *testing.T) {
	static, _, err := config.ParseBroker(map[string]string{"log.dirs": t.TempDir(), "controller.quorum.auto.join.enable": "true"})
	kit.Must(t, err)
	for _, result := range []error{nil, errors.New("the trust store is missing")} {
		synctest.Test(t, func(t *testing.T) {
			log := &joiningJournal{leaderAt: time.Now().Add(time.Second)}
			m := &Member{o: Options{Live: config.NewLive(static), Fail: func(error) {}}, ctx: t.Context()}
			m.journal.Store(new(journal.Journal(log)))
			image := func() *metadata.Image { return metadata.NewImage("ours") }
			kit.Must(t, m.WithCurrentMetadata(t.Context(), image, func(context.Context) error { return result }))
			m.AutoJoin()
			m.background.Wait()
			if got := log.hasJoined.Load(); got != (result == nil) {
				t.Errorf("the step returned %v, and the controller has joined: %v", result, got)
			}
		})
	}
}
