package owner

import (
	"errors"
	"time"
)

// Observation summarizes the claim that a broker last read. It shows whether two brokers use the
// same store, even under different addresses. All fields are zero if the store does not respond.
type Observation struct {
	// Witness is the incarnation id of the first running writer in the claim that is still
	// registered. It is set only if this broker is a writer. A broker that restarts with a copy of
	// the store can write to that copy only after marking the other writers as stopped. So writers
	// with the same witness use the same store.
	Witness string
	Since   time.Time // when the prefix was claimed
	// Missed is about when the broker last found no claim of its cluster, or zero if it found the
	// claim.
	Missed time.Time
}

// Observation summarizes the last read of the claim. It does no I/O.
func (g *Guard) Observation() Observation {
	last := g.last.Load()
	if last == nil {
		return Observation{}
	}
	if IsRefusal(last.err) && !errors.Is(last.err, ErrUnreadable) && last.claim.Cluster != last.cluster {
		return Observation{Missed: last.expires}
	}
	for _, w := range last.claim.writers {
		if last.err == nil && !w.stopped && g.Registered(w) {
			return Observation{Witness: w.Incarnation.String(), Since: last.claim.Since}
		}
	}
	return Observation{}
}
