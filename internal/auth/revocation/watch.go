package revocation

import (
	"context"
	"crypto/x509"
	"errors"
	"sync"
	"time"
)

// watchEvery is how often the peer certificate of an open connection is checked for revocation.
const watchEvery = 10 * time.Second

// Watch periodically checks whether the peer certificate of an open connection has been revoked. If
// so, it calls the revoked callback once. An unknown status does not count as revoked. Each check
// gets its Checker by calling current(). No goroutine runs between checks.
//
// The caller must call stop when the connection closes, and may do so from within the callback.
func Watch(current func() *Checker, chains [][]*x509.Certificate, revoked func(*RevokedError)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	w := &watch{current: current, peer: Peer{Chains: chains}, revoked: revoked}
	w.schedule(ctx)
	return func() {
		cancel()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.timer.Stop()
	}
}

type watch struct {
	current func() *Checker
	peer    Peer
	revoked func(*RevokedError)

	mu    sync.Mutex
	timer *time.Timer
}

func (w *watch) schedule(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() == nil {
		w.timer = time.AfterFunc(watchEvery, func() { w.check(ctx) })
	}
}

func (w *watch) check(ctx context.Context) {
	if c := w.current(); c != nil {
		_, err := c.checkPeer(ctx, w.peer, watchMaxAge)
		if revoked, ok := errors.AsType[*RevokedError](err); ok {
			w.revoked(revoked)
			return
		}
	}
	w.schedule(ctx)
}
