package group

import (
	"context"

	"gregor/internal/coordinator"
)

// outcome is the result of a computation that startJob has run outside the event loop.
type outcome interface {
	// apply runs in the event loop as a separate decision, so it may write records and start jobs.
	// It is only called on the machine that started the job. Other events may have happened since
	// then, so apply must check that its group is still the same object, and that the result is
	// still valid.
	apply(*Machine)
}

// startJob runs a computation outside the event loop. run must read only immutable data. See
// [coordinator.Job] for cost and ctx. A caller keeps at most one job in flight for each group and
// purpose, which bounds the queues.
func (m *Machine) startJob(cost int64, run func(context.Context) outcome) {
	m.out.Start(coordinator.Job{Cost: cost, Run: func(ctx context.Context) any { return Event{Result: run(ctx)} }})
}
