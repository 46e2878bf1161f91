package owner

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

// maxExtraReads limits the requests that readClaim sends beside hanging ones, until the store
// answers again. A store in a directory cannot cancel them, so each holds a thread.
const maxExtraReads = 100

// readClaim reads gregor/owner.json. Other processes add their requests for write access to this
// object, and a hanging read would delay this broker's answer to them. So the timeout is short,
// unless the previous read was slow.
func (g *Guard) readClaim(ctx context.Context) (Claim, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*(DefaultLease+g.lastReadTook))
	defer cancel()
	began := time.Now()

	// A request may go on hanging after the store has come back, and all uploads wait for it. But
	// the store may also be just slow. So keep the first request, and send more beside it.
	var laterAnswer atomic.Pointer[Claim]
	var later sync.WaitGroup
	readAgain := func() {
		if claim, err := Read(ctx, g.Store, g.Prefix); err == nil {
			laterAnswer.Store(&claim)
			cancel()
		}
	}
	later.Go(func() {
		for g.extraReads < maxExtraReads && clock.Sleep(ctx, DefaultLease) {
			g.extraReads++
			later.Go(readAgain)
		}
	})
	claim, err := Read(ctx, g.Store, g.Prefix)
	cancel()
	later.Wait()

	g.lastReadTook = time.Since(began)
	if err != nil {
		// Count the failure even if a later request has succeeded. The requests of other brokers
		// may have hung too, so this time does not show that those brokers have stopped.
		g.admission.silence.noteReading(began, err)
		answer := laterAnswer.Load()
		if answer == nil {
			return claim, err
		}
		claim = *answer
	}
	g.admission.silence.noteReading(began, nil)
	g.extraReads = 0
	return claim, nil
}
