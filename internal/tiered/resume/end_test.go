package resume

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// fixedCatalog is a fake Catalog that always lists the same remote segments.
type fixedCatalog struct {
	Catalog
	view catalog.View
}

func (c fixedCatalog) Sync(context.Context, tiered.Partition) error { return nil }
func (c fixedCatalog) View(tiered.Partition) (catalog.View, error)  { return c.view, nil }

// waitingLeader is a fake leader that waits for the remote store. It records whether it was told to
// start serving.
type waitingLeader struct {
	Replica
	serves bool
}

func (l *waitingLeader) Resume(log.Resumption, int32) error {
	l.serves = true
	return nil
}

func TestLostSegmentsAreGivenUpOnlyAfterTheTimeoutAndWithOneWarning(t *testing.T) {
	for timeout, wantWarnings := range map[time.Duration]int{-1: 0, 0: 1} {
		var logged strings.Builder
		r := New(Options{
			Image:   func() *metadata.Image { return metadata.NewImage("cluster") },
			Catalog: fixedCatalog{view: viewOf(t, segment(0, 10, 1, 0), segment(10, 20, 1, 10))},
			StateAt: func(context.Context, tiered.Log, int64, int32) (log.RemoteState, error) {
				return log.RemoteState{}, objstore.ErrNotFound
			},
			Log: slog.New(slog.NewTextHandler(&logged, nil)),
		})
		leader := &waitingLeader{}
		q := Question{Replica: leader, Timeout: timeout, TierWait: log.TierWait{Epoch: 2, Sole: true, Restore: true}}
		a := &attempt{Resumer: r, Question: q, name: orders}
		err := a.settleEnd(t.Context())
		if leader.serves != (timeout == 0) {
			t.Errorf("with the timeout %v, the leader serves: %t (%v)", timeout, leader.serves, err)
		}
		if got := strings.Count(logged.String(), "has given up"); got != wantWarnings {
			t.Errorf("with the timeout %v, there are %d warnings, want %d:\n%s", timeout, got, wantWarnings, &logged)
		}
	}
}
