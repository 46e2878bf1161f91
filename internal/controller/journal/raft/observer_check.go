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
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaderCheck keeps an observer from following a leader whose metadata log has diverged from the
// committed log; see metalog.BatchID.
//
// On each new connection, the observer fetches the last batch that it knows to be committed, and
// compares it with its own copy. Until a leader has passed this check, the observer stores nothing
// and reports no leader. After a mismatch it keeps trying all controllers, because a correct leader
// may return.
//
// The observer's own log is suspect if it lacks a batch that this node once saw committed
// (Options.Seen). The observer then applies no records until it finds a leader with the missing
// batch. If the two logs differ, it moves its own log to a backup directory.
type leaderCheck struct {
	// seen is the newest batch of metadata records that is known to be committed.
	seen journal.Mark
	// withheld is true while the local log must not be applied, because it lacks a batch that this
	// node once saw committed.
	withheld bool
	// leaderCommitted is the latest high watermark from a leader whose log matches the local log,
	// or -1.
	leaderCommitted int64

	// probes lists the committed batches that must still be fetched from the current leader, to
	// check that its log contains them.
	probes []metalog.BatchID
	// hasSeen matters only if the local log has lost a batch that this node once saw committed. It
	// is true once the lost batch has been found in the current leader's log.
	hasSeen bool
	// shared is true if a batch of the current leader has matched a local batch by timestamp or
	// checksum, and not merely by offset and epoch.
	shared bool
	passed bool

	// round counts how often a leader has been accepted. A scheduled warning about a missing leader
	// is dropped if the count has changed. The fields below are reset with each increment.
	round     int
	reminding bool
	// differs describes the mismatch between the local log and the log of the last rejected leader.
	// differsIn is that leader's epoch.
	differs          string
	differsIn        int32
	warnedOfSnapshot bool
	// behind counts the responses from leaders whose log is older than the local log.
	behind int
	// answered is true once any controller of this cluster has responded.
	answered bool
}

const (
	// firstReminder is how long an observer is without a leader before it logs the first warning.
	// reminderInterval is the longest time between such warnings.
	firstReminder    = 2 * time.Second
	reminderInterval = 30 * time.Second
	// behindAnswers is the number of responses from leaders with an older log that triggers a
	// warning. One response is not enough, because a newly deposed leader is briefly behind too.
	behindAnswers = 3
)

// ownCommitted returns the offset up to which the local log is known to be committed. A leader's
// log must match it up to there.
func (e *Observer) ownCommitted() int64 {
	if e.takeover != nil {
		return max(e.committedEnd(), e.takeover.proven)
	}
	return e.log.EndOffset()
}

// lowestEpoch returns the lowest epoch that a valid leader can have: the epoch of the newest batch
// that this node trusts.
func (e *Observer) lowestEpoch() int32 {
	if e.check.withheld {
		return e.check.seen.Epoch
	}
	return max(e.log.LastEpoch(), e.check.seen.Epoch)
}

// beginCheck selects the committed batches to fetch from the leader on a new connection. They show
// whether the leader's log matches the local log.
func (e *Observer) beginCheck() {
	c, end := &e.check, e.ownCommitted()
	c.probes, c.hasSeen, c.shared = nil, false, false
	// Choose the batches to compare with the leader's log. The last committed batch of the local
	// log is normally enough, because a leader that has it has all earlier batches. Add c.seen, the
	// newest batch that this node has ever seen committed, in two cases:
	//   - The local log lacks c.seen.
	//   - The last committed local batch is in a snapshot, so its content cannot be compared.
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

// probeRequest builds a Fetch that tests whether the leader has a batch that this node knows to be
// committed. It uses the replica id -1, so that the leader does not record the offset as this
// observer's progress.
func (e *Observer) probeRequest() *kmsg.FetchRequest {
	probe := e.check.probes[0]
	req := fetchRequest(&e.o.Options, e.epoch, journal.FetchPosition{Offset: probe.End - 1, LastEpoch: min(probe.Epoch, e.epoch)}, 0)
	req.ReplicaID, req.ReplicaState.ID = -1, -1
	req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = oneBatch, oneBatch
	return req
}

// handleProbe checks whether the leader's Fetch response contains the committed batch that
// probeRequest asked for.
func (e *Observer) handleProbe(conn *peer.Conn, to target, p *kmsg.FetchResponseTopicPartition) error {
	c := &e.check
	probe := c.probes[0]
	var got metalog.BatchID
	switch {
	case p.DivergingEpoch.EndOffset >= 0:
		return e.handleOtherHistory(to, lacksMark(journal.Mark{Offset: probe.End - 1, Epoch: probe.Epoch}))
	case p.SnapshotID.EndOffset >= 0:
		got = metalog.IDOfEnd(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
		// The leader has replaced the requested batch with a snapshot, so the batch cannot be
		// compared. Reject the leader if an earlier leader with the same epoch had a diverged log.
		// The snapshot may have been made from that log.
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
		e.sendFetchLater(conn, minRetryPause) // A new leader does not know its high watermark yet.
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
		// The local log lacks a batch that this node once saw committed, and the leader has that
		// batch. If the local log is merely too short, fetching will fix it. But in two cases the
		// local log has diverged, and must be replaced:
		//   - It already reaches the batch's offset.
		//   - It has a later epoch than the batch.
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

// acceptLeader is called when this observer has found that the leader's log matches its own. It
// records the leader's high watermark, which may be -1. The first call on a connection announces
// the leader to the rest of this node, and allows the records of the local log to be applied.
func (e *Observer) acceptLeader(highWatermark int64) error {
	c := &e.check
	c.leaderCommitted = max(c.leaderCommitted, highWatermark)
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

// endCheck forgets that the leader's log matched the local log. It tells the rest of this node that
// no leader is known.
func (e *Observer) endCheck() {
	if e.check.passed {
		e.check.passed = false
		e.setStatus()
		e.handler.Follow(e.epoch, -1)
	}
}

// handleOtherHistory handles a leader whose metadata log contradicts the local log. Normally it
// rejects the leader.
//
// But the local log may lack a batch that this node once saw committed. If the leader has that
// batch, the local log is the wrong one, and is replaced.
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
	e.o.Logger.Warn(
		"the metadata log of this node differs from that of the controllers; the node keeps it unchanged, and waits for a leader that has it",
		"directory", e.dir, "cause", "the leader's log is older or different: "+how, "action", e.waitAction())
}

// warnOfSnapshot warns once that this observer has rejected a leader whose log it could not check.
// The leader has replaced the batches in question with a snapshot. It was rejected because an
// earlier leader with the same epoch had a diverged log.
//
// The rejection may be wrong: two sets of controllers that continued from the same backup often
// reach the same epoch. The operator can undo it by restarting this node.
func (e *Observer) warnOfSnapshot() {
	if e.check.warnedOfSnapshot {
		return
	}
	e.check.warnedOfSnapshot = true
	e.o.Logger.Warn(
		"cannot tell whether the leader has the metadata log of this node: it has only a snapshot of it, and the same epoch as the leader that differed",
		"epoch", e.epoch, "action", "if the newest directories of the controllers are back, restart this node")
}

func (e *Observer) waitAction() string {
	if e.takeover != nil {
		return "if this node was a voter, start it with its previous process.roles and controller.quorum.voters; " +
			e.o.withResetAdvice(otherHistoryAction)
	}
	return e.o.withResetAdvice(otherHistoryAction)
}

// rejectLeader disconnects from a leader whose metadata log has diverged. It also forgets that
// leader's epoch, because the controllers with the right log may be in a lower epoch.
func (e *Observer) rejectLeader(to target) {
	e.endCheck()
	e.epoch, e.leader = e.lowestEpoch(), -1
	e.setStatus()
	e.reconnect(to)
}

// retryInOlderEpoch handles a response from a leader whose epoch is lower than this observer's. The
// observer adopts the lower epoch and compares the logs again, unless it knows a batch of a later
// epoch. The result reports whether it adopted the epoch.
func (e *Observer) retryInOlderEpoch(to target, leader, epoch int32) bool {
	if leader < 0 || to.id >= 0 && leader != to.id || epoch >= e.epoch {
		return false
	}
	if epoch < e.lowestEpoch() {
		e.check.behind++
		return false
	}
	// This node knows a higher epoch than the leader's, but has no batch of that epoch. It may have
	// learned the epoch from controllers whose log has diverged. So go back to the leader's epoch,
	// and check the leader's log.
	e.endCheck()
	e.epoch, e.leader = epoch, -1
	e.beginCheck()
	e.sendFetch()
	return true
}

// startOver moves a local metadata log that has diverged from the cluster's log to a backup
// directory, and continues with an empty log. This is safe only because the node has applied no
// record from the old log.
func (e *Observer) startOver(to target, how string) error {
	name := metalog.AsideName(e.dir) + logfile.StrayDirSuffix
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

// startReminding schedules periodic warnings that explain what the observer is waiting for. They
// stop when the observer finds a leader whose log matches its own.
func (e *Observer) startReminding() {
	if !e.check.reminding && !e.check.passed {
		e.check.reminding = true
		// Raise this general health problem only if no more specific cause has been reported.
		if len(e.route.logged) == 0 {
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
			e.o.Logger.Warn(
				"a controller is behind the metadata log of this node, although it leads; the node keeps its log unchanged, and waits",
				"directory", e.dir, "end", e.log.EndOffset(), "epoch", e.lowestEpoch(), "action", e.waitAction())
		case c.withheld:
			e.o.Logger.Warn("the metadata log lacks records that this node has used; waiting for a leader that has them",
				"directory", e.dir,
				"end", e.log.EndOffset(), "used_offset", c.seen.Offset,
				"action", "start the controllers; "+e.o.withResetAdvice(otherHistoryAction))
		case e.takeover != nil:
			e.o.Logger.Warn(
				"waiting for a leader that confirms this node's metadata log; the node does not vote, and keeps the log unchanged",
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

// lacksRemoval reports whether this node has been told that it was removed from the voters, but has
// not fetched the record of that removal yet.
//
// During that time the node must stay an observer, although its own log lists it as a voter.
// Otherwise, when `gregor recover` removes several voters, they could make each other voters again
// on the basis of their outdated logs.
func (e *Observer) lacksRemoval() bool { return e.Status().EndOffset < e.o.removalEnd }

// returnToVoters turns a controller from an observer into a voter once it has caught up and is in
// the current voter set. The node was an observer for one of these reasons:
//   - Its log lacked a batch that it had once seen committed.
//   - A node with a diverged log told it that it had been removed.
//   - It was only just added to the voters.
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
		// The fetched log shows that this node is now a voter. Normally the node learns this
		// earlier, from a Raft message of the leader. No such message has arrived, perhaps because
		// this node's address has changed.
		e.o.added()
		return nil
	}
	state, _, err := metalog.ReadQuorumState(e.o.FS, e.dir)
	if err != nil {
		return err
	}
	// This node had lost records, so it may also have forgotten its last vote. Fetching has
	// restored the records, but not the vote. So set the Joining flag in the quorum-state file
	// before the node becomes a voter. The flag keeps it from voting twice in one epoch.
	state.Joining = new(int32)
	if err := state.Write(e.o.FS, e.dir); err != nil {
		return err
	}
	e.lacksSeenRecords.Store(false)
	e.o.added()
	return nil
}
