package owner

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"

	"gregor/internal/base/clock"
	"gregor/internal/storage/objstore"
)

// An ownership object in the remote store, called the claim, lists the processes that may write and
// delete there. A process must add itself to it before deleting anything, but a full store rejects
// that write. To avoid this deadlock, brokers keep a filler object, the ballast, which they can
// delete to free space.

const (
	ballastName = Folder + "ballast"
	// ballastBytes is the size of the filler object. Deleting it makes room for an ownership object
	// that lists about a thousand brokers.
	ballastBytes = 256 << 10
)

// keepBallast stores the ballast, a filler object that can be deleted to free space in a full
// store. It recreates the object after dropBallast, until ctx ends.
func (g *Guard) keepBallast(ctx context.Context) {
	for ctx.Err() == nil {
		if !g.hasBallast.Swap(true) && g.storeBallast(ctx) != nil {
			g.hasBallast.Store(false) // retry silently; uploads and backups already report store failures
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

// dropBallast deletes the filler object to free space in the remote store. Stores have no common
// error code for being full. So it is called whenever the object that names the store's owner can
// be read, but not written.
func (g *Guard) dropBallast(ctx context.Context) {
	_ = g.Store.Delete(ctx, g.Prefix+ballastName) // the caller reports the failed write
	g.hasBallast.Store(false)
}
