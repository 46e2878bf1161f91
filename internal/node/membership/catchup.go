package membership

import (
	"context"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
)

// catchUpCheck is how often a dedicated controller checks whether it has caught up.
const catchUpCheck = 50 * time.Millisecond

// hasCaughtUp reports whether the applied metadata is current enough for a starting node. The
// target is the lowest high watermark that a leader has reported. It never rises, because the node
// might then never catch up with a busy log.
func (m *Member) hasCaughtUp(applied *metadata.Image) bool {
	committed := (*m.journal.Load()).Status().LeaderCommitted
	if committed < m.catchUpTarget || m.catchUpTarget < 0 {
		m.catchUpTarget = committed
	}
	return m.catchUpTarget >= 0 && applied.Offset()+1 >= m.catchUpTarget
}

// WithCurrentMetadata runs a step of the start that must not judge by outdated metadata. Call it
// once, after AwaitMetadata. A dedicated controller starts without a quorum, so its step may run
// later, in the background. An error then stops the node.
func (m *Member) WithCurrentMetadata(ctx context.Context, image func() *metadata.Image, step func(context.Context) error) error {
	if m.facts.Settings.Roles.Broker || m.hasCaughtUp(image()) {
		return step(ctx)
	}
	m.lateStep.Go(func() {
		for !m.hasCaughtUp(image()) {
			if !clock.Sleep(m.ctx, catchUpCheck) {
				return
			}
		}
		m.lateError = step(m.ctx)
		if m.lateError != nil && m.ctx.Err() == nil {
			m.o.Fail(m.lateError)
		}
	})
	return nil
}
