package controller

import "time"

// Step handles all queued events, and reports whether there were any. It also returns how long to
// wait before calling Tick, or 0 if the previous deadline still applies. Like all methods in this
// file, Step requires Options.Stepped.
func (c *Controller) Step() (next time.Duration, did bool) {
	select {
	case <-c.wake:
		if !c.stopped {
			var ok bool
			next, ok = c.turn()
			c.stopped = !ok
		}
		return next, true
	default:
		return 0, false
	}
}

// Tick lets the controller handle timeouts, and returns the time until the next Tick.
func (c *Controller) Tick() time.Duration { return c.tick() }

// StepLoader handles all events queued for the metadata loader, and reports whether there were any.
func (c *Controller) StepLoader() bool { return c.loader.step() }

func (l *loader) step() bool {
	select {
	case <-l.wake:
		if !l.ended {
			l.turn()
		}
		return true
	default:
		return false
	}
}
