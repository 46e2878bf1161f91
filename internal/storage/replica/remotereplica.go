package replica

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
)

// remoteReplica is the leader's view of a follower, as learned from its fetches. leader.mu guards
// it.
//
// A follower can lose records after it has fetched them. The leader must then forget the follower's
// fetch offset. There are four cases:
//
//   - The follower restarts, and may lose unsynced records. The leader sees a new broker epoch
//     (KIP-903).
//   - The follower's disk is replaced, or the replica moves to another disk. The leader sees a new
//     log directory.
//   - The follower discards a damaged log, and starts over, perhaps in the same directory. The
//     controller raises the leader epoch, so a delayed fetch from before is refused.
//   - A reassignment deletes the replica, and a later one adds it back. The controller raises the
//     leader epoch, so the leader notices even if both changes arrive in one metadata update.
type remoteReplica struct {
	endOffset   int64         // endOffset is the last fetch offset, or -1 before the first fetch.
	startOffset int64         // startOffset is the follower's log start offset, or -1 if unknown.
	brokerEpoch int64         // brokerEpoch comes from the last fetch, or is noBrokerEpoch.
	dir         metadata.UUID // log directory of the follower's log; zero if unknown
	// connection is the serial number of the newest connection on which the follower has sent a
	// fetch offset. See ErrOldConnection.
	connection uint64
	lost       bool // lost is set if the metadata marks the follower's log as lost.

	lastFetch    time.Time // lastFetch is the time of the last fetch; in a stream, of a recent fetch.
	lastEnd      int64     // lastEnd is the leader's log end offset at lastFetch.
	lastCaughtUp time.Time // lastCaughtUp is when the follower last had all records, or zero.
	// refusedUntil is when the follower may be proposed for the ISR again after the controller has
	// refused it.
	refusedUntil time.Time
}

// These values stand in for a follower's broker epoch. noBrokerEpoch means that the follower has
// not fetched yet. unknownBrokerEpoch means that it uses a Fetch version below 15, which has no
// broker epoch to check.
const (
	noBrokerEpoch      int64 = -2
	unknownBrokerEpoch int64 = -1
)

func newRemoteReplica() *remoteReplica {
	return &remoteReplica{endOffset: -1, startOffset: -1, brokerEpoch: noBrokerEpoch, lastEnd: -1}
}

// caughtUp reports whether the follower is in sync: it has all records, or had them within the
// allowed lag.
func (r *remoteReplica) caughtUp(end int64, now time.Time, lag time.Duration) bool {
	return r.endOffset == end || now.Sub(r.lastCaughtUp) <= lag
}

// fetched records a follower's fetch at the given offset. The end argument is the leader's log end
// offset.
//
// Under steady writes, a follower may never reach the current log end. So it is enough to reach the
// offset at which the leader's log ended at the previous fetch. The follower then counts as caught
// up as of that fetch.
//
// In a stream, the previous fetch is less than a round trip ago, so no follower could reach its
// offset in time. That offset therefore stays the goal while the records below it are on their way.
// sentUpTo is how far the leader has sent.
func (r *remoteReplica) fetched(offset, sentUpTo, end int64, now time.Time) {
	switch {
	case offset >= end:
		r.lastCaughtUp = later(r.lastCaughtUp, now)
	case offset >= r.lastEnd:
		r.lastCaughtUp = later(r.lastCaughtUp, r.lastFetch)
	}
	r.endOffset = offset
	if offset < r.lastEnd && r.lastEnd <= sentUpTo {
		return
	}
	r.lastEnd = max(r.lastEnd, end)
	r.lastFetch = now
}

// lose forgets how far a follower has fetched, after the follower has lost its log. Its new log
// starts empty, and only a new fetch can show that it has records.
func (r *remoteReplica) lose() {
	r.endOffset, r.lastEnd, r.lastCaughtUp = -1, -1, time.Time{}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// admit returns the state of the fetching follower, or an error if it may not fetch. The follower
// must be a replica of the partition, and its broker epoch must not be stale (KIP-903). Otherwise a
// delayed fetch could acknowledge records that the follower has since lost in a restart. ld.mu is
// held.
func (ld *leader) admit(f *ReplicaRead, epoch int32) (*remoteReplica, error) {
	r := ld.remote[f.ID]
	if r == nil {
		// The fetching broker is not a replica according to this leader, but it may have seen a
		// newer assignment. As in Kafka, return an error that makes it retry.
		if epoch != NoEpoch {
			return nil, fmt.Errorf("%w: %s-%d: broker %d is not one of its replicas", ErrUnknownEpoch, ld.p.topic, ld.p.index, f.ID)
		}
		return nil, fmt.Errorf("%w: %s-%d: broker %d is not one of its replicas", ErrNotLeader, ld.p.topic, ld.p.index, f.ID)
	}
	if f.BrokerEpoch == unknownBrokerEpoch {
		return r, nil
	}
	known := r.brokerEpoch
	if b := ld.p.manager.broker(f.ID); b != nil {
		known = max(known, b.Epoch)
	}
	if known > f.BrokerEpoch {
		return nil, fmt.Errorf("%w: %s-%d: broker %d fetches with broker epoch %d, its epoch is %d",
			ErrNotLeader, ld.p.topic, ld.p.index, f.ID, f.BrokerEpoch, known)
	}
	return r, nil
}

// mayFetch returns an error if the follower may not fetch, for example because it is not a replica
// or has a stale broker epoch. It locks ld.mu.
func (ld *leader) mayFetch(f *ReplicaRead, epoch int32) error {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	_, err := ld.admit(f, epoch)
	return err
}

// ErrOldConnection refuses a follower's fetch that arrives on an old connection, and has a higher
// offset than the follower has sent on a newer one. The fetch was probably delayed, and the
// follower may have truncated its log since. Accepting it could irrevocably raise the high
// watermark past records that the follower lacks.
//
// The caller must close the old connection, in case the fetch was not delayed after all. The
// follower may have handed the partition to another of its fetchers, which has an older connection.
// Closing makes that fetcher reconnect, so that its fetches are accepted again.
var ErrOldConnection = fmt.Errorf("%w: the follower fetches on a newer connection", ErrNotLeader)

// fetched notes that a follower has all records below offset. This may raise the high watermark,
// complete the requests that wait for it, and start an ISR expansion.
func (ld *leader) fetched(f *ReplicaRead, epoch int32, offset, end int64) (movedBack bool, err error) {
	now := ld.p.manager.now()
	ld.mu.Lock()
	if ld.resigned {
		ld.mu.Unlock()
		return false, ld.p.errorf(ErrNotLeader)
	}
	r, err := ld.admit(f, epoch)
	if err != nil {
		ld.mu.Unlock()
		return false, err
	}
	if f.Connection < r.connection && offset > r.endOffset {
		ld.mu.Unlock()
		return false, ld.p.errorf(ErrOldConnection)
	}
	r.connection = max(r.connection, f.Connection)
	movedBack = offset < r.endOffset
	wasBehind := r.endOffset < ld.log.Load().HighWatermark()
	r.fetched(offset, f.SentUpTo, end, now)
	r.startOffset = max(r.startOffset, f.LogStartOffset)
	r.brokerEpoch, r.dir = f.BrokerEpoch, f.Dir
	var todo effects
	ld.settle(now, &todo)
	ld.expand(now, &todo)
	ld.mu.Unlock()
	ld.runEffects(&todo)
	if wasBehind {
		ld.p.reviewNearest()
	}
	return movedBack, nil
}

// eligible reports whether a follower may join the ISR. ld.mu is held. The conditions are:
//   - Its broker is unfenced and not shutting down.
//   - Its last fetch came from the broker process that is registered now.
//   - It has not lost its log since that fetch.
func (ld *leader) eligible(id int32, r *remoteReplica) bool {
	b := ld.p.manager.broker(id)
	return b.IsActive() && ld.hasLog(b, r) && (r.brokerEpoch == unknownBrokerEpoch || r.brokerEpoch == b.Epoch)
}

// assign updates ld.remote to match the partition's replica list. It adds the new followers, and
// removes those that are no longer replicas. ld.mu is held.
func (ld *leader) assign(mp *metadata.Partition) {
	now := ld.p.manager.now()
	for _, id := range mp.Replicas {
		if id == ld.p.nodeID {
			continue
		}
		r := ld.remote[id]
		if r == nil {
			r = newRemoteReplica()
			if slices.Contains(mp.ISR, id) {
				// Give a member of the ISR the full lag time to send its first fetch.
				r.lastCaughtUp = now
			}
			ld.remote[id] = r
		}
		lost := ld.p.manager.broker(id).HasLost(mp.Dir(id))
		if lost && !r.lost {
			r.lose()
		}
		r.lost = lost
	}
	for id := range ld.remote {
		if !slices.Contains(mp.Replicas, id) {
			delete(ld.remote, id)
		}
	}
}

// hasLog reports whether a follower still has the log that it had when it last fetched. The leader
// assumes so unless the metadata shows that the follower's log directory is offline or has changed.
func (ld *leader) hasLog(b *metadata.Broker, r *remoteReplica) bool {
	image := ld.p.manager.current.Load()
	if image == nil {
		return true
	}
	mp := image.Partition(ld.p.topic, ld.p.index)
	if mp == nil {
		return true
	}
	dir := mp.Dir(b.ID)
	return b.IsOnlineDir(dir) && (dir.IsReserved() || r.dir.IsZero() || dir == r.dir)
}
