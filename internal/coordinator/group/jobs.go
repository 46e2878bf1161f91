package group

import (
	"context"

	"gregor/internal/coordinator"
)

// outcome is the result of a job.
type outcome interface {
	// apply runs in the event loop as a decision of its own, so it may write records and start jobs. Any number of
	// events may have happened since the job started: it must check that its group is still the same object, and that
	// the result still fits. It is never called on another machine than the one that started the job.
	apply(*Machine)
}

// start runs a computation outside the event loop. run must read only immutable data. See [coordinator.Job] for cost
// and ctx. A caller keeps at most one job in flight for each group and purpose, which bounds the queues.
func (m *Machine) start(cost int64, run func(context.Context) outcome) {
	m.out.Start(coordinator.Job{Cost: cost, Run: func(ctx context.Context) any { return Event{Result: run(ctx)} }})
}
