package raft

import (
	"bytes"
	"fmt"
	"time"

	"gregor/internal/journal"
	"gregor/internal/peer"
	"gregor/internal/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// takeover is the state of an observer whose log was written by a voter, or by Apache Kafka. Such a log may end with records that
// were never committed, which an observer must not have. But it may also be the only copy of the cluster's metadata: a wrong
// process.roles or a missing controller.quorum.voters is enough to start a voter as an observer. So the observer keeps all batches
// and quorum-state as they are until a leader of this cluster has shown what is committed.
//
// The cluster id does not prove that a leader has the same history, because a new controller can be formatted with it. Offsets
// and epochs do not prove it either, because every new log begins with the same ones. So the observer fetches the leader's
// committed batches from its own snapshot on, and compares them with its own:
//
//   - The leader has all of them. Nothing is removed.
//   - The leader has fewer. The observer waits. A true leader soon commits the rest, or a batch of its own epoch in their place.
//   - A batch differs in a way that Raft rules out, see checkReplaceable. The observer stops, and the log stays as it is.
//   - A later leader has replaced the end of the log, or has only a snapshot in its place. The observer removes that end. A
//     controller that was restored from an old copy looks the same, so it first sets a copy of the log aside.
//
// Until then the observer names no leader to the rest of the node. Otherwise a broker could register with the controllers of
// another history, and mistake its own old snapshot for the current metadata.
type takeover struct {
	from    journal.FetchPosition // the logs agree before it
	shared  bool                  // the leader has sent a batch of metadata records that this log has too
	skipped bool                  // the leader's snapshot ends at a batch of this log, so the batches before it could not be compared
}

const (
	takeoverPatience = 2 * time.Second  // before the first warning that the observer waits
	takeoverRepeat   = 30 * time.Second // between warnings
	comparePause     = 100 * time.Millisecond
)

// openTakeover finds out whether an observer has written the log. A new log belongs to the observer at once.
func (e *Observer) openTakeover() error {
	state, found, err := readQuorumState(e.o.FS, e.dir)
	if err != nil || state.Observer {
		return err
	}
	if !found && e.log.endOffset() == 0 {
		return e.markObserver()
	}
	e.takeover = &takeover{from: journal.FetchPosition{Offset: e.log.snapshot.end, LastEpoch: e.log.snapshot.epoch}}
	return nil
}

// markObserver notes in quorum-state that the whole log is committed. The note also says that this node has not lost its votes,
// if it becomes a voter later.
func (e *Observer) markObserver() error {
	state, found, err := readQuorumState(e.o.FS, e.dir)
	if err != nil {
		return err
	}
	if !found {
		state.ClusterID, state.LeaderEpoch = e.o.ClusterID, e.log.lastEpoch()
	}
	state.Observer, state.Joining = true, nil
	return state.write(e.o.FS, e.dir)
}

// committedEnd returns the offset before which the log is known to be committed.
func (e *Observer) committedEnd() int64 {
	if e.takeover != nil {
		return max(e.o.committed, e.log.snapshot.end)
	}
	return e.log.endOffset()
}

// shownLeader returns the leader for the handler and the status.
func (e *Observer) shownLeader() int32 {
	if e.takeover != nil {
		return -1
	}
	return e.leader
}

// remindOfTakeover says what the observer waits for, after a time and then repeatedly.
func (e *Observer) remindOfTakeover(after time.Duration) {
	if e.takeover == nil {
		return
	}
	e.later(after, func() {
		if e.takeover == nil {
			return
		}
		e.o.Logger.Warn("waiting for a leader that confirms this node's metadata log; the node does not vote, and keeps the log unchanged",
			"directory", e.dir, "end", e.log.endOffset(), "confirmed", e.takeover.from.Offset, "leader", e.leader,
			"action", "start the controllers; if this node should be a voter, restore its process.roles and controller.quorum.voters")
		e.remindOfTakeover(takeoverRepeat)
	})
}

// compare handles a leader's answer during a takeover.
func (e *Observer) compare(conn *peer.Conn, to target, p *kmsg.FetchResponseTopicPartition) error {
	t := e.takeover
	if p.SnapshotID.EndOffset >= 0 {
		return e.compareSnapshot(to, checkpoint{end: p.SnapshotID.EndOffset, epoch: p.SnapshotID.Epoch})
	}
	batches, err := following(p.RecordBatches, t.from.Offset, t.from.LastEpoch)
	if err != nil {
		e.logOnce("a controller sent an invalid answer", to, err)
		e.lost(to)
		return nil
	}
	before := t.from.Offset
	for _, b := range batches {
		if b.NextOffset() > p.HighWatermark || t.from.Offset >= e.log.endOffset() {
			break
		}
		same, err := e.log.has(b)
		if err != nil {
			return err
		}
		if !same {
			return e.replaceEnd(b.LeaderEpoch())
		}
		t.from = journal.FetchPosition{Offset: b.NextOffset(), LastEpoch: b.LeaderEpoch()}
		t.shared = t.shared || !b.IsControl()
	}
	switch {
	case t.from.Offset >= e.log.endOffset():
		return e.endTakeover()
	case t.from.Offset > before:
		e.ask()
	default:
		e.askLater(conn, comparePause)
	}
	return nil
}

// has reports whether the log has the same batch as b, which begins where one of its batches begins. Control batches are compared
// by position and epoch only, because each voter writes its own LeaderChange record.
func (l *metaLog) has(b record.Batch) (bool, error) {
	if b.NextOffset() <= l.snapshot.end {
		return true, nil // the node has saved a snapshot meanwhile, of batches that it knew to be committed
	}
	index, ok := l.find(b.LastOffset())
	if !ok || l.at(index).offset != b.BaseOffset() || l.at(index).epoch != b.LeaderEpoch() {
		return false, nil
	}
	own, err := l.read(l.at(index))
	if err != nil {
		return false, err
	}
	return own.IsControl() && b.IsControl() || bytes.Equal(own, b), nil
}

// compareSnapshot handles a leader that has a snapshot in place of the batches to compare.
func (e *Observer) compareSnapshot(to target, c checkpoint) error {
	t := e.takeover
	index, found := e.log.find(c.end - 1)
	switch {
	case c.end <= t.from.Offset && c.epoch <= t.from.LastEpoch:
		e.logOnce("a controller offers a snapshot that is older than the log", to, fmt.Errorf("%w: %s for offset %d", errAnswer, c.name(), t.from.Offset))
		e.lost(to)
		return nil
	case c.end <= t.from.Offset || c.epoch < t.from.LastEpoch:
		return e.otherLog(fmt.Sprintf("they differ before offset %d", t.from.Offset))
	case c.end <= e.log.snapshot.end: // this node has saved a newer one meanwhile
		t.from = journal.FetchPosition{Offset: e.log.snapshot.end, LastEpoch: e.log.snapshot.epoch}
	case found && e.log.at(index).epoch == c.epoch:
		t.from, t.skipped = journal.FetchPosition{Offset: c.end, LastEpoch: c.epoch}, true
	case c.end <= e.log.endOffset() && e.epoch <= e.log.lastEpoch(): // only a later leader replaces batches
		return e.otherLog(fmt.Sprintf("they differ before offset %d", c.end))
	default:
		return e.cutAndEndTakeover(max(t.from.Offset, e.committedEnd()))
	}
	e.ask()
	return nil
}

// replaceEnd handles the first batch of the leader that differs from this log's. epoch is that of the leader's batch.
func (e *Observer) replaceEnd(epoch int32) error {
	if err := e.checkReplaceable(epoch); err != nil {
		return err
	}
	return e.cutAndEndTakeover(e.takeover.from.Offset)
}

// checkReplaceable returns an error if the logs cannot be two states of one history. Raft replaces only batches that are not
// committed. Only a leader of a later epoch does that, and never with a batch of the same epoch. Logs that have no metadata
// record in common are refused too: that is what a newly formatted controller looks like.
func (e *Observer) checkReplaceable(epoch int32) error {
	t := e.takeover
	if t.from.Offset < e.committedEnd() || e.epoch <= e.log.lastEpoch() || e.log.at(e.log.indexUpTo(t.from.Offset)+1).epoch == epoch {
		return e.otherLog(fmt.Sprintf("they differ from offset %d on", t.from.Offset))
	}
	if !t.shared && !t.skipped && e.committedEnd() == 0 {
		return e.otherLog("they have no record in common")
	}
	return nil
}

// cutAndEndTakeover sets a copy of the log aside, and removes the batches from an offset on.
func (e *Observer) cutAndEndTakeover(offset int64) error {
	if err := e.setAside(); err != nil {
		return err
	}
	if err := e.log.truncate(offset); err != nil {
		return err
	}
	return e.followLeader()
}

// endTakeover goes on with the whole log. If only offsets and epochs could be compared, it first sets a copy aside, because the
// leader's batches are going to be added to the log.
func (e *Observer) endTakeover() error {
	if !e.takeover.shared && e.o.committed == 0 {
		if err := e.setAside(); err != nil {
			return err
		}
	}
	return e.followLeader()
}

// followLeader makes this an ordinary observer. All of the log is committed now.
func (e *Observer) followLeader() error {
	if err := e.markObserver(); err != nil {
		return err
	}
	e.takeover = nil
	e.o.Logger.Info("a leader has confirmed the metadata log; this node follows as an observer", "leader", e.leader, "end", e.log.endOffset())
	if err := e.handOver(); err != nil {
		return err
	}
	e.handler.Follow(e.epoch, e.leader)
	e.ask()
	return nil
}
