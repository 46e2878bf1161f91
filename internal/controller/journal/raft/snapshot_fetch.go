package raft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// A voter that needs entries which the leader has compacted receives the leader's snapshot. Raft's
// MsgSnap, called an offer here, only names the snapshot. The voter holds the offer back, downloads
// the file with FetchSnapshot (KIP-630) under a temporary name, and then passes the offer to Raft.
// The leader repeats its offer periodically, so a failed download need not be reported to it.

// download is the state of a snapshot transfer from the leader into a temporary file.
type download struct {
	leader int32
	c      metalog.Checkpoint
	// offer is the leader's latest MsgSnap for this snapshot. It is atomic because the event loop
	// may replace it while the downloading goroutine reads the Raft term from it.
	offer atomic.Pointer[pb.Message]
	path  string
	file  vfs.File
	pos   int64
}

// fetchName returns the temporary file name for a snapshot download. metalog.Open removes leftover
// files with such names.
func fetchName(c metalog.Checkpoint) string { return c.Name() + ".fetch.tmp" }

// startDownload creates the temporary file for a leader's snapshot.
func startDownload(o *Options, leader int32, c metalog.Checkpoint) (*download, error) {
	o.Logger.Info("fetching a metadata snapshot from the leader", "leader", leader, "snapshot", c.Name())
	path := filepath.Join(o.logDir(), fetchName(c))
	file, err := o.FS.Create(path)
	return &download{leader: leader, c: c, path: path, file: file}, err
}

// handleOffer processes a leader's MsgSnap. It starts a download, unless the snapshot is
// unnecessary or already available.
func (e *eventLoop) handleOffer(m *pb.Message) error {
	// Write Raft's pending entries to the log first. The code below checks whether the log already
	// has the snapshot's records, and must see the same entries as Raft.
	if err := e.drain(); err != nil {
		return err
	}
	c, _ := snapshotOf(m.GetSnapshot()) // The message was validated on arrival.
	now := e.node.BasicStatus()
	_, have := e.numberSnapshot(c)
	switch {
	case m.GetTerm() < now.GetTerm() || have:
		// The snapshot is from an old term, or the log already has its records. Raft can answer
		// without a download.
		return e.stepOffer(m)
	case e.fetched != nil && e.fetched.ID() == c.ID():
		return e.stepOffer(m)
	case m.GetTerm() > now.GetTerm() || now.Lead != m.GetFrom():
		// Raft sees the MsgSnap only after the download, so pass it a heartbeat now to make it
		// follow the sender.
		hello := &pb.Message{Type: new(pb.MsgHeartbeat), From: m.From, To: m.To, Term: m.Term, Commit: new(uint64(0))}
		if err := e.node.Step(hello); err != nil {
			return nil
		}
	}
	if e.fetch != nil && e.fetch.leader == nodeID(m.GetFrom()) && e.fetch.c.End <= c.End {
		if e.fetch.c.ID() == c.ID() {
			e.fetch.offer.Store(m)
		}
		return nil // Let the running download finish, even if its snapshot is older.
	}
	e.dropFetch()
	f, err := startDownload(&e.o, nodeID(m.GetFrom()), c)
	if err != nil {
		return err
	}
	f.offer.Store(m)
	e.fetch = f
	if e.links != nil {
		e.links.fetch(f)
	}
	return nil
}

// stepOffer passes the leader's MsgSnap to Raft. Raft accepts only a snapshot that lists this node
// as a member. But a new voter may receive a snapshot that was taken before it joined. In that case
// stepOffer temporarily lists the node as a learner.
func (e *eventLoop) stepOffer(m *pb.Message) error {
	if err := e.drain(); err != nil {
		return err
	}
	c, _ := snapshotOf(m.GetSnapshot())
	index, have := e.numberSnapshot(c)
	if !have && m.GetTerm() >= e.node.BasicStatus().GetTerm() && !e.admitsSnapshot(c) {
		// The local log could not be backed up, so keep it for now. The leader will send its
		// MsgSnap again.
		return nil
	}
	m.Snapshot.Metadata.Index = &index
	cs := m.GetSnapshot().GetMetadata().GetConfState()
	if e.config.Find(e.o.NodeID) == nil {
		cs = pb.EnsureConfState(&pb.ConfState{Voters: cs.GetVoters()})
		me := raftID(e.o.NodeID)
		if !slices.Contains(cs.Voters, me) {
			cs.Learners = []uint64{me}
		}
		m.Snapshot.Metadata.ConfState = cs
	}
	if err := e.node.Step(m); err != nil {
		e.o.Logger.Debug("ignored the offer of a snapshot", "error", err)
	}
	// Install the snapshot now, so that the next Raft message is handled against the new log.
	return e.drain()
}

// writePart appends downloaded bytes to the file. sizeBytes is the size of the whole snapshot, and
// done is true once the file is complete.
func (f *download) writePart(data []byte, sizeBytes int64) (done bool, err error) {
	if len(data) == 0 || f.pos+int64(len(data)) > sizeBytes {
		return false, fmt.Errorf("%w: %d bytes at position %d of %d", errBadMessage, len(data), f.pos, sizeBytes)
	}
	if _, err := f.file.WriteAt(data, f.pos); err != nil {
		return false, err
	}
	f.pos += int64(len(data))
	if f.pos < sizeBytes {
		return false, nil
	}
	// Sync the file before Log.Replace renames it and deletes the log. Otherwise a power failure
	// could leave an incomplete snapshot as the only copy of records that this node has
	// acknowledged.
	return true, f.file.Sync()
}

// endFetch verifies a downloaded snapshot, and passes the leader's MsgSnap to Raft. After a failure
// it discards the file, and the leader's next MsgSnap restarts the download.
func (e *eventLoop) endFetch(f *download, err error) error {
	if e.fetch != f {
		return nil
	}
	e.fetch = nil
	err = cmp.Or(err, f.file.Close())
	if err == nil {
		_, err = metalog.VerifyCheckpoint(e.o.FS, f.path)
	}
	if err != nil {
		e.failures.Note(health.QuorumDegraded, "cannot fetch a snapshot", err.Error())
		e.o.Logger.Warn("cannot fetch a metadata snapshot", "leader", f.leader, "snapshot", f.c.Name(), "error", err)
		return e.o.FS.Remove(f.path)
	}
	if old := e.fetched; old != nil && old.ID() != f.c.ID() {
		if err := e.o.FS.Remove(filepath.Join(e.dir, fetchName(*old))); err != nil {
			return err
		}
	}
	e.fetched = &f.c
	if f.offer.Load().GetTerm() != e.node.BasicStatus().GetTerm() {
		return nil // The term has changed, so wait for the new leader's MsgSnap.
	}
	return e.stepOffer(f.offer.Load())
}

// dropFetch cancels the running snapshot download, and removes its file.
func (e *eventLoop) dropFetch() {
	f := e.fetch
	if f == nil {
		return
	}
	e.fetch = nil
	if e.links != nil {
		e.links.stopFetch()
	}
	_ = f.file.Close()
	_ = e.o.FS.Remove(f.path)
}

// install replaces the log with a downloaded snapshot once Raft has accepted it, and passes the
// snapshot on to be applied. It does nothing if s is empty.
func (e *eventLoop) install(s *pb.Snapshot) error {
	if etcd.IsEmptySnap(s) {
		return nil
	}
	c, ok := snapshotOf(s)
	if !ok || e.fetched == nil || e.fetched.ID() != c.ID() {
		return fmt.Errorf("raft asks for snapshot %s, index %d, which this node does not have", c.Name(), c.Index)
	}
	e.fetched = nil
	if err := e.log.Replace(filepath.Join(e.dir, fetchName(c)), c); err != nil {
		return err
	}
	// The Raft library has just adopted the voters from the leader's MsgSnap. Copy them to
	// e.config, which mirrors the library's configuration. If they differ from the voters in the
	// local log, adoptVoters later switches to the log's voters, as a restart would.
	//
	// If MsgSnap does not list this node as a voter, stepOffer has added it as a learner to make
	// the library accept the snapshot. Remove that learner again.
	e.config = metalog.VoterSet{}
	for _, id := range s.GetMetadata().GetConfState().GetVoters() {
		e.config.Voters = append(e.config.Voters, journal.Voter{ID: nodeID(id)})
	}
	if e.config.Find(e.o.NodeID) == nil {
		e.node.ApplyConfChange(&pb.ConfChangeV2{
			Changes: []*pb.ConfChangeSingle{{Type: new(pb.ConfChangeRemoveNode), NodeId: new(raftID(e.o.NodeID))}},
		})
	}
	e.adoptVoters()
	e.applied, e.guard.uncertain = c.Index, 0
	e.o.Logger.Info("loaded a metadata snapshot from the leader", "snapshot", c.Name(), "index", c.Index)
	if e.handlerLeads {
		e.revokeLead()
	}
	return e.log.LoadSnapshot(e.handler)
}

// offerAgain makes the Raft leader resend MsgSnap, once per election timeout, to the voters that
// still need a snapshot. The message may have been lost, or the voter's download may have failed. A
// repeated MsgSnap does not interrupt a running download.
func (e *eventLoop) offerAgain() {
	e.offerTicks++
	if e.offerTicks < electionTicks || !e.isLeader {
		return
	}
	e.offerTicks = 0
	var waiting []uint64
	e.node.WithProgress(func(id uint64, _ etcd.ProgressType, p tracker.Progress) {
		if p.State == tracker.StateSnapshot {
			waiting = append(waiting, id)
		}
	})
	for _, id := range waiting {
		e.node.ReportSnapshot(id, etcd.SnapshotFailure)
	}
}
