package replica

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
)

// remoteReplica is the state of a follower, as its fetches show it. The leader's mutex guards it.
//
// A fetch says something about one copy of the log only. Another copy may lack all records. So the leader discards the state
// when the copy may have changed:
//
// - A restarted process has another broker epoch, and may have lost records that were not on disk (KIP-903).
//
// - A log in another directory is another copy: the disk was replaced, or the replica was moved.
//
// - A damaged copy is reported as lost and created again, perhaps in the same directory. The controller then raises the leader
// epoch, so a late fetch of the old copy is refused. See also [remoteReplica.lose].
//
// - A replica that is reassigned away is removed. The controller then raises the leader epoch too, so this also works if the
// leader learns of a reassignment away and back at the same time.
type remoteReplica struct {
	endOffset   int64         // -1 until it has fetched
	startOffset int64         // -1 until it is known
	brokerEpoch int64         // of the process that fetches; noBrokerEpoch until it has fetched
	dir         metadata.UUID // log directory of the follower's log; zero if unknown
	connection  uint64        // the latest one on which it has sent a position
	lost        bool          // the metadata says that the copy is lost

	lastFetch    time.Time // when it fetched last
	lastEnd      int64     // the leader's log end then
	lastCaughtUp time.Time // last time when it had all records of the leader; zero: never
	refusedUntil time.Time // not proposed before this time: the controller has refused it
}

// Special values of a broker epoch. Followers with Fetch before version 15 send none, and are not checked.
const (
	noBrokerEpoch      int64 = -2
	unknownBrokerEpoch int64 = -1
)

func newRemoteReplica() *remoteReplica {
	return &remoteReplica{endOffset: -1, startOffset: -1, brokerEpoch: noBrokerEpoch, lastEnd: -1}
}

// caughtUp reports whether the follower is in sync: it has all records, or had them within the allowed lag.
func (r *remoteReplica) caughtUp(end int64, now time.Time, lag time.Duration) bool {
	return r.endOffset == end || now.Sub(r.lastCaughtUp) <= lag
}

// fetched updates the state after a fetch from an offset, when the leader's log ended at end. A follower that is always a
// little behind is in sync too: it has caught up with the log end of its previous fetch.
func (r *remoteReplica) fetched(offset, end int64, now time.Time) {
	switch {
	case offset >= end:
		r.lastCaughtUp = later(r.lastCaughtUp, now)
	case offset >= r.lastEnd:
		r.lastCaughtUp = later(r.lastCaughtUp, r.lastFetch)
	}
	r.endOffset = offset
	r.lastEnd = max(r.lastEnd, end)
	r.lastFetch = now
}

// lose discards the follower's position: its log is lost, and the next one begins empty. Only a fetch can show that it has
// records.
func (r *remoteReplica) lose() {
	r.endOffset, r.lastEnd, r.lastCaughtUp = -1, -1, time.Time{}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// admit returns an error if a follower may not fetch. It must be assigned, and no newer process of its broker may be known
// (KIP-903): the log may have lost records since. ld.mu is held.
func (ld *leader) admit(f *ReplicaRead, epoch int32) (*remoteReplica, error) {
	r := ld.remote[f.ID]
	if r == nil {
		// The follower may know of a newer assignment than this leader. It tries again after this error, as with Kafka.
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
		return nil, fmt.Errorf("%w: %s-%d: broker %d fetches with broker epoch %d, its epoch is %d", ErrNotLeader, ld.p.topic, ld.p.index, f.ID, f.BrokerEpoch, known)
	}
	return r, nil
}

// mayFetch is admit without the mutex.
func (ld *leader) mayFetch(f *ReplicaRead, epoch int32) error {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	_, err := ld.admit(f, epoch)
	return err
}

// ErrOldConnection refuses a fetch that would raise a follower's position, although the follower has sent a position on a later
// connection. Such a fetch is usually late, and the follower may have truncated its log since. A correction afterwards would not
// do: the high watermark rises at once, over records that the follower lacks.
//
// The caller closes the connection. If the follower still uses it, because the partition has moved to another of its fetchers, it
// then opens a new one, whose positions count.
var ErrOldConnection = fmt.Errorf("%w: the follower fetches on a newer connection", ErrNotLeader)

// fetched updates the position of a follower, which has all records below offset. It raises the high watermark, answers
// requests and extends the ISR before it returns.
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
	wasBehind := r.endOffset < ld.log.HighWatermark()
	r.fetched(offset, end, now)
	r.startOffset = max(r.startOffset, f.LogStartOffset)
	r.brokerEpoch, r.dir = f.BrokerEpoch, f.Dir
	var todo effects
	ld.settle(now, &todo)
	ld.expand(now, &todo)
	ld.mu.Unlock()
	ld.do(&todo)
	if wasBehind {
		ld.p.reviewNearest()
	}
	return movedBack, nil
}

// eligible reports whether a follower may be in the ISR: its broker is alive and not shutting down, it is the process that
// fetches, and it still has the log of those fetches. ld.mu is held.
func (ld *leader) eligible(id int32, r *remoteReplica) bool {
	b := ld.p.manager.broker(id)
	return b != nil && !b.Fenced && !b.ShuttingDown && ld.hasLog(b, r) && (r.brokerEpoch == unknownBrokerEpoch || r.brokerEpoch == b.Epoch)
}

// assign creates a remoteReplica for each new follower of an assignment, and removes the others. ld.mu is held.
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
				r.lastCaughtUp = now // it has the allowed lag to send a fetch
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

// hasLog reports whether a broker still has the log of its last fetch, as far as is known: its directory works, and is the one
// in the metadata.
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
