package membership

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/clock"
)

// currentPoll is how often AwaitCurrent looks whether it may return.
const currentPoll = 20 * time.Millisecond

// AwaitCurrent returns when the active controller has accepted a heartbeat that began after the call, without calling this broker
// fenced, and the broker has applied the metadata that it then knows to be committed. A broker that is cut off never gets that far,
// however long it still takes itself for a leader. committed returns the offset after the last committed record.
func (g *Registration) AwaitCurrent(ctx context.Context, committed func() int64) error {
	called := time.Now()
	signal(g.soon) // with the next regular heartbeat, each caller would wait for seconds
	for !g.contact.confirmedSince(called) {
		if !clock.Sleep(ctx, currentPoll) {
			return fmt.Errorf("the controller has not confirmed that this broker is in service: %w", ctx.Err())
		}
	}
	target := committed()
	for g.image().Offset()+1 < target {
		if !clock.Sleep(ctx, currentPoll) {
			return fmt.Errorf("this broker has not applied the metadata up to offset %d: %w", target, ctx.Err())
		}
	}
	return nil
}

// confirm notes that a heartbeat that began at a time has found the broker in service.
func (c *contact) confirm(began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = began
}

func (c *contact) confirmedSince(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.confirmed.Before(t)
}
