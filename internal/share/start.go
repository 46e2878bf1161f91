package share

import (
	"context"
	"errors"
	"time"

	"gregor/internal/replica"
)

// settingsPatience is how long a new partition waits for the controller. It outlasts a failover, also with ZooKeeper's sessions.
const settingsPatience = 20 * time.Second

// chooseStart returns the start of a new partition.
//
// The group never gets the records before that start, and users set share.auto.offset.reset right before they start the first
// consumer. So a leader skips records only after it has brought its metadata up to date. It finds the offset first, so that records
// which arrive during the wait are delivered. If no controller answers, the known settings apply, as they always do in Apache Kafka.
func (p *partition) chooseStart() (int64, error) {
	known := p.settings()
	start, err := p.firstOffset(known)
	if err != nil || !p.hasRecordsBefore(start) {
		return start, err
	}
	ctx, cancel := context.WithTimeout(p.ctx, settingsPatience)
	defer cancel()
	err = p.m.o.AwaitMetadata(ctx)
	if p.ctx.Err() != nil {
		return 0, errStale
	}
	if err != nil && p.mayLog("unconfirmed settings") {
		p.logger().Warn("a share group starts with the last known share.auto.offset.reset; if you have just changed that, reset the group's offsets",
			"error", err)
	}
	current := p.settings()
	if current.Earliest == known.Earliest && current.Back == known.Back && current.ReadCommitted == known.ReadCommitted {
		return start, nil
	}
	return p.firstOffset(current)
}

func (p *partition) hasRecordsBefore(offset int64) bool {
	log := p.replica.Log()
	return log != nil && log.StartOffset() < offset
}

// firstOffset returns where share.auto.offset.reset lets a new partition start.
func (p *partition) firstOffset(s *Settings) (int64, error) {
	isolation := replica.ReadUncommitted
	timestamp := replica.LatestTimestamp
	if s.ReadCommitted {
		isolation = replica.ReadCommitted
	}
	if s.Earliest {
		timestamp = replica.EarliestTimestamp
	} else if s.Back > 0 {
		timestamp = max(time.Now().Add(-s.Back).UnixMilli(), 0)
	}
	ctx, cancel := context.WithTimeout(p.ctx, remoteTimeout)
	defer cancel()
	found, err := p.replica.ListOffsetWaiting(ctx, timestamp, isolation, replica.NoEpoch)
	if err != nil && ctx.Err() != nil { // the next request tries again
		return 0, errStale
	}
	if err == nil && found.Offset < 0 {
		found, err = p.replica.ListOffset(replica.LatestTimestamp, isolation, replica.NoEpoch)
	}
	if errors.Is(err, replica.ErrOffsetNotAvailable) { // a new leader; share consumers retry after this error, but not after that one
		err = replica.ErrNotLeader
	}
	return found.Offset, err
}
