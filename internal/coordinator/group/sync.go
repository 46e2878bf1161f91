package group

import (
	"bytes"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (m *Machine) refuseSync(t coordinator.Token, err *kerr.Error) {
	r := kmsg.NewPtrSyncGroupResponse()
	r.ErrorCode = err.Code
	m.out.ReplyNow(t, r)
}

func (m *Machine) failSync(mb *member, err *kerr.Error) {
	if mb.awaitsSync() {
		m.refuseSync(mb.sync, err)
		mb.sync = 0
	}
}

// answerSync sends a member its assignment. The reply is held back until the group's record is
// committed. Otherwise a failover could restore the previous generation while this member already
// reads its new partitions.
func (m *Machine) answerSync(g *group, t coordinator.Token, mb *member) {
	r := kmsg.NewPtrSyncGroupResponse()
	if g.live.protocolType != "" {
		r.ProtocolType = &g.live.protocolType
	}
	r.Protocol = g.live.protocol
	r.MemberAssignment = mb.assignment
	m.out.Reply(t, r)
}

func (m *Machine) syncGroup(t coordinator.Token, req *kmsg.SyncGroupRequest) {
	if g := m.epochGroups[req.Group]; g != nil {
		m.syncAsClassic(g, t, req)
		return
	}
	g := m.groups[req.Group]
	if g == nil || g.live.state == Empty {
		m.refuseSync(t, kerr.UnknownMemberID)
		return
	}
	l := g.live
	mb, err := l.member(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		m.refuseSync(t, err)
	case req.Generation != l.generation:
		m.refuseSync(t, kerr.IllegalGeneration)
	case differ(req.ProtocolType, &l.protocolType), differ(req.Protocol, l.protocol):
		m.refuseSync(t, kerr.InconsistentGroupProtocol)
	case l.state == PreparingRebalance:
		m.refuseSync(t, kerr.RebalanceInProgress)
	case l.state == Stable:
		m.synced(g, mb)
		m.answerSync(g, t, mb)
		// The member starts to read now, and counts on a full session timeout. Kafka 3.9 renews the
		// session here too, but 4.4 does not.
		m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
	default:
		m.failSync(mb, kerr.RebalanceInProgress) // fail an earlier SyncGroup that the client has given up on
		mb.sync = t
		m.synced(g, mb)
		if mb.id == l.leader {
			m.assign(g, req.GroupAssignment)
		}
	}
}

// differ reports whether the protocol or protocol type of a SyncGroup differs from the group's.
// given is nil before version 5.
func differ(given, current *string) bool {
	return given != nil && current != nil && *current != "" && *given != *current
}

// synced records that a member has asked for its assignment.
func (m *Machine) synced(g *group, mb *member) {
	delete(g.live.unsynced, mb.id)
	if len(g.live.unsynced) == 0 {
		m.timers.cancel(&g.live.syncTimer)
	}
}

// assign stores the leader's assignment. Waiting members get their part when it is committed.
func (m *Machine) assign(g *group, assignments []kmsg.SyncGroupRequestGroupAssignment) {
	l := g.live
	for _, mb := range l.order {
		mb.assignment = nil
	}
	for i := range assignments {
		if mb := l.members[assignments[i].MemberID]; mb != nil {
			mb.assignment = bytes.Clone(assignments[i].MemberAssignment)
		}
	}
	record := groupRecord(g.id, l)
	if len(record.Key)+len(record.Value) > m.maxRecordBytes() {
		m.logger.Error(
			"the metadata of a group does not fit into a record, so the group rebalances without an assignment; raise the limit or use fewer members",
			"group", g.id, "bytes", len(record.Value),
			"limit", m.maxRecordBytes(), "setting", "max.message.bytes of "+ident.OffsetsTopic)
		m.noteOversized(oversizedKey{g.id, "metadata"},
			"the metadata of its members does not fit into a record, so it rebalances without an assignment",
			func() bool { return m.groups[g.id] == g && g.live == l && len(l.members) > 0 })
		m.cancelAssignment(g, kerr.UnknownServerError)
		m.rebalanceOrComplete(g, "its metadata became too large")
		return
	}
	m.noteFits(g.id, "metadata", "")
	m.out.Append(record)
	l.become(Stable, m.wallMs)
	for _, mb := range l.order {
		if mb.awaitsSync() {
			m.answerSync(g, mb.sync, mb)
			mb.sync = 0
			m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
		}
	}
}

// maxRecordBytes returns the maximum size of a record: max.message.bytes minus room for the batch's
// overhead, but at least half of that setting. A larger record would fail the append, and with it
// the pending requests of all groups of the partition.
func (m *Machine) maxRecordBytes() int {
	batchBytes := m.config().OffsetsTopicMaxBatchSize
	return max(batchBytes-1024, batchBytes/2)
}
