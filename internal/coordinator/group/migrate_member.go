package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
)

// A KIP-848 consumer group may have members that still use the classic protocol. Each of them
// rebalances independently of the other members:
//
//  1. Heartbeat returns REBALANCE_IN_PROGRESS when the member can move towards its target
//     assignment.
//  2. JoinGroup makes that move.
//  3. SyncGroup returns the new assignment.
//
// The member sees its member epoch as the generation, and is never the group's leader.

// joinAsClassic handles a classic JoinGroup request for a non-empty group that uses the consumer
// protocol (KIP-848).
func (m *Machine) joinAsClassic(g *epochGroup, j *joinAttempt) {
	req, id := j.req, cmp.Or(j.req.MemberID, j.newID)
	subscription, ok := parseSubscription(j.protocols)
	switch {
	case !ok || req.ProtocolType != consumerProtocolType || !g.supports(j.protocols),
		!m.cluster.Upgrade && !m.cluster.Downgrade && g.members[id] == nil:
		m.refuseJoin(j.token, "", kerr.InconsistentGroupProtocol)
		return
	case req.MemberID == "" && req.InstanceID == nil && j.caller.Version >= memberIDRequiredFrom:
		m.refuseJoin(j.token, id, kerr.MemberIDRequired)
		return
	case req.MemberID != "" && req.InstanceID != nil:
		if _, f := g.identify(id, req.InstanceID); f != nil {
			m.refuseJoin(j.token, "", f.err)
			return
		}
	}
	b := &memberHeartbeat{
		caller: j.caller, group: g.id, member: id, instance: req.InstanceID,
		owned: assign.Tasks{}, classic: true, update: func(p *profile) {
			p.setClassic(subscription, j.protocols, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis)
		},
	}
	for _, t := range subscription.OwnedPartitions {
		b.owned = m.addByName(b.owned, t.Topic, t.Partitions)
	}
	b.owned = b.owned.Sorted()
	mb, changed, f := m.admit(g, b)
	if f != nil {
		m.refuseJoin(j.token, "", f.err)
		return
	}
	m.dropUnusedRegexes(g)
	m.advance(g, mb, b, changed)
	m.setDeadline(g, mb, "it did not ask for its assignment within its rebalance timeout")
	r := kmsg.NewPtrJoinGroupResponse()
	r.MemberID, r.Generation, r.ProtocolType, r.Protocol = id, mb.epoch, new(consumerProtocolType), &j.protocols[0].name
	// Convert the group to a classic group if only classic members remain. A join can cause this: a
	// static classic member may have replaced the last member that used the consumer protocol.
	m.downgrade(g)
	m.out.Reply(j.token, r)
}

// supports reports whether one of the given protocols is supported by every classic member. Without
// a common protocol, the group could not be converted back to a classic group.
func (g *epochGroup) supports(protocols []protocol) bool {
	return slices.ContainsFunc(protocols, func(p protocol) bool { return g.classicProtocols[p.name] >= g.classicMembers })
}

func (g *epochGroup) classicMember(id string, instance *string, generation int32) (*epochMember, *kerr.Error) {
	switch mb, f := g.identify(id, instance); {
	case f != nil:
		return nil, f.err
	case mb.classic == nil || len(mb.classic.Protocols) == 0:
		return nil, kerr.UnknownMemberID
	case mb.epoch != generation:
		return nil, kerr.IllegalGeneration
	default:
		return mb, nil
	}
}

func (m *Machine) syncAsClassic(g *epochGroup, t coordinator.Token, req *kmsg.SyncGroupRequest) {
	switch mb, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation); {
	case err != nil:
		m.refuseSync(t, err)
	case differ(req.ProtocolType, new(consumerProtocolType)), differ(req.Protocol, &mb.classic.Protocols[0].Name):
		m.refuseSync(t, kerr.InconsistentGroupProtocol)
	case mb.epoch < g.targetEpoch && mb.state != unrevoked:
		m.refuseSync(t, kerr.RebalanceInProgress)
	default:
		m.timers.cancel(&mb.deadline)
		m.renewSession(g, mb)
		r := kmsg.NewPtrSyncGroupResponse()
		r.ProtocolType, r.Protocol, r.MemberAssignment = req.ProtocolType, req.Protocol, m.classicAssignment(mb, mb.assigned)
		m.out.Reply(t, r)
	}
}

func (m *Machine) heartbeatAsClassic(g *epochGroup, req *kmsg.HeartbeatRequest) *kerr.Error {
	mb, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if err != nil {
		return err
	}
	m.renewSession(g, mb)
	// Check for changed topics. No classic member is the group leader here, so no client does that.
	m.updateEpoch(g, false)
	epoch := g.epoch
	if g.soft.assigning {
		// Do not ask the member to rejoin until the new target assignment is computed. A consumer
		// with the eager rebalance protocol would revoke all its partitions for nothing.
		epoch = g.targetEpoch
	}
	if mb.epoch >= epoch && (mb.state == settled || g.waitsForOthers(mb)) {
		return nil
	}
	if !mb.deadline.isSet() {
		m.setDeadline(g, mb, "it did not join within its rebalance timeout")
	}
	return kerr.RebalanceInProgress
}

// waitsForOthers reports whether a classic member should not join yet, because another member still
// has one of its partitions.
func (g *epochGroup) waitsForOthers(mb *epochMember) bool {
	if g.isBlocked(mb) {
		return true
	}
	return mb.state == unreleased && slices.ContainsFunc(g.target[mb.id], func(t assign.Task) bool { return !g.isFree(t, mb) })
}

// leaveAsClassic handles LeaveGroup. Administrators use it for members of either protocol.
func (m *Machine) leaveAsClassic(g *epochGroup, req *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse {
	r := kmsg.NewPtrLeaveGroupResponse()
	var leaving []*epochMember
	named := map[*epochMember]bool{}
	for _, who := range req.Members {
		rm := kmsg.LeaveGroupResponseMember{MemberID: who.MemberID, InstanceID: who.InstanceID}
		if static := g.static[orEmpty(who.InstanceID)]; static != nil && who.MemberID == "" {
			who.MemberID = static.id
		}
		mb, f := g.identify(who.MemberID, who.InstanceID)
		rm.ErrorCode, _ = f.fields()
		if f == nil && !named[mb] {
			named[mb] = true
			leaving = append(leaving, mb)
		}
		r.Members = append(r.Members, rm)
	}
	if leaving != nil {
		m.remove(g, "LeaveGroup named it", leaving...)
	}
	return r
}
