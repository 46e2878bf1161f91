package broker

import (
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/metadata/backupwire"
)

// txnHold holds back EndTxn requests for a moment, while a backup reads the ends of the logs. It
// guarantees nothing: the backup checks for itself that no transaction has ended meanwhile.
type txnHold struct {
	// isOn is set while requests must be queued: during a hold, and until its queue is empty.
	isOn atomic.Bool

	mu        sync.Mutex
	token     string      // token belongs to the present or the last hold.
	timer     *time.Timer // timer is nil unless a hold lasts.
	began     time.Time
	notBefore time.Time
	queue     []func()
}

// begin starts a hold, or confirms it. Otherwise it returns the least time to wait.
func (h *txnHold) begin(token string) (isHeld bool, wait time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	switch {
	case h.timer != nil && h.token == token:
		return true, 0
	case h.timer != nil:
		return false, backupwire.HoldPause * now.Sub(h.began)
	case h.isOn.Load(), now.Before(h.notBefore), h.token == token && !h.began.IsZero():
		// A hold that has ended cannot begin again, or its owner would not notice the break.
		return false, max(h.notBefore.Sub(now), 0)
	}
	h.token = token
	h.began = now
	h.timer = time.AfterFunc(backupwire.MaxHold, func() { h.end(token) })
	h.isOn.Store(true)
	return true, 0
}

func (h *txnHold) isHeld(token string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.timer != nil && h.token == token
}

// enqueue keeps pass until the hold ends. It returns false if there is none. pass must not block.
func (h *txnHold) enqueue(pass func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isOn.Load() {
		h.queue = append(h.queue, pass)
	}
	return h.isOn.Load()
}

// stop ends any hold, because the broker is stopping.
func (h *txnHold) stop() {
	h.mu.Lock()
	token := h.token
	h.mu.Unlock()
	h.end(token)
}

// end ends a hold, and passes its requests on in their order. Those that arrive meanwhile are still
// queued, so that none overtakes an earlier one.
func (h *txnHold) end(token string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.timer == nil || h.token != token {
		return
	}
	h.timer.Stop()
	h.timer = nil
	h.notBefore = time.Now().Add(backupwire.HoldPause * time.Since(h.began))
	for len(h.queue) > 0 {
		queue := h.queue
		h.queue = nil
		h.mu.Unlock()
		for _, pass := range queue {
			pass()
		}
		h.mu.Lock()
	}
	h.isOn.Store(false)
}

// answer handles the three questions about a hold.
func (h *txnHold) answer(q backupwire.Question) (a backupwire.Answer) {
	switch q.Kind {
	case backupwire.AskHold:
		isHeld, wait := h.begin(q.Token)
		a.IsHeld = isHeld
		a.WaitMs = (wait + time.Millisecond - 1).Milliseconds()
	case backupwire.AskIsHeld:
		a.IsHeld = h.isHeld(q.Token)
	case backupwire.AskRelease:
		h.end(q.Token)
	}
	return a
}
