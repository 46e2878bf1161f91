package replica

import (
	"testing"
	"time"

	"gregor/internal/metadata"
)

// A throttle that was removed while the broker was down ends with the first image. The manager is
// created earlier, when the broker has only its own old copy of the metadata.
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
