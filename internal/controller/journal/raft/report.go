package raft

import (
	"encoding/binary"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// Report is what a voter says about its log beside a message of Raft, so that the receiver can tell whether they have the same
// history. Older versions neither send nor read it.
type Report struct {
	Flags uint8
	// Epoch, TimestampMs and CRC are those of the batch that the message is about: the one before Offsets.End in an append or a
	// request for a vote, and the one before Offsets.Commit in a heartbeat. Flags says which are known.
	Epoch       int32
	TimestampMs int64
	CRC         uint32

	Committed     journal.Mark // the newest batch with records that the sender knows to be committed
	Lacks         journal.Mark // from a leader: the receiver's Committed, if the leader does not have that batch
	HighWatermark int64        // from a leader that has committed a batch of its epoch; otherwise -1
}

// The bits of Report.Flags.
const (
	reportsEpoch    = 1 << iota
	reportsChecksum // and timestamp
	reportsLog      // the sender has metadata records
	reportsJoining  // the sender does not vote until it has caught up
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

// readReport reads the first reportBytes of b.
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

// subject returns the batch that a message is about. Its end is 0 if the message does not tell enough.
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

// voterReport is what this node keeps of another voter's last report.
type voterReport struct {
	committed journal.Mark
	hasLog    bool
	joining   bool

	checkedIn uint64 // the term in which this leader has looked for committed in its log; 0: it has not
	lacking   bool   // it has not found it
}

// noteReport keeps what a message says about its sender.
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

// reportFor returns the report for a message of this node.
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

// describeBatch enters the batch with an index, which ends at an offset.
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

// missingMark returns the committed batch of a voter if this leader does not have it. The voter cannot find that out by itself if the
// leader has a snapshot in place of the batch. The search may read a file, so it is made only for voters that do not follow yet.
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
