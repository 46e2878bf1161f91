package owner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/storage/objstore"
)

const (
	firstPause   = 250 * time.Millisecond
	longestPause = 30 * time.Second
	// claimWarningDelay is how long a starting broker tolerates a bucket prefix without an owner
	// before it reports a problem. Another broker may be about to register the cluster as the
	// owner.
	claimWarningDelay = 20 * time.Second
)

// checkUntilPassed repeats Check until it succeeds or ctx ends, and reports failures to the log and
// the health board.
func (g *Guard) checkUntilPassed(ctx context.Context) {
	began := time.Now()
	var logged time.Time
	pauses := backoff.Backoff{First: firstPause, Max: longestPause}
	for {
		err := g.Check(ctx)
		if ctx.Err() != nil {
			return
		}
		// ErrNotYet means that no cluster has claimed the bucket prefix. That is normal for a
		// while: one designated broker makes the claim, and the rolling restart that enables tiered
		// storage may reach it last.
		isEarly := errors.Is(err, ErrNotYet) && (time.Since(began) < claimWarningDelay || !g.Needed())
		if err == nil || isForeign(err) || isEarly || errors.Is(err, ErrClusterUnknown) {
			g.Board.Clear(health.RemoteStoreUnusable, "")
		} else {
			g.Board.Set(health.RemoteStoreUnusable, "", err.Error())
			if logged.IsZero() || time.Since(logged) >= logging.LimitInterval {
				logged = time.Now()
				g.Log.Error(
					"the remote store cannot be used, so all records stay on the local disks; check its address, bucket, credentials and free space",
					"error", err)
			}
		}
		if err == nil {
			g.Log.Info("the remote store works", "store", g.Store.String(), "prefix", g.Prefix)
			if objstore.LacksConditions(g.Store) {
				g.Log.Warn(
					"the remote store ignores or refuses conditional writes, so brokers wait longer before they write there, and a takeover may have to be repeated")
			}
			return
		}
		if !pauses.Wait(ctx) {
			return
		}
	}
}

// Check tests that the store supports the operations of tiered storage: reading and listing and, if
// this cluster owns the prefix, writing and deleting.
func (g *Guard) Check(ctx context.Context) error {
	listCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := modified(listCtx, g.Store, g.Prefix+ClaimName)
	if err != nil {
		return err
	}
	err = g.Allow(ctx)
	for errors.Is(err, ErrWaiting) && clock.Sleep(ctx, shortestPause) {
		err = g.Allow(ctx)
	}
	if err != nil {
		return err
	}
	return g.probe(ctx)
}

// probe tries each kind of store request that a restore needs, so that missing support is found
// early. Its test object has a fixed key, so crashes leave at most one per broker behind.
func (g *Guard) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	key := fmt.Sprintf("%s%sprobe-%d", g.Prefix, Folder, g.Self.Broker)
	content := []byte("A broker writes and deletes this object when it starts.\n")
	for _, step := range []struct {
		action string
		try    func() error
	}{
		{"writing", func() error { return g.Store.Put(ctx, key, bytes.NewReader(content), int64(len(content))) }},
		{"reading", func() error { return g.expect(ctx, key, content) }},
		{"listing", func() error { return g.expectListed(ctx, key) }},
		{"replacing", func() error { return g.replace(ctx, key, content[1:]) }},
		// two keys, to test bulk deletion
		{"deleting", func() error { return g.Store.Delete(ctx, key, key+"-missing") }},
		{"reading the deleted object", func() error { return g.expectMissing(ctx, key) }},
		{"creating", func() error { return g.Store.Swap(ctx, key, content, "") }},
		{"deleting", func() error { return g.Store.Delete(ctx, key) }},
	} {
		if err := step.try(); err != nil {
			return fmt.Errorf("%s %s in %s: %w", step.action, key, g.Store, err)
		}
	}
	return nil
}

func (g *Guard) expectListed(ctx context.Context, key string) error {
	_, err := objstore.Find(ctx, g.Store, key)
	if errors.Is(err, objstore.ErrNotFound) {
		return errors.New("the listing lacks an object that was just written, so a restore could miss segments")
	}
	return err
}

// replace tests that the store supports conditional overwrites. They are needed to transfer the
// bucket prefix to another cluster.
func (g *Guard) replace(ctx context.Context, key string, content []byte) error {
	_, version, err := g.Store.Load(ctx, key)
	if err != nil {
		return err
	}
	err = g.Store.Swap(ctx, key, content, version)
	if err != nil {
		return err
	}
	return g.expect(ctx, key, content)
}

func (g *Guard) expectMissing(ctx context.Context, key string) error {
	_, _, err := g.Store.Load(ctx, key)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return cmp.Or(err, errors.New("the store still has it"))
}

// expect checks an object's content with a ranged read, which remote fetches also use.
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
