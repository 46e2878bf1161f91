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
	// ballastBytes is the size of the filler object that is deleted when the remote store is full.
	// That frees enough space to write a gregor/owner.json that lists about a thousand brokers.
	ballastBytes = 256 << 10
)

// keepBallast keeps a filler object, the ballast, in the remote store until ctx ends. When the
// store is full, dropBallast deletes the object to free space, and keepBallast later creates it
// again.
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

// dropBallast deletes the filler object that reserves space in the remote store. It is called when
// gregor/owner.json can be read but not written. That is taken as a sign of a full store, because
// object stores have no common error code for this.
func (g *Guard) dropBallast(ctx context.Context) {
	// Ignore the error. The caller already reports that the store cannot be written.
	_ = g.Store.Delete(ctx, g.Prefix+ballastName)
	g.hasBallast.Store(false)
}
