package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"sort"

	"gregor/internal/controller/journal"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// replica is the leader's state of another node. Each new leader starts without it.
type replica struct {
	offset         int64 // the next offset that it needs
	lastFetchMs    int64
	lastCaughtUpMs int64
	end            int64 // this node's log end at its last fetch
	followsIn      int32 // the last epoch in which it has accepted entries as a voter
}

// observerMs is how long a silent observer is still listed, as in Kafka.
const observerMs = 5 * 60 * 1000

// heard stores that a voter follows this leader.
func (e *Engine) heard(m *pb.Message) {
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
		r.offset = e.offsetAfter(m.GetIndex())
		e.noteFollower(r)
	}
	if r.offset >= e.log.endOffset() {
		r.lastCaughtUpMs = now
	}
	r.lastFetchMs = now
}

// offsetAfter returns the offset after the batch with a Raft index, within the limits of the table.
func (e *Engine) offsetAfter(index uint64) int64 {
	switch {
	case index < e.log.first:
		return e.log.snapshot.end
	case index > e.log.lastIndex():
		return e.log.endOffset()
	}
	return e.log.at(index).next()
}

// Describe implements journal.Quorum. It waits for the engine's goroutine, so a Handler must not call it.
func (e *Engine) Describe() journal.QuorumState {
	q := journal.QuorumState{Leader: -1}
	if err := e.do(context.Background(), func() error { q = e.describe(); return nil }); err != nil {
		s := e.Status()
		q = journal.QuorumState{Leader: -1, Epoch: s.Epoch, HighWatermark: s.Committed}
		for _, v := range e.Voters() {
			q.Voters = append(q.Voters, unknown(v))
		}
	}
	return q
}

func (e *Engine) describe() journal.QuorumState {
	s, now := e.status, e.o.Now().UnixMilli()
	q := journal.QuorumState{Leader: s.Leader, Epoch: s.Epoch, HighWatermark: s.Committed, KRaftVersion: e.voters.version}
	match := map[int32]int64{}
	if e.isLeader {
		e.node.WithProgress(func(id uint64, _ etcd.ProgressType, p tracker.Progress) {
			if p.Match > 0 {
				match[nodeID(id)] = e.offsetAfter(p.Match)
			}
		})
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, v := range e.voters.voters {
		r := unknown(v)
		if v.DirectoryID == (journal.DirectoryID{}) {
			r.DirectoryID = e.directory[v.ID]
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
	for key, o := range e.observers {
		v := e.voters.find(key.ID)
		if now-o.lastFetchMs > observerMs || v != nil && (v.DirectoryID == key.DirectoryID || v.DirectoryID == journal.DirectoryID{}) {
			delete(e.observers, key)
		} else if e.isLeader {
			q.Observers = append(q.Observers, journal.ReplicaState{ID: key.ID, DirectoryID: key.DirectoryID, LogEndOffset: o.offset, LastFetchMs: o.lastFetchMs, LastCaughtUpMs: o.lastCaughtUpMs})
		}
	}
	slices.SortFunc(q.Observers, func(a, b journal.ReplicaState) int { return int(a.ID) - int(b.ID) })
	return q
}

// Voters implements journal.Quorum.
func (e *Engine) Voters() []journal.Voter {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.known.voters)
}

// ReadLog implements journal.Quorum. Readers before the newest snapshot are told to fetch that.
func (e *Engine) ReadLog(from journal.FetchPosition, maxBytes int) (journal.LogRead, error) {
	s := e.Status()
	r, err := e.log.readFrom(s, from, s.Committed, min(maxBytes, e.observerShare()))
	if maxBytes == oneBatch && r.Snapshot != nil && from.Offset < r.Snapshot.End {
		if b := e.log.olderBatch(from.Offset); b != nil {
			r.Records, r.Snapshot = b, nil
		}
	}
	return r, err
}

// observersBytes is the memory for one answer to each observer. After a large change they all ask at once.
const observersBytes = 64 << 20

// observerShare returns the size of an answer to one observer. Its first batch may exceed it.
func (e *Engine) observerShare() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return observersBytes / max(len(e.observers), 1)
}

// oneBatch is the size that a reader asks for to compare one batch with its own. It gets that batch also from before the newest
// snapshot, as long as a segment has it.
const oneBatch = 1

// readFrom reads the batches from a reader's position up to an offset.
func (l *metaLog) readFrom(s journal.Status, from journal.FetchPosition, upTo int64, maxBytes int) (journal.LogRead, error) {
	r := journal.LogRead{HighWatermark: s.Committed, StartOffset: s.StartOffset}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.snapshot.epoch < s.Epoch && s.Committed <= l.endOfEpoch(s.Epoch-1).Offset {
		// A new leader may know less than the old one has told the reader. Apache Kafka stops if the high watermark goes back.
		r.HighWatermark = -1
	}
	checked := from.LastEpoch >= 0 && from.Offset > 0
	if from.Offset < 0 || !checked && from.Offset > l.endOffset() {
		return r, fmt.Errorf("%w: %d, the end is %d", journal.ErrOffsetOutOfRange, from.Offset, l.endOffset())
	}
	if from.Offset < l.snapshot.end || checked && from.LastEpoch < l.snapshot.epoch {
		r.Snapshot = new(l.snapshot.id())
		return r, nil
	}
	if end := l.endOfEpoch(from.LastEpoch); checked && (end.Epoch != from.LastEpoch || end.Offset < from.Offset) {
		r.Diverging = &end
		return r, nil
	}
	i := sort.Search(len(l.entries), func(i int) bool { return l.entries[i].next() > from.Offset })
	end := i
	for size := 0; end < len(l.entries); end++ {
		size += int(l.entries[end].size)
		if l.entries[end].next() > upTo || end > i && size > maxBytes {
			break
		}
	}
	var err error
	r.Records, err = l.lastRead.read(l.entries[i:end])
	return r, err
}

// endOfEpoch returns the newest epoch that is not above the given one, and where it ends.
func (l *metaLog) endOfEpoch(epoch int32) journal.EpochEnd {
	i := sort.Search(len(l.entries), func(i int) bool { return l.entries[i].epoch > epoch })
	if i > 0 {
		return journal.EpochEnd{Epoch: l.entries[i-1].epoch, Offset: l.entries[i-1].next()}
	}
	return journal.EpochEnd{Epoch: l.snapshot.epoch, Offset: l.snapshot.end}
}

// ReadSnapshot implements journal.Quorum.
func (e *Engine) ReadSnapshot(id journal.SnapshotID, position int64, maxBytes int) (data []byte, sizeBytes int64, err error) {
	c := checkpoint{end: id.End, epoch: id.Epoch}
	e.log.mu.RLock()
	newer := c.end > e.log.snapshot.end
	e.log.mu.RUnlock()
	if newer || c.end <= 0 || c.epoch < 0 {
		return nil, 0, fmt.Errorf("%w: %s", journal.ErrSnapshotNotFound, c.name())
	}
	f, err := e.o.FS.Open(filepath.Join(e.dir, c.name()))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, fmt.Errorf("%w: %s", journal.ErrSnapshotNotFound, c.name())
	}
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, 0, err
	}
	if position < 0 || position >= size {
		return nil, size, fmt.Errorf("%w: %d, the file has %d bytes", journal.ErrPositionOutOfRange, position, size)
	}
	data = make([]byte, min(int64(min(max(maxBytes, 1), maxPartBytes)), size-position))
	if _, err := f.ReadAt(data, position); err != nil && err != io.EOF {
		return nil, size, err
	}
	return data, size, nil
}

// maxPartBytes limits an answer of ReadSnapshot.
const maxPartBytes = 8 << 20

// WaitCommitted implements journal.Quorum.
func (e *Engine) WaitCommitted(ctx context.Context, above int64) error {
	leader, epoch := int32(math.MinInt32), int32(0)
	return e.await(ctx, func() bool {
		if leader == math.MinInt32 {
			leader, epoch = e.status.Leader, e.status.Epoch
		}
		return e.status.Committed > above || e.status.Leader != leader || e.status.Epoch != epoch
	})
}

// ObserverFetched implements journal.Quorum.
func (e *Engine) ObserverFetched(id int32, dir journal.DirectoryID, offset, nowMs int64) {
	e.mu.Lock()
	key := journal.VoterKey{ID: id, DirectoryID: dir}
	o := e.observers[key]
	if o == nil {
		if len(e.observers) >= maxObservers {
			e.mu.Unlock()
			return
		}
		o = &replica{lastCaughtUpMs: -1}
		e.observers[key] = o
	}
	// If it asks for the next records, it had everything at its previous fetch (KIP-595).
	switch {
	case offset >= e.status.Committed:
		o.lastCaughtUpMs = nowMs
	case o.lastFetchMs > 0 && offset >= o.end:
		o.lastCaughtUpMs = max(o.lastCaughtUpMs, o.lastFetchMs)
	}
	o.offset, o.lastFetchMs, o.end = offset, nowMs, e.status.Committed
	isAwaited := e.awaited[key] > 0
	e.mu.Unlock()
	// notify also wakes the long polls of all other observers. A caller that begins to wait after this check sees the new offset.
	if isAwaited {
		e.notify()
	}
}

// maxObservers limits the list of observers, because anybody can claim any id.
const maxObservers = 10_000
