package raft

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/record"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// eventLoop is the state that a voter's goroutine owns: the Raft state machine and the files. Only
// that goroutine uses an eventLoop, so the fields need no lock.
type eventLoop struct {
	*Engine

	log     *metalog.Log
	storage *storage
	node    *etcd.RawNode
	// quorum contains the current epoch and vote. saveQuorum stores it in the file quorum-state.
	quorum metalog.QuorumState
	// applied is the Raft index of the last batch that was passed to the handler.
	applied  uint64
	unsaved  unsaved
	appended appended

	// voters is the newest voter set in the log, whether committed or not.
	voters metalog.VoterSet
	// config is the voter set that the Raft library uses. It differs from the voters field in two
	// cases: a proposed change is not in the log yet, or the log contains no voter set.
	config metalog.VoterSet
	// unlisted contains nodes that have sent Raft messages but are not voters according to this
	// log.
	unlisted []journal.Voter
	// apache contains the other voters that run Apache Kafka.
	apache []*apacheVoter
	// wasRemoved is set once this node has learned that it is no longer a voter.
	wasRemoved bool

	// leader is the node id of the leader according to Raft, or -1.
	leader int32
	// isLeader is true while Raft has this node in the leader state.
	isLeader bool
	// handlerLeads is true while this node is the active controller: from the call of Handler.Lead
	// until the next call of Handler.Follow.
	handlerLeads bool
	// tail is the offset of the next batch to propose. It is valid while handlerLeads is true.
	tail int64
	// leaderChange is the LeaderChange batch of the last epoch that this node led.
	leaderChange record.Batch
	// replicas stores the progress of the other voters, as this node saw it while leading.
	replicas map[int32]*replica

	quick quickElection
	// join is nil unless this voter must catch up before it may vote.
	join       *joining
	guard      guard
	leaderless leaderless
	// silentTicks counts the ticks since the last message from a leader. It advances only while
	// this node is not allowed to start an election.
	silentTicks int

	// fetch is the running download of a leader's snapshot, or nil.
	fetch *download
	// fetched is a downloaded snapshot that still has its temporary name, or nil.
	fetched *metalog.Checkpoint
	// offerTicks counts the ticks since this leader last resent its unacknowledged MsgSnap
	// messages.
	offerTicks int

	watch *stallWatch // nil in deterministic simulations
	probe diskProbe
	ended bool

	// In a simulation (Stepped) there are no connections, so these two fields collect the outgoing
	// requests. The first is for voters that run gregor, and the second for voters that run Apache
	// Kafka.
	out   []*MessageRequest
	calls []call
}

// run is the goroutine that owns the Raft state machine and the files.
func (e *eventLoop) run() {
	e.watch = &stallWatch{period: e.o.ElectionTimeout, report: e.noteStall}
	e.probe.last = time.Now()
	var ticker *time.Ticker // ticker stays nil while this node is the only voter.
	var ticks <-chan time.Time
	for ok := e.begin(); ok; ok = e.turn() {
		if alone := e.isOnlyVoter(); !alone && ticker == nil {
			ticker = time.NewTicker(e.o.ElectionTimeout / electionTicks)
			defer ticker.Stop()
			ticks = ticker.C
		}
		select {
		case <-e.wake:
		case <-ticks:
			e.enqueue((*eventLoop).tick)
			e.enqueue((*eventLoop).probeDisk)
		}
	}
}

// isOnlyVoter reports whether this node can elect itself: it is the only voter, and does not have
// to catch up before it may vote.
func (e *eventLoop) isOnlyVoter() bool {
	return len(e.voters.Voters) == 1 && e.voters.Find(e.o.NodeID) != nil && e.join == nil
}

// begin loads the snapshot and connects to the other voters. It returns false if the event loop has
// ended.
func (e *eventLoop) begin() bool {
	if err := e.log.LoadSnapshot(e.handler); err != nil {
		return e.end(err)
	}
	e.connect()
	if err := e.askEpochs(); err != nil {
		return e.end(err)
	}
	return true
}

// turn runs all queued functions, and then processes the resulting output of Raft, so that queued
// appends share a sync. It returns false if the event loop has ended.
func (e *eventLoop) turn() (ok bool) {
	e.shared.mu.Lock()
	queue, closed := e.shared.queue, e.shared.closed
	e.shared.queue, e.shared.inboxBytes = nil, 0
	e.shared.mu.Unlock()
	if closed {
		return e.end(nil)
	}
	if err := e.watch.run(func() error { return e.work(queue) }); err != nil {
		return e.end(err)
	}
	return true
}

func (e *eventLoop) work(queue []func(*eventLoop) error) (err error) {
	defer func() {
		// The Raft library panics if it cannot read the log, or if a message violates its
		// invariants. Convert these panics to errors, so that they stop the journal and not the
		// process.
		switch r := recover().(type) {
		case nil:
		case raftPanic:
			err = r.error
			if e.storage.failed != nil {
				err = e.storage.failed
			}
		default:
			if e.storage.failed == nil {
				panic(r)
			}
			err = e.storage.failed
		}
	}()
	for _, f := range queue {
		if err := f(e); err != nil {
			return err
		}
	}
	if err := e.drain(); err != nil {
		return err
	}
	e.publishLeader()
	return e.serveApache()
}

// drain calls e.step until Raft has no more work. If it fails, the caller must stop the engine,
// because Raft's state in memory is ahead of the disk.
func (e *eventLoop) drain() error {
	for e.node.HasReady() {
		if err := e.step(); err != nil {
			return err
		}
	}
	return nil
}

// end shuts the event loop down, and reports a non-nil err to the handler. It always returns false,
// which its callers return to signal that the loop has ended.
func (e *eventLoop) end(err error) bool {
	if err != nil {
		e.shared.mu.Lock()
		e.shared.failed, e.shared.mayAppend = fmt.Errorf("%w: %w", journal.ErrClosed, err), false
		e.shared.mu.Unlock()
		e.handler.Fail(err)
	}
	e.ended = true
	e.dropFetch()
	if e.links != nil {
		e.links.cancel()
	}
	e.probe.wait()
	e.log.Close()
	close(e.done)
	e.notify()
	return false
}

// step processes one Ready of the Raft library: it stores the vote, the snapshot and the new
// entries, sends messages, and applies committed entries.
//
// The order of its statements maintains one invariant: no node, including this node, counts a vote
// or an acknowledgement of this voter before it is synced. An error stops the engine, and the
// remaining messages are never sent.
func (e *eventLoop) step() error {
	rd := e.node.Ready()
	led := e.leader
	if rd.SoftState != nil {
		e.leader, e.isLeader = nodeID(rd.Lead), rd.RaftState == etcd.StateLeader
	}
	batches, err := e.batchesToStore(rd)
	if err != nil {
		return err
	}
	// If this node has won an election, record that on disk before sending any batch of the new
	// epoch. Otherwise the disk would still show this node as a candidate. If Apache Kafka were
	// later started on this directory, it could win the same epoch again, and write different
	// batches at the same offsets.
	if err := e.saveLeadership(); err != nil {
		return err
	}
	e.appended = appended{}
	if len(batches) > 0 {
		e.unsaved = unsaved{rd.Entries[0].GetIndex(), batches}
	}
	// Before writing to disk, send the messages that do not depend on that write. The followers
	// then write in parallel with the leader (Ongaro's dissertation, section 10.2.1).
	//
	// A follower may thus store an entry that this leader loses in a crash. That is safe, because
	// the Raft library counts the leader's copy toward a majority only after the sync, in Advance.
	//
	// A candidate may request votes before its own vote is synced. That is safe, because it
	// processes no response until after the sync.
	if err := e.send(rd.Messages, false); err != nil {
		return err
	}
	e.unsaved = unsaved{}
	// Sync the epoch and the vote before the entries. In the opposite order, a crash could leave
	// entries of an epoch in the log without the vote that this node cast in that epoch.
	if err := e.saveHardState(rd); err != nil {
		return err
	}
	// Install the snapshot before storing the entries, which continue from its end.
	if err := e.install(rd.Snapshot); err != nil {
		return err
	}
	if err := e.store(batches); err != nil {
		return err
	}
	// Send votes and acknowledgements only now, after the syncs. A power failure would otherwise be
	// unsafe:
	//   - This node could forget a vote that it has sent, and help elect a second leader of the
	//     same epoch.
	//   - This node could lose a batch that it has acknowledged. A committed batch might then
	//     survive on only a minority, and the next leader could lack it.
	if err := e.send(rd.Messages, true); err != nil {
		return err
	}
	// Tell the controller of a leader change before passing it committed batches. A new leader may
	// have committed different batches at the offsets of this controller's pending appends. If the
	// controller still considered itself active, it would take those batches for its own, and
	// acknowledge changes that were lost.
	if e.handlerLeads && (!e.isLeader || e.quorum.LeaderEpoch != e.shared.status.Epoch) || !e.isLeader && e.leader != led {
		e.revokeLead()
	}
	if err := e.applyCommitted(rd.CommittedEntries); err != nil {
		return err
	}
	// Advance tells the library that the Ready is durable. This node's own vote and acknowledgement
	// start to count here.
	e.node.Advance(rd)
	e.setStatus()
	e.grantLead()
	if led == e.o.NodeID && !e.isLeader && e.isOnlyVoter() {
		e.enqueue((*eventLoop).campaignAlone)
	}
	return e.finishJoining()
}

// saveHardState writes quorum-state if the term or the vote has changed. The commit index is not
// stored, because a restarted voter learns it again from the leader.
func (e *eventLoop) saveHardState(rd etcd.Ready) error {
	if etcd.IsEmptyHardState(rd.HardState) {
		return nil
	}
	if rd.HardState.GetTerm() > metalog.MaxEpoch {
		return fmt.Errorf("%w: epoch %d is over %d", journal.ErrCorrupt, rd.HardState.GetTerm(), metalog.MaxEpoch)
	}
	epoch, vote := int32(rd.HardState.GetTerm()), nodeID(rd.HardState.GetVote())
	if epoch == e.quorum.LeaderEpoch && vote == e.quorum.VotedID {
		return nil
	}
	e.quorum.LeaderEpoch, e.quorum.VotedID, e.quorum.LeaderID = epoch, vote, e.leader
	if len(e.voters.Voters) == 1 {
		// The only voter wins with its own vote. Record it as the leader right away, which saves a
		// second write of quorum-state.
		e.quorum.LeaderID = vote
	}
	return e.saveQuorum()
}

// saveLeadership records in quorum-state that this node has won the election of the current epoch.
func (e *eventLoop) saveLeadership() error {
	if !e.isLeader || e.quorum.LeaderID == e.o.NodeID || uint64(e.quorum.LeaderEpoch) != e.node.BasicStatus().GetTerm() {
		return nil
	}
	e.quorum.LeaderID = e.o.NodeID
	return e.saveQuorum()
}

// saveQuorum writes e.quorum to the file quorum-state, and syncs it.
func (e *eventLoop) saveQuorum() error {
	e.quorum.CurrentVoters = metalog.StateVoters(e.voters.IDs())
	return e.quorum.Write(e.o.FS, e.dir)
}

// batchesToStore returns the record batches of the new entries in rd, and checks that their offsets
// continue the log. A Raft leader begins its term with an empty entry, which is stored as a
// LeaderChange batch.
func (e *eventLoop) batchesToStore(rd etcd.Ready) ([]record.Batch, error) {
	entries := rd.Entries
	if len(entries) == 0 {
		return nil, nil
	}
	var offset int64
	if c, ok := snapshotOf(rd.Snapshot); ok {
		offset = c.End // The entries follow the snapshot that is about to be installed.
	} else {
		offset = e.log.OffsetAfter(entries[0].GetIndex() - 1)
	}
	batches := make([]record.Batch, len(entries))
	for i, entry := range entries {
		b, err := batchOf(entry)
		if err == nil && len(b) == 0 {
			if e.leaderChange == nil || e.leaderChange.LeaderEpoch() != int32(entry.GetTerm()) {
				e.leaderChange = metalog.LeaderChangeBatch(offset, int32(entry.GetTerm()),
					e.o.Now().UnixMilli(), e.o.NodeID, e.voters.IDs())
			}
			b = e.leaderChange
		}
		if err == nil && b.BaseOffset() != offset {
			err = fmt.Errorf("offset %d, the log ends at %d: the logs of the voters do not begin with the same records",
				b.BaseOffset(), offset)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: Raft entry %d: %w", journal.ErrCorrupt, entry.GetIndex(), err)
		}
		batches[i] = b
		offset = b.NextOffset()
	}
	return batches, nil
}

// store appends batches to the log and syncs them. It then adopts the log's voter set, which both
// the batches and a truncation may have changed.
func (e *eventLoop) store(batches []record.Batch) error {
	if len(batches) == 0 {
		return nil
	}
	if err := e.log.Append(batches); err != nil {
		return err
	}
	e.adoptVoters()
	return nil
}

// adoptVoters passes the newest voter set in the log to Raft, and updates the connections to the
// other voters. After a truncation the log may contain no voter set. Raft then keeps its previous
// set, because the library needs at least one voter.
func (e *eventLoop) adoptVoters() {
	e.voters = e.log.Voters()
	if len(e.voters.Voters) > 0 {
		e.configure(e.voters)
	}
	e.connect()
}

// configure changes the Raft library's voter set to next, with immediate effect.
func (e *eventLoop) configure(next metalog.VoterSet) {
	for _, step := range confChanges(e.config, next) {
		e.node.ApplyConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{step}})
	}
	e.config = next
}

// applyCommitted passes committed entries to the handler. The entries must already be in the log.
func (e *eventLoop) applyCommitted(entries []*pb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	batches := make([]journal.Batch, len(entries))
	for i, entry := range entries {
		stored, err := batchOf(entry)
		if err != nil {
			return err
		}
		b, err := e.log.At(entry.GetIndex()).Decode(stored)
		if err != nil {
			return err
		}
		if len(stored) > 0 && !stored.IsControl() && b.LastOffset >= e.guard.seen.Offset {
			e.guard.seen = b.Mark()
		}
		batches[i] = b
	}
	e.applied = entries[len(entries)-1].GetIndex()
	e.log.Release(e.applied)
	return e.handler.Commit(batches)
}

// grantLead calls Handler.Lead if this node is the leader, has applied its whole log, and is not
// transferring the leadership.
func (e *eventLoop) grantLead() {
	// Winning the election is not enough to become the active controller. The log may end with
	// batches of earlier leaders, which commit only together with the first batch of this epoch.
	// Until they are applied, the controller has stale metadata and could, for example, create a
	// topic twice.
	if !e.isLeader || e.handlerLeads || e.applied != e.log.LastIndex() ||
		e.log.LastEpoch() != e.quorum.LeaderEpoch || e.node.BasicStatus().LeadTransferee != 0 {
		return
	}
	e.tail = e.log.EndOffset()
	if e.recordVersion() {
		return
	}
	e.handlerLeads = true
	e.shared.mu.Lock()
	e.shared.mayAppend, e.shared.nextOffset = true, e.tail
	e.shared.leadChanges++
	epoch, next := e.shared.status.Epoch, e.shared.nextOffset
	e.shared.mu.Unlock()
	e.handler.Lead(epoch, next)
}

// revokeLead stops this node from acting as the active controller. It rejects further appends, and
// calls Handler.Follow with the current leader.
func (e *eventLoop) revokeLead() {
	e.handlerLeads = false
	e.shared.mu.Lock()
	e.shared.mayAppend = false
	e.shared.leadChanges++
	e.shared.mu.Unlock()
	e.setStatus()
	leader := e.visibleLeader()
	if e.isLeader {
		leader = -1 // This node is transferring the leadership or changing the voters.
	}
	e.guard.handlerLeader = leader
	e.handler.Follow(e.quorum.LeaderEpoch, leader)
}

// setStatus publishes the event loop's state to other goroutines.
func (e *eventLoop) setStatus() {
	committed := e.log.OffsetAfter(e.applied)
	s := journal.Status{
		Leader: e.visibleLeader(), Epoch: e.quorum.LeaderEpoch, Voters: e.voters.IDs(),
		StartOffset: e.log.StartOffset(), EndOffset: e.log.EndOffset(), Committed: committed, Snapshot: e.log.Snapshot().End,
		KRaftVersion: e.voters.Version, Vote: e.quorum.VotedID, LeaderCommitted: e.leaderCommitted(), Votes: e.votes(committed),
	}
	e.shared.mu.Lock()
	old := e.shared.status
	e.shared.status, e.shared.voters = s, e.voters
	e.shared.mu.Unlock()
	if old.Leader != s.Leader || old.Epoch != s.Epoch || old.Committed != s.Committed || old.LeaderCommitted != s.LeaderCommitted {
		e.notify()
	}
}

// votes reports whether this node currently takes part in elections, for Status.Votes.
func (e *eventLoop) votes(committed int64) bool {
	self := e.voters.Find(e.o.NodeID)
	if self == nil || e.join != nil || e.awaitsLog() {
		return false
	}
	return e.voters.Version == 0 || self.DirectoryID == e.o.DirectoryID && e.voters.Offset < committed
}

// raftLogger adapts slog for the Raft library. It logs the library's Info messages at the Debug
// level.
type raftLogger struct{ log *slog.Logger }

func (l raftLogger) Debug(v ...any)                   { l.log.Debug(fmt.Sprint(v...)) }
func (l raftLogger) Debugf(format string, v ...any)   { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l raftLogger) Info(v ...any)                    { l.log.Debug(fmt.Sprint(v...)) }
func (l raftLogger) Infof(format string, v ...any)    { l.log.Debug(fmt.Sprintf(format, v...)) }
func (l raftLogger) Warning(v ...any)                 { l.log.Warn(fmt.Sprint(v...)) }
func (l raftLogger) Warningf(format string, v ...any) { l.log.Warn(fmt.Sprintf(format, v...)) }
func (l raftLogger) Error(v ...any)                   { l.log.Error(fmt.Sprint(v...)) }
func (l raftLogger) Errorf(format string, v ...any)   { l.log.Error(fmt.Sprintf(format, v...)) }

// raftPanic wraps a fatal error of the Raft library, so that the event loop can tell it from other
// panics.
type raftPanic struct{ error }

func (l raftLogger) Fatal(v ...any)                 { l.Panic(v...) }
func (l raftLogger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }
func (l raftLogger) Panic(v ...any)                 { panic(raftPanic{errors.New("raft: " + fmt.Sprint(v...))}) }
func (l raftLogger) Panicf(format string, v ...any) {
	panic(raftPanic{fmt.Errorf("raft: "+format, v...)})
}
