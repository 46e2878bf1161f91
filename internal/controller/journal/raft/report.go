package raft

import (
	"encoding/binary"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// Report accompanies a Raft message and describes the sender's log, so that the receiver can check
// that both logs contain the same committed batches.
type Report struct {
	Flags uint8
	// Epoch, TimestampMs and CRC describe one batch of the sender's log. In an append or vote
	// request, that batch ends at Offsets.End. In a heartbeat, it ends at Offsets.Commit. Flags
	// says which of the three fields are set.
	Epoch       int32
	TimestampMs int64
	CRC         uint32

	// Committed is the newest batch of metadata records that the sender knows to be committed.
	Committed journal.Mark
	// Lacks identifies a batch that the receiver has reported as committed, but that is missing
	// from the sender's log. Only a leader sets it.
	Lacks journal.Mark
	// HighWatermark is the sender's high watermark, if the sender is the leader and has committed a
	// batch in its own epoch. Otherwise it is -1.
	HighWatermark int64
}

// The bits of Report.Flags.
const (
	reportsEpoch    = 1 << iota // Report.Epoch is set.
	reportsChecksum             // Report.CRC and Report.TimestampMs are set.
	reportsLog                  // The sender has metadata records.
	reportsJoining              // The sender does not vote until it has caught up.
)

const (
	markBytes   = 8 + 4 + 8
	reportBytes = 1 + 4 + 8 + 4 + 2*markBytes + 8
)

func (r *Report) appendTo(b []byte) []byte {
	b = append(b, r.Flags)
	b = binary.BigEndian.AppendUint32(b, uint32(r.Epoch))
	b = binary.BigEndian.AppendUint64(b, uint64(r.TimestampMs))
	b = binary.BigEndian.AppendUint32(b, r.CRC)
	b = appendMark(appendMark(b, r.Committed), r.Lacks)
	return binary.BigEndian.AppendUint64(b, uint64(r.HighWatermark))
}

// readReport decodes a Report from b, which must have at least reportBytes bytes.
func readReport(b []byte) *Report {
	return &Report{
		Flags:         b[0],
		Epoch:         int32(binary.BigEndian.Uint32(b[1:])),
		TimestampMs:   int64(binary.BigEndian.Uint64(b[5:])),
		CRC:           binary.BigEndian.Uint32(b[13:]),
		Committed:     readMark(b[17:]),
		Lacks:         readMark(b[17+markBytes:]),
		HighWatermark: int64(binary.BigEndian.Uint64(b[17+2*markBytes:])),
	}
}

func appendMark(b []byte, m journal.Mark) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(m.Offset))
	b = binary.BigEndian.AppendUint32(b, uint32(m.Epoch))
	return binary.BigEndian.AppendUint64(b, uint64(m.TimestampMs))
}

func readMark(b []byte) journal.Mark {
	return journal.Mark{
		Offset:      int64(binary.BigEndian.Uint64(b)),
		Epoch:       int32(binary.BigEndian.Uint32(b[8:])),
		TimestampMs: int64(binary.BigEndian.Uint64(b[12:])),
	}
}

func (r *Report) has(flag uint8) bool { return r != nil && r.Flags&flag != 0 }

// subject returns the batch in the sender's log that a Raft message refers to:
//   - for an append, the batch before the new entries
//   - for a heartbeat, the batch at the commit position
//   - for a vote request or a snapshot, the last batch
//
// The result's End is 0 if the message identifies no batch.
func subject(m *pb.Message, at Offsets) metalog.BatchID {
	var id metalog.BatchID
	switch m.GetType() {
	case pb.MsgApp, pb.MsgVote, pb.MsgPreVote:
		id = metalog.IDOfEnd(max(at.End, 0), int32(m.GetLogTerm()))
	case pb.MsgHeartbeat:
		if at.Report.has(reportsEpoch) {
			id = metalog.IDOfEnd(max(at.Commit, 0), at.Report.Epoch)
		}
	case pb.MsgSnap:
		c, _ := snapshotOf(m.GetSnapshot())
		return metalog.IDOfEnd(c.End, c.Epoch)
	}
	if r := at.Report; r.has(reportsChecksum) {
		id.TimestampMs, id.CRC, id.Detail = r.TimestampMs, r.CRC, metalog.WithChecksum
	}
	return id
}

// voterReport stores the relevant parts of another voter's latest Report.
type voterReport struct {
	committed journal.Mark
	hasLog    bool
	joining   bool

	// A leader checks once per term that its log has the batch that this voter reports as
	// committed. checkedIn is the term of the last check, or 0. lacking is true if the batch was
	// missing.
	checkedIn uint64
	lacking   bool
}

// noteReport records what the sender of a Raft message has said about its own log. r is nil if the
// message came without this information.
func (e *eventLoop) noteReport(m *pb.Message, r *Report) {
	from := nodeID(m.GetFrom())
	if e.voters.Find(from) == nil {
		return
	}
	next := e.guard.reports[from]
	if r == nil {
		next = voterReport{hasLog: next.hasLog || m.GetLogTerm() > 0}
	} else {
		if r.Committed != next.committed {
			next = voterReport{committed: r.Committed}
		}
		next.hasLog, next.joining = r.has(reportsLog), r.has(reportsJoining)
	}
	isEmpty := next.joining || r != nil && !next.hasLog
	if isEmpty && e.guard.leaderCommitted < 0 && !e.guard.seen.IsZero() {
		e.sawEmptyVoter.Store(true)
	}
	e.guard.reports[from] = next
}

// reportFor builds the Report for an outgoing message.
func (e *eventLoop) reportFor(m *pb.Message, at Offsets) *Report {
	r := &Report{Committed: e.guard.seen, HighWatermark: -1}
	if e.log.HasMetadata() {
		r.Flags |= reportsLog
	}
	if e.join != nil {
		r.Flags |= reportsJoining
	}
	switch m.GetType() {
	case pb.MsgApp, pb.MsgVote, pb.MsgPreVote:
		e.describeBatch(r, m.GetIndex(), at.End)
	case pb.MsgHeartbeat:
		e.describeBatch(r, m.GetCommit(), at.Commit)
	}
	if s := e.node.BasicStatus(); s.RaftState == etcd.StateLeader && s.GetTerm() == m.GetTerm() {
		if end, epoch, _ := e.endOf(s.GetCommit()); uint64(epoch) == s.GetTerm() {
			r.HighWatermark = end
		}
		r.Lacks = e.missingMark(nodeID(m.GetTo()), s.GetTerm())
	}
	return r
}

// describeBatch stores in r the epoch, timestamp and checksum of the batch with the given Raft
// index and end offset.
func (e *eventLoop) describeBatch(r *Report, index uint64, end int64) {
	if end == 0 {
		return
	}
	id := e.log.IDAt(end)
	if u := e.unsaved; len(u.batches) > 0 && index >= u.first {
		id = metalog.IDOfBatch(u.batches[index-u.first])
	}
	r.Epoch, r.TimestampMs, r.CRC = id.Epoch, id.TimestampMs, id.CRC
	r.Flags |= reportsEpoch
	if id.Detail == metalog.WithChecksum {
		r.Flags |= reportsChecksum
	}
}

// missingMark runs on the Raft leader. Each voter tells the leader about a batch that it knows to
// be committed. missingMark returns the given voter's batch if the leader's log lacks it, and the
// zero Mark otherwise.
//
// The leader does this check because a voter cannot fetch a batch that a snapshot has replaced. The
// check may read a file, so it is skipped for voters that already replicate from this leader.
func (e *eventLoop) missingMark(id int32, term uint64) journal.Mark {
	r := e.guard.reports[id]
	if r.checkedIn != term && !r.committed.IsZero() && !e.replicatesTo(id) {
		r.checkedIn, r.lacking = term, e.log.Lacks(r.committed)
		e.guard.reports[id] = r
		if r.lacking {
			e.o.Logger.Warn("another voter has committed metadata records that this leader lacks; that voter takes no part", "voter", id,
				"offset", r.committed.Offset, "epoch", r.committed.Epoch, "action", otherHistoryAction)
		}
	}
	if r.checkedIn == term && r.lacking {
		return r.committed
	}
	return journal.Mark{}
}

// replicatesTo reports whether a voter has accepted this leader's entries.
func (e *eventLoop) replicatesTo(id int32) (yes bool) {
	e.node.WithProgress(func(of uint64, _ etcd.ProgressType, p tracker.Progress) {
		yes = yes || of == raftID(id) && p.State == tracker.StateReplicate
	})
	return yes
}
