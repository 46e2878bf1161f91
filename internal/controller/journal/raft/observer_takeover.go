package raft

import (
	"fmt"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// takeover is the state of an observer that starts with a log written by a voter or by Apache
// Kafka.
//
// Such a log may end with uncommitted records, which an observer must not keep. But it may also be
// the only copy of the cluster's metadata: a wrong process.roles or a missing
// controller.quorum.voters is enough to start a voter as an observer. So the observer changes no
// file until a leader has shown which batches are committed.
//
// The observer first checks that the leader has the batches known to be committed (see
// leaderCheck). It then fetches the leader's later committed batches, and compares them with its
// own. There are four outcomes:
//
//   - The leader has committed all local batches. Nothing is removed.
//   - The leader has committed only some of them. The observer waits, because a valid leader soon
//     commits or replaces the rest.
//   - A batch differs in a way that Raft rules out. The observer rejects the leader and keeps its
//     log.
//   - A later leader has replaced the tail of the log, or has only a snapshot for these offsets.
//     The observer truncates the tail. It saves a copy first, in case the leader's log differs only
//     because it was restored from an old backup.
//
// Until this is done, the observer tells the broker that there is no leader. Otherwise the broker
// could register with controllers whose log is unrelated to its own, and mistake its old snapshot
// for the current metadata.
type takeover struct {
	// All records below this offset were known to be committed at startup.
	proven int64
	// from is the position up to which the local log is known to match the current leader's log.
	from journal.FetchPosition
}

const comparePause = 100 * time.Millisecond

// openTakeover prepares an observer to use a log that a voter or Apache Kafka may have written.
// Such a log may end with uncommitted batches, so it must first be compared with the leader's log.
// That is unnecessary if the log is new, or if the quorum-state file shows that an observer wrote
// it.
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

// markObserver notes in the quorum-state file that this node is an observer. That implies that its
// whole log is committed.
//
// It creates the file if necessary, which matters if the node later becomes a voter. A voter
// without a quorum-state file must assume that it has voted before and has lost the record of that
// vote.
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

// visibleLeader returns the leader id that the observer reports to the rest of the node. That is -1
// until the leader's log has been verified against the local log.
func (e *Observer) visibleLeader() int32 {
	if !e.check.passed {
		return -1
	}
	return e.leader
}

// compare compares the batches in a Fetch response with the local log. Once the leader has
// confirmed all local batches, the observer starts to fetch normally.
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
		// Only committed batches count. A match above the high watermark proves nothing, because a
		// later leader may still replace the batch on both nodes.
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

// compareSnapshot checks the local log against the end offset and epoch of the leader's snapshot c.
// It is called when the leader offers that snapshot instead of the requested batches.
func (e *Observer) compareSnapshot(conn *peer.Conn, to target, c metalog.Checkpoint) error {
	t, id := e.takeover, metalog.IDOfEnd(c.End, c.Epoch)
	switch {
	case c.End <= t.from.Offset && c.Epoch <= t.from.LastEpoch:
		e.abandon("a controller offers a snapshot that is older than the log",
			to, fmt.Errorf("%w: %s for offset %d", errAnswer, c.Name(), t.from.Offset))
		return nil
	case c.End <= t.from.Offset || c.Epoch < t.from.LastEpoch:
		return e.handleOtherHistory(to, differsAt(id))
	case c.End <= e.log.EndOffset() && !e.log.IDAt(c.End).Excludes(id):
		// The leader's snapshot ends at an offset and epoch that match the local log. Skip the
		// batches that the snapshot covers, and continue comparing the two logs from its end.
		t.from, e.check.shared = journal.FetchPosition{Offset: c.End, LastEpoch: c.Epoch}, false
		e.sendFetch()
		return nil
	case c.End <= e.log.EndOffset():
		return e.replaceEnd(conn, to, id)
	case e.log.IsRecovered(c) && !e.setAside(conn, asideForRecovery):
		return nil
	}
	return e.endTakeover(conn, -1)
}

// replaceEnd is called when batch b, fetched from the leader, conflicts with the local log. If
// Raft's rules let the leader overwrite the local batch, replaceEnd truncates the local log.
// Otherwise it rejects the leader.
func (e *Observer) replaceEnd(conn *peer.Conn, to target, b metalog.BatchID) error {
	// Raft lets a leader replace a local batch only if all of the following hold:
	//
	//   - The leader's epoch is later than the last epoch of the local log.
	//   - The local batch is not committed.
	//   - The two batches have different epochs.
	//
	// Any other conflict means that the logs are unrelated. Truncating could then destroy the last
	// copy of committed records.
	if e.epoch <= e.log.LastEpoch() || e.log.Contradicts(b, e.ownCommitted()) {
		return e.handleOtherHistory(to, differsAt(b))
	}
	return e.endTakeover(conn, -1)
}

// endTakeover truncates the batches that the leader has not confirmed, and makes this node an
// ordinary observer.
func (e *Observer) endTakeover(conn *peer.Conn, highWatermark int64) error {
	end := max(e.takeover.from.Offset, e.committedEnd())
	// Make a backup of the log before truncating it, in two cases:
	//
	//   - The truncation removes metadata records.
	//   - Only offsets and epochs could be compared with the leader, so the contents may differ
	//     unnoticed. There is no such risk if this process was following the quorum as a voter just
	//     before.
	unconfirmed := e.log.HasRecords(end, e.log.EndOffset()) || !e.check.shared && e.o.committed == 0 && e.log.HasMetadata()
	if unconfirmed && !e.setAside(conn, "the leader could not confirm all of it") {
		return nil
	}
	copied := e.aside.copied == e.log.IDAt(e.log.EndOffset())
	if err := e.log.Truncate(end); err != nil {
		return err
	}
	if copied {
		// A backup of the whole log was made before the truncation. It contains everything that is
		// left, so no second backup is needed.
		e.aside.copied = e.log.IDAt(end)
	}
	// Mark the log as committed only after the truncation is synced. In the opposite order, a crash
	// could leave uncommitted batches, and the next start would apply them. In this order, the next
	// start merely compares the log with the leader's again.
	if err := e.markObserver(); err != nil {
		return err
	}
	e.takeover = nil
	e.o.Logger.Info("a leader has confirmed the metadata log; this node follows as an observer",
		"leader", e.leader, "end", e.log.EndOffset())
	if err := e.acceptLeader(highWatermark); err != nil {
		return err
	}
	e.sendFetch()
	return nil
}

// setAside makes sure that a backup of the local metadata log exists. If the backup cannot be
// written, it schedules a retry of the last fetch and returns false.
func (e *Observer) setAside(conn *peer.Conn, why string) bool {
	if e.aside.ensure(&e.o.Options, e.log, why) {
		return true
	}
	e.sendFetchLater(conn, time.Duration(e.aside.left)*time.Second/electionTicks)
	e.aside.left = 0
	return false
}
