package controlplane

import (
	"time"

	"gregor/internal/base/health"
	"gregor/internal/node/membership"
)

// publishTimeout is how long the broker may take to apply one metadata change before it counts as
// stalled. The value is generous, because a working broker may wait a while for a hung data disk
// before it moves on.
const publishTimeout = 15 * time.Second

// Stall implements Plane.
func (p *parts) Stall() *membership.Stall {
	if since := p.controller.PublishingSince(); !since.IsZero() && time.Since(since) > publishTimeout {
		return &membership.Stall{
			Since: since,
			Cause: "the broker has not finished applying a change of the metadata; one of its disks may hang",
		}
	}
	return nil
}

// Stall implements Plane.
func (q *quorum) Stall() *membership.Stall {
	status, dir := q.journal.Status(), q.o.Live.Load().MetadataDir()
	onlyVoter := len(status.Voters) == 1 && status.Voters[0] == q.o.Member.ID().NodeID
	if since, err := q.disk.Full(); err != nil {
		return &membership.Stall{
			Since:      since,
			Cause:      "the disk of the metadata log is full: " + err.Error(),
			Readable:   true,
			Everywhere: onlyVoter,
		}
	}
	if status.Stall != nil {
		return &membership.Stall{
			Since:      status.Stall.Since,
			Cause:      "the disk of the metadata log in " + dir + " does not answer",
			Everywhere: onlyVoter,
		}
	}
	return q.parts.Stall()
}

// watchStall makes the health board report a problem while stall returns a non-nil result.
func (p *parts) watchStall(stall func() *membership.Stall) {
	p.o.Problems.Watch(func(report health.Report) {
		if s := stall(); s != nil {
			report(health.Problem{Kind: health.MetadataStalled, Detail: s.Cause, Since: s.Since})
		}
	})
}

// activeController returns the id of the active controller, or -1 if it is unknown.
func (p *parts) activeController() int32 {
	status := p.journal.Status()
	if status.Stall != nil {
		return status.Stall.Leader
	}
	return status.Leader
}
