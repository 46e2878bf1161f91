package owner

import (
	"errors"
	"time"
)

// Sight is what a broker has last seen of the claim. It tells whether two brokers have one store, whatever they call it. All is zero if
// the store does not answer.
type Sight struct {
	// Witness is, for a writer, the first writer in the claim that is still registered. A broker that has restarted with a copy of the
	// store writes there only after it has marked the others as stopped. So writers with the same witness have the same store.
	Witness string
	Since   time.Time // of that claim
	// Missed is when it has found no claim of its cluster.
	Missed time.Time
}

// Sight does no I/O.
func (g *Guard) Sight() Sight {
	last := g.last.Load()
	if last == nil {
		return Sight{}
	}
	if IsRefusal(last.err) && !errors.Is(last.err, ErrUnreadable) && last.claim.Cluster != last.cluster {
		return Sight{Missed: last.expires}
	}
	for _, w := range last.claim.writers {
		if last.err == nil && !w.stopped && g.Registered(w) {
			return Sight{Witness: w.Incarnation.String(), Since: last.claim.Since}
		}
	}
	return Sight{}
}
