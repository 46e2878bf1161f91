package owner

import (
	"errors"
	"time"
)

// Observation summarizes what a broker last read from the object that names the remote store's
// owner. Comparing the observations of two brokers shows whether they use the same store, even
// under different addresses. All fields are zero if the store does not respond.
type Observation struct {
	// Witness is a value that two brokers compare to check that they use the same remote store. It
	// is set only if this broker has write access.
	//
	// An object in the store lists the broker processes that may write there. Witness is the
	// incarnation id of the first listed process that is running and registered.
	//
	// Suppose that broker A uses the store, and broker B uses a copy of it. To get write access to
	// the copy, B had to mark all other processes as stopped there. So B reports another value than
	// A.
	Witness string
	// Missed is set if the last check found that this cluster does not own the remote store. It is
	// the approximate time of that check.
	Since time.Time
	// Missed is the approximate time at which the broker last checked who owns the remote store. It
	// is set only if the store did not name this cluster as the owner.
	Missed time.Time
}

// Observation summarizes what this broker found when it last read the object that names the owner
// of the remote store. It does no I/O.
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
