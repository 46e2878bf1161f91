package raft

import (
	"fmt"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// takeover is the state of an observer whose log was written by a voter, or by Apache Kafka. Such a log may end with records that
// were never committed, which an observer must not have. But it may also be the only copy of the cluster's metadata: a wrong
// process.roles or a missing controller.quorum.voters is enough to start a voter as an observer. So the observer keeps all batches
// and quorum-state as they are until a leader of this cluster has shown what is committed.
//
// A leader first shows the last batch that is known to be committed, see leaderCheck. Then the observer fetches the leader's
// committed batches from there on, and compares them with its own:
//
//   - The leader has all of them. Nothing is removed.
//   - The leader has fewer. The observer waits. A true leader soon commits the rest, or a batch of its own epoch in their place.
//   - A batch differs in a way that Raft rules out. The observer leaves that leader, and the log stays as it is.
//   - A later leader has replaced the end of the log, or has only a snapshot in its place. The observer removes that end. A
//     controller that was restored from an old copy can look the same, so it first sets a copy of the log aside.
//
// Until then the observer names no leader to the rest of the node. Otherwise a broker could register with the controllers of
// another history, and mistake its own old snapshot for the current metadata.
type takeover struct {
	proven int64                 // the log was committed before this offset at the start
	from   journal.FetchPosition // the log agrees with that of the current leader before it
}

const comparePause = 100 * time.Millisecond

// openTakeover finds out whether an observer has written the log. A new log belongs to the observer at once.
func (e *Observer) openTakeover() error {
	state, found, err := metalog.ReadQuorumState(e.o.FS, e.dir)
	if err != nil || state.Observer {
		return err
	}
	if !found && e.log.EndOffset() == 0 {
		return e.markObserver()
	}
	e.takeover = &takeover{proven: e.log.ProvenEnd(e.o.Seen)}
	return nil
}

// markObserver notes in quorum-state that the whole log is committed. The note also says that this node has not lost its votes,
// if it becomes a voter later.
func (e *Observer) markObserver() error {
	state, found, err := metalog.ReadQuorumState(e.o.FS, e.dir)
	if err != nil {
		return err
	}
	if !found {
		state.ClusterID, state.LeaderEpoch = e.o.ClusterID, e.log.LastEpoch()
	}
	state.Observer, state.Joining, state.NewVoter = true, nil, false
	return state.Write(e.o.FS, e.dir)
}

// committedEnd returns the offset before which the log is known to be committed.
func (e *Observer) committedEnd() int64 {
	if e.takeover != nil {
		return max(e.o.committed, e.log.Snapshot().End)
	}
	return e.log.EndOffset()
}

// visibleLeader returns the leader for the handler and the status.
func (e *Observer) visibleLeader() int32 {
	if !e.check.passed {
		return -1
	}
	return e.leader
}

// compare handles a leader's answer during a takeover.
func (e *Observer) compare(conn *peer.Conn, to target, p *kmsg.FetchResponseTopicPartition) error {
	t := e.takeover
	if p.SnapshotID.EndOffset >= 0 {
		return e.compareSnapshot(conn, to, metalog.Checkpoint{End: p.SnapshotID.EndOffset, Epoch: p.SnapshotID.Epoch})
	}
	batches, err := batchesAfter(p.RecordBatches, t.from.Offset, t.from.LastEpoch)
	if err != nil {
		e.abandon("a controller sent an invalid answer", to, err)
		return nil
	}
	before := t.from.Offset
	for _, b := range batches {
		if b.NextOffset() > p.HighWatermark || t.from.Offset >= e.log.EndOffset() {
			break
		}
		if id := metalog.IDOfBatch(b); e.log.IDAt(id.End).Excludes(id) {
			return e.replaceEnd(conn, to, id)
		}
		t.from = journal.FetchPosition{Offset: b.NextOffset(), LastEpoch: b.LeaderEpoch()}
		e.check.shared = true
	}
	switch {
	case t.from.Offset >= e.log.EndOffset():
		return e.endTakeover(conn, p.HighWatermark)
	case t.from.Offset > before:
		e.sendFetch()
	default:
		e.sendFetchLater(conn, comparePause)
	}
	return nil
}

// compareSnapshot handles a leader that has a snapshot in place of the batches to compare.
func (e *Observer) compareSnapshot(conn *peer.Conn, to target, c metalog.Checkpoint) error {
	t, id := e.takeover, metalog.IDOfEnd(c.End, c.Epoch)
	switch {
	case c.End <= t.from.Offset && c.Epoch <= t.from.LastEpoch:
		e.abandon("a controller offers a snapshot that is older than the log", to, fmt.Errorf("%w: %s for offset %d", errAnswer, c.Name(), t.from.Offset))
		return nil
	case c.End <= t.from.Offset || c.Epoch < t.from.LastEpoch:
		return e.handleOtherHistory(to, differsAt(id))
	case c.End <= e.log.EndOffset() && !e.log.IDAt(c.End).Excludes(id):
		t.from, e.check.shared = journal.FetchPosition{Offset: c.End, LastEpoch: c.Epoch}, false // the batches before it cannot be compared
		e.sendFetch()
		return nil
	case c.End <= e.log.EndOffset():
		return e.replaceEnd(conn, to, id)
	case e.log.IsRecovered(c) && !e.setAside(conn, asideForRecovery):
		return nil
	}
	return e.endTakeover(conn, -1)
}

// replaceEnd handles a batch of the leader that differs from this log's. Raft replaces only batches that are not committed. Only a
// leader of a later epoch does that, and never with a batch of the same epoch.
func (e *Observer) replaceEnd(conn *peer.Conn, to target, b metalog.BatchID) error {
	if e.epoch <= e.log.LastEpoch() || e.log.Contradicts(b, e.ownCommitted()) {
		return e.handleOtherHistory(to, differsAt(b))
	}
	return e.endTakeover(conn, -1)
}

// endTakeover removes what the leader has not confirmed, and makes this an ordinary observer. It first sets a copy of the log aside
// if that has records, or if only offsets and epochs could be compared: the leader's batches are going to be added to the log.
func (e *Observer) endTakeover(conn *peer.Conn, highWatermark int64) error {
	end := max(e.takeover.from.Offset, e.committedEnd())
	unconfirmed := e.log.HasRecords(end, e.log.EndOffset()) || !e.check.shared && e.o.committed == 0 && e.log.HasMetadata()
	if unconfirmed && !e.setAside(conn, "the leader could not confirm all of it") {
		return nil
	}
	copied := e.aside.copied == e.log.IDAt(e.log.EndOffset())
	if err := e.log.Truncate(end); err != nil {
		return err
	}
	if copied {
		e.aside.copied = e.log.IDAt(end) // the copy has the rest too
	}
	if err := e.markObserver(); err != nil {
		return err
	}
	e.takeover = nil
	e.o.Logger.Info("a leader has confirmed the metadata log; this node follows as an observer", "leader", e.leader, "end", e.log.EndOffset())
	if err := e.acceptLeader(highWatermark); err != nil {
		return err
	}
	e.sendFetch()
	return nil
}

// setAside reports whether there is a copy of the log as it is now. If not, it repeats the last fetch later.
func (e *Observer) setAside(conn *peer.Conn, why string) bool {
	if e.aside.ensure(&e.o.Options, e.log, why) {
		return true
	}
	e.sendFetchLater(conn, time.Duration(e.aside.left)*time.Second/electionTicks)
	e.aside.left = 0
	return false
}
