package fetch

import (
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/replica"
)

// followerPartition is the additional state of a partition in a follower's session.
type followerPartition struct {
	newPosition bool // the follower's latest fetch offset has yet to be passed to the partition
	// awaitsPosition is set after an answer that the follower must react to with a new position.
	// Until then, the partition gets no further answer.
	awaitsPosition bool
	// sentUpTo is the offset below which a stream has sent the records since the follower opened
	// the partition, or 0.
	sentUpTo int64
	// offsetsRead holds the log's offsets from before the last read for a stream.
	offsetsRead logOffsets
	// throttled is set if the leader's last read for this follower returned no records. If the log
	// does have records for the follower, the replication throttle must be holding them back. So
	// the follower's long poll keeps waiting until the partition changes again.
	throttled  bool
	isHeldBack bool // the partition is in stream.heldBack
}

// logOffsets holds the offsets that a follower adopts from its leader.
type logOffsets struct{ start, highWatermark int64 }

func offsetsOf(partition *replica.Partition) logOffsets {
	if partition != nil {
		if l := partition.Log(); l != nil {
			return logOffsets{l.StartOffset(), l.HighWatermark()}
		}
	}
	return logOffsets{}
}

// isUrgent reports whether the difference between two states of a log is reason enough for a
// stream's response. A new log start always is, because DeleteRecords waits for the followers. A
// throttled follower is out of sync, so no consumer is sent to it, and its high watermark can wait.
func (c *Call) isUrgent(p *sessionPartition, before, now logOffsets) bool {
	if now.start != before.start {
		return true
	}
	if !c.isEager || now.highWatermark == before.highWatermark {
		return false
	}
	return p.replica == nil || !p.replica.Throttles(p.session.followerID)
}

// noteSent decides from where a follower's partition continues after an answer.
func (p *sessionPartition) noteSent(in *part, answer *wire.FetchPartition) {
	switch {
	case answer.Diverging != nil:
		p.awaitsPosition = true
	case answer.ErrorCode != 0:
		// A stream would use up all its requests by repeating the error. Other followers may
		// expect the repetition, and send no new position.
		p.awaitsPosition = p.session.stream != nil
	case answer.Records == nil:
	case in.options.Replica.Streams:
		p.sentUpTo = in.next
	default:
		p.awaitsPosition = true
	}
}

func (s *session) isFollower() bool { return s.followerID != noFollower }

// reportAgainElsewhere runs on the leader, after a fetch has lowered the offsets recorded for a
// follower. It makes the follower's other fetch sessions record their offsets for these partitions
// again. Otherwise this could happen:
//
//  1. A delayed fetch arrives on a connection that the follower has abandoned. Its old offset
//     overwrites the current one.
//  2. The partition is idle, so the follower's incremental fetches do not repeat its offset.
//  3. The follower seems to lag, and leaves the ISR.
//  4. The ISR is now too small to accept records, so the partition stays idle forever.
//
// Kafka avoids the problem by recording all offsets of a session with every fetch. In gregor only
// lowered offsets need correcting, because a delayed fetch is not allowed to raise an offset
// ([replica.ErrOldConnection]).
func (c *Call) reportAgainElsewhere(keys []ident.PartitionKey) {
	for _, s := range c.service.sessions.ofFollower(c.follower.ID) {
		if s == c.session {
			continue
		}
		s.mu.Lock()
		for _, key := range keys {
			if p := s.partitions[key]; p != nil {
				s.reportAgain(p)
				s.markChanged(p)
			}
		}
		parked := s.parked
		s.mu.Unlock()
		if parked != nil && parked.idle {
			parked.end(woken)
		}
	}
}

// dropSuperseded discards a follower's Fetch request and its session, and closes its connection. It
// is called when the follower already fetches on a newer connection.
func (c *Call) dropSuperseded(answers []wire.FetchPartition) {
	closeRecords(answers)
	c.releaseParts()
	if c.session != nil {
		c.service.sessions.drop(c.session.id)
	}
	c.request.DropConn("the follower fetches on a newer connection")
}
