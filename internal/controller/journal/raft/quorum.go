package raft

import (
	"context"
	"math"
	"slices"

	"gregor/internal/base/memory"
	"gregor/internal/controller/journal"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// replica is the leader's record of the progress of another voter or an observer. It is not
// replicated to other nodes.
type replica struct {
	offset         int64 // offset is the next offset that the replica needs.
	lastFetchMs    int64
	lastCaughtUpMs int64
	end            int64 // end is the high watermark at the observer's last fetch.
	followsIn      int32 // followsIn is the last epoch in which the voter accepted entries.
}

// observerMs is how long DescribeQuorum still lists an observer after its last fetch, as in Kafka.
const observerMs = 5 * 60 * 1000

// noteProgress updates a follower's progress if m responds to this leader's append or heartbeat.
func (e *eventLoop) noteProgress(m *pb.Message) {
	if !e.isLeader || m.GetTerm() != uint64(e.quorum.LeaderEpoch) || m.GetType() != pb.MsgAppResp && m.GetType() != pb.MsgHeartbeatResp {
		return
	}
	id, now := nodeID(m.GetFrom()), e.o.Now().UnixMilli()
	r := e.replicas[id]
	if r == nil {
		r = &replica{lastCaughtUpMs: -1}
		e.replicas[id] = r
	}
	if m.GetType() == pb.MsgAppResp && !m.GetReject() {
		r.offset = e.log.OffsetAfter(m.GetIndex())
		e.noteFollower(r)
	}
	if r.offset >= e.log.EndOffset() {
		r.lastCaughtUpMs = now
	}
	r.lastFetchMs = now
}

// Describe implements journal.Quorum. It waits for the engine's goroutine, so a Handler must not
// call it.
func (e *Engine) Describe() journal.QuorumState {
	q := journal.QuorumState{Leader: -1}
	if err := e.do(context.Background(), func(loop *eventLoop) error { q = loop.describe(); return nil }); err != nil {
		s := e.Status()
		q = journal.QuorumState{Leader: -1, Epoch: s.Epoch, HighWatermark: s.Committed}
		for _, v := range e.Voters() {
			q.Voters = append(q.Voters, unknownProgress(v))
		}
	}
	return q
}

func (e *eventLoop) describe() journal.QuorumState {
	s, now := e.shared.status, e.o.Now().UnixMilli()
	q := journal.QuorumState{Leader: s.Leader, Epoch: s.Epoch, HighWatermark: s.Committed, KRaftVersion: e.voters.Version}
	match := map[int32]int64{}
	if e.isLeader {
		e.node.WithProgress(func(id uint64, _ etcd.ProgressType, p tracker.Progress) {
			if p.Match > 0 {
				match[nodeID(id)] = e.log.OffsetAfter(p.Match)
			}
		})
	}
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	for _, v := range e.voters.Voters {
		r := unknownProgress(v)
		if v.DirectoryID == (journal.DirectoryID{}) {
			r.DirectoryID = e.shared.directoryIDs[v.ID]
		}
		if v.ID == e.o.NodeID {
			r.DirectoryID, r.LogEndOffset = e.o.DirectoryID, s.EndOffset
			if e.isLeader {
				r.LastFetchMs, r.LastCaughtUpMs = now, now
			}
		} else if e.isLeader {
			if offset, ok := match[v.ID]; ok {
				r.LogEndOffset = offset
			}
			if seen := e.replicas[v.ID]; seen != nil {
				r.LastFetchMs, r.LastCaughtUpMs = seen.lastFetchMs, seen.lastCaughtUpMs
			}
		}
		q.Voters = append(q.Voters, r)
	}
	for key, o := range e.shared.observers {
		v := e.voters.Find(key.ID)
		if now-o.lastFetchMs > observerMs || v != nil && (v.DirectoryID == key.DirectoryID || v.DirectoryID == journal.DirectoryID{}) {
			delete(e.shared.observers, key)
		} else if e.isLeader {
			q.Observers = append(q.Observers, journal.ReplicaState{
				ID:             key.ID,
				DirectoryID:    key.DirectoryID,
				LogEndOffset:   o.offset,
				LastFetchMs:    o.lastFetchMs,
				LastCaughtUpMs: o.lastCaughtUpMs,
			})
		}
	}
	slices.SortFunc(q.Observers, func(a, b journal.ReplicaState) int { return int(a.ID) - int(b.ID) })
	return q
}

// Voters implements journal.Quorum.
func (e *Engine) Voters() []journal.Voter {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return slices.Clone(e.shared.voters.Voters)
}

// ReadLog implements journal.Quorum. A reader whose position is before the end of the newest
// snapshot is referred to that snapshot.
func (e *Engine) ReadLog(from journal.FetchPosition, maxBytes int) (journal.LogRead, error) {
	s := e.Status()
	r, err := e.reader.Fetch(s, from, s.Committed, min(maxBytes, e.observerShare()))
	if maxBytes == oneBatch && r.Snapshot != nil && from.Offset < r.Snapshot.End {
		if b := e.reader.OlderBatch(from.Offset); b != nil {
			r.Records, r.Snapshot = b, nil
		}
	}
	return r, err
}

// observersBytes is the byte budget for fetch responses, which is divided evenly among the
// observers. The budget is shared because all observers fetch at once after a large change.
const observersBytes = 64 << 20

// observerShare returns the size limit for a response to one observer. The response's first batch
// may exceed the limit.
func (e *Engine) observerShare() int {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return memory.Fit(observersBytes) / max(len(e.shared.observers), 1)
}

// oneBatch is a special fetch size. An observer uses it to request a single batch, which it
// compares with its own log. For this size, ReadLog returns the batch even if the newest snapshot
// covers its offset, provided that its segment still exists.
const oneBatch = 1

// ReadSnapshot implements journal.Quorum.
func (e *Engine) ReadSnapshot(id journal.SnapshotID, position int64, maxBytes int) ([]byte, int64, error) {
	return e.reader.ReadSnapshot(id, position, maxBytes)
}

// WaitCommitted implements journal.Quorum.
func (e *Engine) WaitCommitted(ctx context.Context, above int64) error {
	leader, epoch := int32(math.MinInt32), int32(0)
	return e.await(ctx, func() bool {
		if leader == math.MinInt32 {
			leader, epoch = e.shared.status.Leader, e.shared.status.Epoch
		}
		return e.shared.status.Committed > above || e.shared.status.Leader != leader || e.shared.status.Epoch != epoch
	})
}

// ObserverFetched implements journal.Quorum.
func (e *Engine) ObserverFetched(id int32, dir journal.DirectoryID, offset, nowMs int64) {
	e.shared.mu.Lock()
	key := journal.VoterKey{ID: id, DirectoryID: dir}
	o := e.shared.observers[key]
	if o == nil {
		if len(e.shared.observers) >= maxObservers {
			e.shared.mu.Unlock()
			return
		}
		o = &replica{lastCaughtUpMs: -1}
		e.shared.observers[key] = o
	}
	// o.end is the high watermark at the time of the observer's previous fetch. If the observer has
	// now reached o.end, it counts as caught up as of that previous fetch (KIP-595).
	switch {
	case offset >= e.shared.status.Committed:
		o.lastCaughtUpMs = nowMs
	case o.lastFetchMs > 0 && offset >= o.end:
		o.lastCaughtUpMs = max(o.lastCaughtUpMs, o.lastFetchMs)
	}
	o.offset, o.lastFetchMs, o.end = offset, nowMs, e.shared.status.Committed
	isAwaited := e.shared.awaited[key] > 0
	e.shared.mu.Unlock()
	// Notify only if ChangeVoters waits for this observer, because notify also wakes the long polls
	// of all other observers. No wake-up is lost: a caller that starts to wait later sees the new
	// offset.
	if isAwaited {
		e.notify()
	}
}

// maxObservers bounds the number of tracked observers, because a client can claim any node id.
const maxObservers = 10_000
