package raft

import (
	"fmt"
	"path/filepath"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaderCheck keeps an observer out of another history, see history.go. On each new connection the observer first fetches the last
// batch that it knows to be committed, and compares it with its own. Until a leader has passed, the observer stores nothing and
// names no leader to the node. If a leader fails, the observer goes on to the other controllers: the right one may come back.
//
// The observer's own log may be the wrong one. That is the case if it lacks Options.Seen, and a leader that has Seen has other
// batches. So a log that lacks Seen is withheld from the handler until a leader has confirmed it, and is set aside if the leader does
// not.
type leaderCheck struct {
	seen            journal.Mark // the newest batch with records that is known to be committed
	withheld        bool
	leaderCommitted int64 // Status.LeaderCommitted

	// About the current connection.
	probes  []metalog.BatchID // that the leader must still show
	hasSeen bool              // it has passed the probe for seen
	shared  bool              // it has shown a batch of this log, and not only its offset and epoch
	passed  bool

	// About the time since a leader has last passed.
	round            int // counts those times
	reminding        bool
	differs          string // how a leader's log differs
	differsIn        int32  // the epoch of that leader
	warnedOfSnapshot bool
	behind           int  // answers of leaders that lack what this node has
	answered         bool // a controller of this cluster has answered
}

const (
	firstReminder    = 2 * time.Second  // before the first warning that the observer waits
	reminderInterval = 30 * time.Second // between warnings
	// behindAnswers is how often a leader must be behind before a warning says so. A leader that was just deposed is also behind for a moment.
	behindAnswers = 3
)

// ownCommitted returns the offset before which no leader may differ from the log.
func (e *Observer) ownCommitted() int64 {
	if e.takeover != nil {
		return max(e.committedEnd(), e.takeover.proven)
	}
	return e.log.EndOffset()
}

// lowestEpoch returns the lowest epoch of a leader that can have what this node knows.
func (e *Observer) lowestEpoch() int32 {
	if e.check.withheld {
		return e.check.seen.Epoch
	}
	return max(e.log.LastEpoch(), e.check.seen.Epoch)
}

// beginCheck decides what the leader on a new connection must show.
func (e *Observer) beginCheck() {
	c, end := &e.check, e.ownCommitted()
	c.probes, c.hasSeen, c.shared = nil, false, false
	// A leader with the last batch of the log has all before it. But a snapshot does not say which batch was its last.
	if !c.seen.IsZero() && (c.withheld || c.seen.Offset >= end || end <= e.log.Snapshot().End) {
		c.probes = append(c.probes, metalog.IDOfMark(c.seen))
	}
	last := e.log.IDAt(end)
	if end > 0 {
		c.probes = append(c.probes, last)
	}
	if e.takeover != nil {
		e.takeover.from = journal.FetchPosition{Offset: last.End, LastEpoch: last.Epoch}
	}
}

// probeRequest asks for the one batch that contains the last record of the next probe. It is a client's request, because the
// offset of a replica's request would say how much it has.
func (e *Observer) probeRequest() *kmsg.FetchRequest {
	probe := e.check.probes[0]
	req := fetchRequest(&e.o.Options, e.epoch, journal.FetchPosition{Offset: probe.End - 1, LastEpoch: min(probe.Epoch, e.epoch)}, 0)
	req.ReplicaID, req.ReplicaState.ID = -1, -1
	req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = oneBatch, oneBatch
	return req
}

// handleProbe handles a leader's answer to probeRequest.
func (e *Observer) handleProbe(conn *peer.Conn, to target, p *kmsg.FetchResponseTopicPartition) error {
	c := &e.check
	probe := c.probes[0]
	var got metalog.BatchID
	switch {
	case p.DivergingEpoch.EndOffset >= 0:
		return e.handleOtherHistory(to, lacksMark(journal.Mark{Offset: probe.End - 1, Epoch: probe.Epoch}))
	case p.SnapshotID.EndOffset >= 0:
		got = metalog.IDOfEnd(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
		// A snapshot proves little. It must not clear a history whose batches have differed until retention removed them.
		if c.differs != "" && !c.hasSeen && got.End > probe.End && (e.epoch == c.differsIn || got.Epoch == c.differsIn) {
			e.warnOfSnapshot()
			e.rejectLeader(to)
			return nil
		}
	case len(p.RecordBatches) > 0:
		b, _, err := record.Next(p.RecordBatches)
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil || b.BaseOffset() >= probe.End || b.NextOffset() < probe.End {
			e.abandon("a controller sent an invalid answer", to, fmt.Errorf("%w: no valid batch with offset %d", errAnswer, probe.End-1))
			return nil
		}
		got = metalog.IDOfBatch(b)
	case p.HighWatermark < 0:
		e.sendFetchLater(conn, minRetryPause) // a new leader does not know yet what is committed
		return nil
	case c.withheld && c.hasSeen:
		return e.startOver(to, fmt.Sprintf("it ends before offset %d", probe.End))
	default:
		c.behind++
		e.rejectLeader(to)
		return nil
	}
	if got.Excludes(probe) {
		return e.handleOtherHistory(to, differsAt(probe))
	}
	c.probes = c.probes[1:]
	if c.withheld && !c.hasSeen {
		c.hasSeen = true
		if e.log.EndOffset() > c.seen.Offset || e.log.IDAt(probe.End).Excludes(probe) {
			return e.startOver(to, differsAt(probe))
		}
	} else if min(got.Detail, probe.Detail) > metalog.EpochOnly {
		c.shared = true
	}
	if len(c.probes) == 0 && e.takeover == nil {
		if err := e.acceptLeader(p.HighWatermark); err != nil {
			return err
		}
	}
	e.sendFetch()
	return nil
}

// acceptLeader accepts the leader on the current connection, which has told a high watermark, or -1.
func (e *Observer) acceptLeader(highWatermark int64) error {
	c := &e.check
	// Before it has committed a batch of its own epoch, an early version of gregor tells a high watermark that may be too low. All
	// others tell -1.
	if highWatermark > e.log.EndOffset() || e.log.LastEpoch() == e.epoch {
		c.leaderCommitted = max(c.leaderCommitted, highWatermark)
	}
	if c.passed {
		e.setStatus()
		return nil
	}
	if c.differs != "" {
		e.o.Logger.Info("a leader has the metadata log of this node again", "leader", e.leader, "epoch", e.epoch)
	}
	withheld := c.withheld
	*c = leaderCheck{seen: c.seen, leaderCommitted: c.leaderCommitted, passed: true, round: c.round + 1}
	e.reachedLeader()
	if withheld {
		if err := e.log.LoadSnapshot(e.handler); err != nil {
			return err
		}
	}
	if err := e.applyCommitted(); err != nil {
		return err
	}
	e.handler.Follow(e.epoch, e.leader)
	return nil
}

// endCheck stops naming the leader, because its connection has ended.
func (e *Observer) endCheck() {
	if e.check.passed {
		e.check.passed = false
		e.setStatus()
		e.handler.Follow(e.epoch, -1)
	}
}

// handleOtherHistory handles a leader whose log cannot be in one history with this node's.
func (e *Observer) handleOtherHistory(to target, how string) error {
	if e.check.withheld && e.check.hasSeen {
		return e.startOver(to, how)
	}
	if e.check.differs == "" {
		e.warnOfOtherLog(how)
	}
	e.check.differs, e.check.differsIn = how, e.epoch
	e.noteCheck()
	e.rejectLeader(to)
	return nil
}

func (e *Observer) warnOfOtherLog(how string) {
	e.o.Logger.Warn("the metadata log of this node differs from that of the controllers; the node keeps it unchanged, and waits for a leader that has it",
		"directory", e.dir, "cause", "the leader's log is older or different: "+how, "action", e.waitAction())
}

// warnOfSnapshot is for a leader that cannot be told from the wrong one. The right controllers often come back in the same epoch,
// because both histories count on from one backup. Only the operator knows, and a restart forgets the wrong leader.
func (e *Observer) warnOfSnapshot() {
	if e.check.warnedOfSnapshot {
		return
	}
	e.check.warnedOfSnapshot = true
	e.o.Logger.Warn("cannot tell whether the leader has the metadata log of this node: it has only a snapshot of it, and the same epoch as the leader that differed",
		"epoch", e.epoch, "action", "if the newest directories of the controllers are back, restart this node")
}

func (e *Observer) waitAction() string {
	if e.takeover != nil {
		return "if this node was a voter, start it with its previous process.roles and controller.quorum.voters; " + e.o.withResetAdvice(otherHistoryAction)
	}
	return e.o.withResetAdvice(otherHistoryAction)
}

// rejectLeader leaves a leader, and forgets its epoch: the right controllers may have a lower one.
func (e *Observer) rejectLeader(to target) {
	e.endCheck()
	e.epoch, e.leader = e.lowestEpoch(), -1
	e.setStatus()
	e.reconnect(to)
}

// retryInOlderEpoch handles a controller that knows a leader of an older epoch than this node has asked for. It reports whether it has
// asked that controller again.
func (e *Observer) retryInOlderEpoch(to target, leader, epoch int32) bool {
	if leader < 0 || to.id >= 0 && leader != to.id || epoch >= e.epoch {
		return false
	}
	if epoch < e.lowestEpoch() {
		e.check.behind++
		return false
	}
	// The later epoch is not in the log. It may be that of controllers with another history.
	e.endCheck()
	e.epoch, e.leader = epoch, -1
	e.beginCheck()
	e.sendFetch()
	return true
}

// startOver sets a withheld log aside, and begins an empty one. The handler has seen nothing of it.
func (e *Observer) startOver(to target, how string) error {
	name := metalog.AsideName(e.dir) + "-stray"
	if err := e.o.FS.Rename(e.dir, name); err != nil {
		e.abandon("cannot set the metadata log aside; this node keeps it unchanged, and tries again", to, err)
		return nil
	}
	if err := e.o.FS.SyncDir(filepath.Dir(e.dir)); err != nil {
		return err
	}
	metalog.ReportAside(e.o.FS, e.o.Logger, name, "it is not the log that this node has used; the leader has that, and "+how)
	empty, err := metalog.Open(e.o.FS, e.dir, e.o.SegmentBytes, e.configured(), e.o.Logger)
	if err != nil {
		return err
	}
	e.log.Close()
	e.log, e.takeover, e.applied = empty, nil, 0
	if err := e.markObserver(); err != nil {
		return err
	}
	if err := e.acceptLeader(-1); err != nil {
		return err
	}
	e.sendFetch()
	return nil
}

// startReminding makes the observer say what it waits for, after a time and then repeatedly, until a leader has passed.
func (e *Observer) startReminding() {
	if !e.check.reminding && !e.check.passed {
		e.check.reminding = true
		if len(e.route.logged) == 0 { // otherwise the problem has a cause already
			e.problems.Set(health.NoMetadataLeader, "", "no controller has shown that it leads, and has the metadata log of this node")
		}
		e.remind(e.check.round, 0)
	}
}

func (e *Observer) remind(round, times int) {
	pauses := [...]time.Duration{firstReminder, 4 * firstReminder, reminderInterval}
	e.later(pauses[min(times, len(pauses)-1)], func() {
		c := &e.check
		if c.round != round {
			return
		}
		switch {
		case c.differs != "":
			if times > 1 {
				e.warnOfOtherLog(c.differs)
			}
		case c.behind >= behindAnswers:
			e.o.Logger.Warn("a controller is behind the metadata log of this node, although it leads; the node keeps its log unchanged, and waits",
				"directory", e.dir, "end", e.log.EndOffset(), "epoch", e.lowestEpoch(), "action", e.waitAction())
		case c.withheld:
			e.o.Logger.Warn("the metadata log lacks records that this node has used; waiting for a leader that has them", "directory", e.dir,
				"end", e.log.EndOffset(), "used_offset", c.seen.Offset, "action", "start the controllers; "+e.o.withResetAdvice(otherHistoryAction))
		case e.takeover != nil:
			e.o.Logger.Warn("waiting for a leader that confirms this node's metadata log; the node does not vote, and keeps the log unchanged",
				"directory", e.dir, "end", e.log.EndOffset(), "confirmed", e.takeover.from.Offset, "leader", e.leader,
				"action", "start the controllers; if this node should be a voter, restore its process.roles and controller.quorum.voters")
		case c.answered && times > 0:
			e.o.Logger.Warn("waiting for a leader of the metadata log; the controllers that answer have none", "action", leaderlessAction)
		}
		e.noteCheck()
		c.behind = 0
		e.remind(round, times+1)
	})
}

// lacksRemoval reports whether this node was told of its removal, and has not fetched that change yet. Until then its log still names
// it as a voter, and so do those of the others that a recovery has left out. They must not make each other voters again.
func (e *Observer) lacksRemoval() bool { return e.Status().EndOffset < e.o.removalEnd }

// returnToVoters makes a controller a voter again that has caught up as an observer, although it was not removed: its log lacked
// Options.Seen, or a node of another history has said that it was removed. It may have forgotten votes, so it joins.
func (e *Observer) returnToVoters(highWatermark int64) error {
	if e.o.added == nil || highWatermark < 0 || e.log.EndOffset() < highWatermark || e.log.LastEpoch() != e.epoch || e.lacksRemoval() {
		return nil
	}
	set := e.log.Voters()
	if !set.Has(e.o.NodeID, e.o.DirectoryID) {
		e.lacksSeenRecords.Store(false)
		return nil
	}
	if set.Version > 0 && !e.lacksSeenRecords.Load() {
		e.o.added() // it was added, but has got no message of the leader: it may have moved since
		return nil
	}
	state, _, err := metalog.ReadQuorumState(e.o.FS, e.dir)
	if err != nil {
		return err
	}
	state.Joining = new(int32)
	if err := state.Write(e.o.FS, e.dir); err != nil {
		return err
	}
	e.lacksSeenRecords.Store(false)
	e.o.added()
	return nil
}
