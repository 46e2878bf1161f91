package replica

import (
	"testing"
	"time"

	"gregor/internal/metadata"
)

// A throttle was removed while the broker was down. The replica manager is created from the
// broker's stale local metadata, so it starts with that throttle. The first metadata update must
// remove it.
func TestFirstImageSetsRates(t *testing.T) {
	f := newFixture(t)
	rates := DefaultRates()
	rates.MoveDirs = 1
	m := NewManager(Options{NodeID: node, Dirs: f.dirs, Rates: func() Rates { return rates }})
	defer m.Close()

	rates = DefaultRates()
	m.Publish(metadata.NewDelta(f.image), f.image)
	now := time.Now()
	m.throttles.moves.record(moveBytes, now)
	if got := m.throttles.moves.wait(now); got != 0 {
		t.Errorf("a move must wait for %v, want no wait", got)
	}
}
