package owner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/clock"
	"gregor/internal/health"
	"gregor/internal/logging"
)

const (
	firstPause   = 250 * time.Millisecond
	longestPause = 30 * time.Second
	// claimPatience is how long a broker that has started waits in silence for another one to claim the prefix.
	claimPatience = 20 * time.Second
)

// Run checks the store, and says in the log and on the board why it cannot be used. It repeats the check until it passes. After
// that it asks the store only while the prefix is somebody else's, to notice when that ends. It returns when ctx ends.
func (g *Guard) Run(ctx context.Context) {
	g.checkUntilPassed(ctx)
	for clock.Sleep(ctx, longestPause) {
		if last := g.last.Load(); last != nil && isForeign(last.err) {
			_ = g.Allow(ctx) // it reports by itself
		}
	}
}

func (g *Guard) checkUntilPassed(ctx context.Context) {
	began := time.Now()
	var logged time.Time
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := g.Check(ctx)
		if ctx.Err() != nil {
			return
		}
		// While the brokers get the store one by one, the one that claims the prefix may be the last.
		isEarly := errors.Is(err, ErrNotYet) && (time.Since(began) < claimPatience || !g.Needed())
		if err == nil || isForeign(err) || isEarly || errors.Is(err, ErrClusterUnknown) {
			g.Board.Clear(health.RemoteStoreUnusable, "")
		} else {
			g.Board.Set(health.RemoteStoreUnusable, "", err.Error())
			if logged.IsZero() || time.Since(logged) >= logging.LimitInterval {
				logged = time.Now()
				g.Log.Error("the remote store cannot be used, so all records stay on the local disks; check its address, the bucket and the credentials",
					"error", err)
			}
		}
		if err == nil {
			g.Log.Info("the remote store works", "store", g.Store.String(), "prefix", g.Prefix)
			return
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// Check tries what tiered storage needs from the store: to read and list, and, if this cluster owns the prefix, to write and delete.
func (g *Guard) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	for _, err := range g.Store.List(ctx, g.Prefix+ClaimName) {
		if err != nil {
			return fmt.Errorf("listing %s: %w", g.Store, err)
		}
	}
	err := g.Allow(ctx)
	if err != nil {
		return err
	}
	return g.probe(ctx)
}

// probe writes, reads and deletes an object. Each broker always uses the same key, so crashes leave at most one object behind.
func (g *Guard) probe(ctx context.Context) error {
	key := fmt.Sprintf("%s%sprobe-%d", g.Prefix, Folder, g.Broker)
	content := []byte("A broker writes and deletes this object when it starts.\n")
	err := g.Store.Put(ctx, key, bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return fmt.Errorf("writing %s in %s: %w", key, g.Store, err)
	}
	err = g.expect(ctx, key, content)
	if err != nil {
		return fmt.Errorf("reading %s in %s: %w", key, g.Store, err)
	}
	err = g.Store.Delete(ctx, key)
	if err != nil {
		return fmt.Errorf("deleting %s in %s: %w", key, g.Store, err)
	}
	return nil
}

// expect reads a range of an object, as readers of segments do.
func (g *Guard) expect(ctx context.Context, key string, content []byte) error {
	want := content[1 : len(content)-1]
	body, err := g.Store.Get(ctx, key, 1, int64(len(want)))
	if err != nil {
		return err
	}
	defer body.Close()
	got, err := io.ReadAll(io.LimitReader(body, int64(len(content))))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return errors.New("the store returns different bytes than were written")
	}
	return nil
}
