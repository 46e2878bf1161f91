package auto

import (
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/clock"
	"gregor/internal/metadata"
)

// abandonedIntervals determines when a balancing run counts as abandoned: its state in the dynamic
// settings has not changed for abandonedIntervals * balance.auto.interval.ms. By default, that is
// longer than a live run would wait for an unavailable broker.
//
// Mistaking a live run for an abandoned one is harmless, because the cleanup then fails with
// run.ErrBusy.
const abandonedIntervals = 10

// watchMarks starts a goroutine that cleans up after an abandoned balancing run, if the dynamic
// settings in image hold the state of a run. This removes the throttles of an interrupted command,
// even while automatic balancing is off. The caller holds b.mu.
func (b *Balancer) watchMarks(image *metadata.Image) {
	b.marked = nil
	if b.ctx.Err() != nil || leftovers(image) == nil {
		return
	}
	b.marked = image
	if !b.watching {
		b.watching = true
		b.working.Go(b.awaitAbandoned)
	}
}

// markedImage returns the newest metadata image if a balancing run has left its state in the
// dynamic settings. Otherwise there is nothing to clean up: it returns nil, and the calling
// goroutine must exit.
func (b *Balancer) markedImage() *metadata.Image {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.watching = b.marked != nil
	return b.marked
}

func (b *Balancer) awaitAbandoned() {
	var previous, cleanedUp []string
	for b.ctx.Err() == nil {
		image := b.markedImage()
		if image == nil {
			return
		}
		found := leftovers(image)
		isDue := slices.Equal(found, previous) && !slices.Equal(found, cleanedUp)
		if isDue && b.isLowestBroker(image) && b.cleanUpAbandoned() {
			cleanedUp = found
		}
		previous = found
		clock.Sleep(b.ctx, abandonedIntervals*time.Duration(policySettings(b.o.Live.Load()).IntervalMs)*time.Millisecond)
	}
}

func (b *Balancer) isLowestBroker(image *metadata.Image) bool {
	for broker := range image.Brokers() {
		if broker.IsActive() {
			return broker.ID == b.o.NodeID
		}
	}
	return false
}

// cleanUpAbandoned cleans up after an interrupted balancing run, and reports whether it succeeded.
// It removes the run's throttles, and the dynamic settings in which the run stored its state. It
// does nothing while moves of that run are in progress, so that they keep the rate that the
// operator chose.
func (b *Balancer) cleanUpAbandoned() bool {
	client, disconnect := b.o.Connect()
	defer disconnect()
	moves, err := run.Running(b.ctx, client)
	if slices.ContainsFunc(moves, func(m run.Move) bool { return m.Ours }) {
		return false
	}
	if err == nil {
		_, err = run.Execute(b.ctx, client, plan.Goal{}, runOptions(b.o.Live.Load()))
	}
	if err != nil {
		b.o.Logger.Info("the throttles of an unfinished balancing stay for now; gregor balance --cancel removes them",
			"reason", err.Error())
		return false
	}
	b.o.Logger.Info("removed the throttles of an interrupted balancing, because its moves have ended")
	return true
}
