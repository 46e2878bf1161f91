package group

import (
	"context"

	"gregor/internal/coordinator"
)

// outcome is the result of a computation that startJob has run outside the event loop.
type outcome interface {
	// apply uses the result of a background job. It runs in the event loop of the Machine that
	// started the job, and may write records and start jobs. Other events may have been handled
	// while the job ran. So apply must check that its group has not been replaced, and that the
	// result is still valid.
	apply(*Machine)
}

// startJob calls the given function outside the event loop, so the function must read only
// immutable data. The cost is an estimate of its running time; see [coordinator.Job]. To keep the
// job queues bounded, each group must have at most one job of each kind in flight.
func (m *Machine) startJob(cost int64, run func(context.Context) outcome) {
	m.out.Start(coordinator.Job{Cost: cost, Run: func(ctx context.Context) any { return Event{Result: run(ctx)} }})
}
