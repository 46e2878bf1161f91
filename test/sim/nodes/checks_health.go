package nodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
)

// damageReports are the phrases with which a node logs damaged records.
var damageReports = []string{"damaged records found", "replica damaged"}

// checkLogLine fails if a node reports a damaged log. Such a report is always wrong, because the
// simulation never corrupts a synced record.
func (w *world) checkLogLine(p *process, text string) {
	if slices.ContainsFunc(damageReports, func(report string) bool { return strings.Contains(text, report) }) {
		w.violate("an intact log is called damaged: %v: %s", p.machine, text)
	}
}

// forbidFencing checks that none of these brokers is fenced, until allow is called.
func (w *world) forbidFencing(brokers []*machine) (allow func()) {
	ctx, allow := context.WithCancel(w.failed)
	w.goroutines.Go(func() {
		for clock.Sleep(ctx, 20*time.Millisecond) {
			for _, m := range brokers {
				if w.isFenced(m) {
					w.violate("a healthy broker is fenced: %v", m)
				}
			}
		}
	})
	return allow
}

// isFenced reports whether a broker is fenced in the newest metadata that any broker has.
func (w *world) isFenced(m *machine) bool {
	image := w.bootstrap.newestImage()
	return image != nil && image.Broker(m.id) != nil && image.Broker(m.id).Fenced
}

// ready returns the result of the node's readiness probe: /ready, or /ready?restart if restart is
// true.
func (m *machine) ready(restart bool) error {
	if !m.hasStarted() {
		return fmt.Errorf("%v has not started", m)
	}
	if err := m.process.node.Load().Ready(restart); err != nil {
		return fmt.Errorf("%v: %w", m, err)
	}
	return nil
}

// awaitReadiness waits until each node of a cluster in full service allows a restart.
func (w *world) awaitReadiness() {
	for _, m := range w.nodes() {
		w.await("a healthy node is not ready", func() error { return m.ready(true) })
	}
}

// checkReadiness checks the health endpoints once an outage has lasted a while. A fenced broker
// must not be ready, an unaffected node must be ready, and no node may allow a restart while a
// voter is down.
func (w *world) checkReadiness() {
	lacksVoter := slices.ContainsFunc(w.controllers(), func(m *machine) bool { return !m.isRunning() })
	for _, m := range w.nodes() {
		err := w.within(failoverLimit, func() error {
			switch err := m.ready(false); {
			case err == nil && m.isBroker() && w.isFenced(m):
				return fmt.Errorf("%v is ready, but fenced", m)
			case lacksVoter && m.isController() && m.ready(true) == nil:
				return fmt.Errorf("%v allows a restart, but a voter is down", m)
			case !slices.Contains(w.known.interrupted, m) && m.diskFault.Load() == nil:
				return err
			}
			return nil
		})
		if err != nil {
			w.fail("readiness is not true: %v", err)
		}
	}
}
