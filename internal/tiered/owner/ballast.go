package owner

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"

	"gregor/internal/base/clock"
	"gregor/internal/storage/objstore"
)

// A process must write the claim before it deletes anything, which a full store refuses. So the writers keep an object whose only
// use is that it can be deleted then.

const (
	ballastName = Folder + "ballast"
	// ballastBytes is room for the claim of about a thousand brokers.
	ballastBytes = 256 << 10
)

// keepBallast stores the ballast, and does so again after this process has dropped it, until ctx ends.
func (g *Guard) keepBallast(ctx context.Context) {
	for ctx.Err() == nil {
		if !g.hasBallast.Swap(true) && g.storeBallast(ctx) != nil {
			g.hasBallast.Store(false) // the copies and the backup report a store that fails
		}
		clock.Sleep(ctx, longestPause)
	}
}

func (g *Guard) storeBallast(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(objstore.ShortLived(ctx), requestTimeout)
	defer cancel()
	if err := g.Allow(ctx); err != nil {
		return err
	}
	_, err := objstore.Find(ctx, g.Store, g.Prefix+ballastName)
	if !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	incompressible := io.LimitReader(rand.NewChaCha8([32]byte{}), ballastBytes)
	return g.Store.Put(ctx, g.Prefix+ballastName, incompressible, ballastBytes)
}

// dropBallast is called when the store can be read, but has not taken the claim. Stores have no common error for being full.
func (g *Guard) dropBallast(ctx context.Context) {
	_ = g.Store.Delete(ctx, g.Prefix+ballastName) // the caller reports the failed write
	g.hasBallast.Store(false)
}
