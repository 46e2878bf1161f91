package replica

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// preferredReplica returns a follower that the client should read from (KIP-392,
// RackAwareReplicaSelector). The follower must be in the client's rack, be in sync, and have the
// requested offset. It returns nil if there is none, or if the leader itself is in the client's
// rack.
func (ld *leader) preferredReplica(c *ClientRead, offset int64) *int32 {
	m := ld.p.manager
	if c.Rack == "" || !m.SendsToNearest() {
		return nil
	}
	image := m.current.Load()
	if own := image.Broker(ld.p.nodeID); own == nil || inRack(own, c.Rack) {
		return nil
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()
	var best *remoteReplica
	var found int32
	for _, id := range ld.isr { // a replica that is not in sync may fall behind further
		r := ld.remote[id]
		if r == nil || r.endOffset < offset || r.startOffset > offset || !isNear(image.Broker(id), c) {
			continue
		}
		if best == nil || r.endOffset > best.endOffset || r.endOffset == best.endOffset && r.lastCaughtUp.After(best.lastCaughtUp) {
			best, found = r, id
		}
	}
	if best == nil {
		return nil
	}
	return new(found)
}

// SendsToNearest reports whether this broker sends consumers to a follower in their rack.
func (m *Manager) SendsToNearest() bool { return m.o.Nearest != nil && m.o.Nearest() }

// reviewNearest wakes the consumers' waiting fetches, so that they check again for a preferred read
// replica. It is called, for example, when the ISR or a follower's position changes.
func (p *Partition) reviewNearest() {
	if p.manager.SendsToNearest() {
		p.wakeClients()
	}
}

// reviewNearest wakes the consumers' waiting fetches on all partitions, so that they check again
// for a preferred read replica. A broker in their rack may be back online.
func (m *Manager) reviewNearest() {
	if m.SendsToNearest() {
		m.All((*Partition).wakeClients)
	}
}

func inRack(b *metadata.Broker, rack string) bool { return b.Rack != nil && *b.Rack == rack }

// isNear reports whether a broker is in the client's rack and has the listener that the client
// uses.
func isNear(b *metadata.Broker, c *ClientRead) bool {
	if !b.IsActive() || !inRack(b, c.Rack) {
		return false
	}
	_, ok := b.Endpoint(c.Listener)
	return ok
}

// following returns the log if this replica is a follower that may serve the client, and otherwise
// nil.
//
// A follower with a full disk may not, because it receives no new records. If it is the former
// leader, some clients would keep fetching from it until they get an error.
func (p *Partition) following(o *ReadOptions) *log.Log {
	if r := p.role.Load(); o.Client == nil || r.follower == nil || r.follower.staysOut || r.gone || r.offline || p.diskHangs() {
		return nil
	}
	return p.log.Load()
}

// readFollower serves a consumer's fetch from a follower (KIP-392), up to the high watermark that
// the follower knows. The handled result is false if this broker is not a follower of the
// partition.
//
// An offset that the follower does not have yet is out of range, even if the leader has committed
// it. The consumer then retries the same offset at the leader.
func (p *Partition) readFollower(o *ReadOptions) (res ReadResult, handled bool, err error) {
	r := p.role.Load()
	l := p.following(o)
	if l == nil {
		return res, false, nil
	}
	if err := p.checkEpoch(r, o.LeaderEpoch); err != nil {
		return res, true, err
	}
	res = ReadResult{LogStartOffset: l.StartOffset(), LastStableOffset: l.LastStableOffset(), HighWatermark: l.HighWatermark()}
	if o.LastFetchedEpoch != NoEpoch {
		if d, err := p.diverging(l.EndOffsetForEpoch, r.leaderEpoch, o.Offset, o.LastFetchedEpoch); err != nil || d != nil {
			res.Diverging = d
			return res, true, err
		}
	}
	if end := l.EndOffset(); o.Offset < res.LogStartOffset || o.Offset > end {
		return res, true, fmt.Errorf("%w: %s-%d: %d, this follower's log has %d to %d",
			log.ErrOffsetOutOfRange, p.topic, p.index, o.Offset, res.LogStartOffset, end)
	}
	limit := res.HighWatermark
	if o.Committed {
		limit = min(limit, res.LastStableOffset)
	}
	if o.Offset >= limit || o.MaxBytes <= 0 && !o.AtLeastOne {
		return res, true, nil
	}
	err = p.readRecords(l, o, limit, &res)
	return res, true, err
}
