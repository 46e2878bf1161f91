package membership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/clock"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

func TestOnlyABrokerInServiceWithAllMetadataIsCurrent(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		to := &fencingController{}
		var image atomic.Pointer[metadata.Image]
		image.Store(imageOf(9))
		none := func() [][16]byte { return nil }
		g := &Registration{
			to: to, id: 1, live: config.NewLive(values(t, nil)), log: slog.New(slog.DiscardHandler), dirs: none, cordoned: none,
			image: image.Load, lostZooKeeper: func() bool { return false },
		}
		g.heartbeats()
		defer g.Close(t.Context())
		for _, step := range []struct {
			fenced    bool
			committed int64
			current   bool
		}{{false, 10, true}, {false, 11, false}, {true, 10, false}} {
			clock.Sleep(t.Context(), time.Millisecond)
			to.fenced.Store(step.fenced)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			err := g.AwaitCurrent(ctx, func() int64 { return step.committed })
			cancel()
			if (err == nil) != step.current {
				t.Errorf("%+v: got %v", step, err)
			}
		}
	})
}
