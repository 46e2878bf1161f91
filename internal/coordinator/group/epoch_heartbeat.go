package group

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// memberHeartbeat contains the fields that consumer, share and streams heartbeats have in common.
// It also represents the JoinGroup of a classic member of a consumer group.
type memberHeartbeat struct {
	kind          Kind
	caller        Caller
	group, member string
	epoch         int32
	instance      *string
	rack          *string
	owned         assign.Tasks // the tasks that the member reports; nil if the request omits them
	// update copies the request fields that depend on the group type into the member's metadata.
	update  func(*profile)
	classic bool
	// replaces is set if this heartbeat converts a classic group; see groupFor.
	replaces *conversion
}

// check validates the fields that do not depend on the state of the group.
func (b *memberHeartbeat) check() *failure {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case blank(&b.member):
		return invalid("MemberId can't be empty.")
	case blank(&b.group):
		return invalid("GroupId can't be empty.")
	case blank(b.instance):
		return invalid("InstanceId can't be empty.")
	case blank(b.rack):
		return invalid("RackId can't be empty.")
	case b.epoch < staticLeaveEpoch && b.kind == Streams:
		return fail(kerr.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", b.epoch)
	case b.epoch < staticLeaveEpoch, b.epoch == staticLeaveEpoch && b.kind == Share:
		return invalid("MemberEpoch is invalid.")
	case b.epoch == staticLeaveEpoch && b.instance == nil:
		return invalid("InstanceId can't be null.")
	}
	return nil
}

// find returns the consumer, share or streams group with the given id. It fails if the group is
// missing or is not of the given kind.
func (m *Machine) find(id string, kind Kind) (*epochGroup, *failure) {
	switch g := m.epochGroups[id]; {
	case g != nil && g.kind == kind:
		return g, nil
	case g != nil || m.groups[id] != nil:
		return nil, fail(kerr.GroupIDNotFound, "Group %s is not a %s group.", id, kind)
	}
	return nil, fail(kerr.GroupIDNotFound, "Group %s not found.", id)
}

// groupFor returns the group that a heartbeat addresses. For a joining member, that may be a new
// group, or one converted from a classic group. Such a group is not stored yet, because the
// heartbeat may still be refused. Machine.admit stores it.
func (m *Machine) groupFor(b *memberHeartbeat) (*epochGroup, *failure) {
	g, f := m.find(b.group, b.kind)
	classic := m.groups[b.group]
	switch {
	case m.epochGroups[b.group] != nil || b.epoch < 0:
		return g, f
	case classic == nil && b.epoch != joinEpoch:
		return nil, fail(kerr.GroupIDNotFound, "%s group %s not found.", [...]string{"Consumer", "Share", "Streams"}[b.kind], b.group)
	case classic == nil:
	case b.epoch != joinEpoch && b.kind != Share && classic.live.state == Empty && m.hasMirroredOffset(b.group):
		// The member comes from the source of a mirror. Clients give up after GROUP_ID_NOT_FOUND,
		// but join again after this error.
		return nil, fail(kerr.UnknownMemberID, "Member %s is not a member of group %s.", b.member, b.group)
	case b.epoch != joinEpoch || b.kind == Share:
		return nil, f
	case classic.live.state == Empty:
		b.replaces = &conversion{classic: classic}
	case b.kind == Consumer:
		return m.planUpgrade(classic, b)
	default:
		return nil, f
	}
	return newEpochGroup(b.group, b.kind), nil
}

// identify returns the member that sent a request.
func (g *epochGroup) identify(id string, instance *string) (*epochMember, *failure) {
	if instance == nil {
		if g.members[id] == nil {
			return nil, fail(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
		}
		return g.members[id], nil
	}
	switch mb := g.static[*instance]; {
	case mb == nil:
		return nil, fail(kerr.UnknownMemberID, "Instance id %s is unknown.", *instance)
	case mb.id != id:
		return nil, fail(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *instance, mb.id)
	default:
		return mb, nil
	}
}

// checkEpoch fences a heartbeat whose epoch is not the member's current epoch.
//
// It also accepts the member's previous epoch, because the member may have missed a response. In
// that case all partitions or tasks that the member claims must still be assigned to it, so that
// none has two owners. Share groups need no such check, because their members share partitions.
func (mb *epochMember) checkEpoch(b *memberHeartbeat) *failure {
	const format = "The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d)%s. The member must abandon all its partitions and rejoin."
	_, foreign := b.owned.Split(func(t assign.Task) bool {
		return mb.assigned.Has(t) || t.Role != assign.Active && mb.assigned.HasInAnyRole(t)
	})
	switch {
	case b.epoch == mb.epoch:
		return nil
	case b.epoch > mb.epoch:
		return fail(kerr.FencedMemberEpoch, format, b.kind, "greater", b.epoch, mb.epoch, "")
	case b.epoch == mb.previousEpoch && (b.kind == Share || b.owned != nil && foreign == nil):
		return nil
	case b.kind == Share:
		return fail(kerr.FencedMemberEpoch, format, b.kind, "smaller", b.epoch, mb.epoch,
			fmt.Sprintf(", and it does not match the previous member epoch (%d)", mb.previousEpoch))
	}
	return fail(kerr.FencedMemberEpoch, format, b.kind, "smaller", b.epoch, mb.epoch, "")
}

// sender validates the sender of a heartbeat, and returns its entry in the group, or nil for a new
// member. If a static member rejoins with a new member id, sender returns its old entry.
func (m *Machine) sender(g *epochGroup, b *memberHeartbeat) (*epochMember, *failure) {
	if b.epoch != joinEpoch {
		mb, f := g.identify(b.member, b.instance)
		if f == nil {
			f = mb.checkEpoch(b)
		}
		return mb, f
	}
	mb := g.members[b.member]
	if old := g.static[orEmpty(b.instance)]; b.instance != nil && old != nil && old != mb {
		if mb != nil || old.epoch != staticLeaveEpoch && old.classic == nil && !b.classic {
			return nil, fail(kerr.UnreleasedInstanceID,
				"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
				b.member, *b.instance, old.id)
		}
		return old, nil
	}
	if most := m.limits(g).MaxSize; mb == nil && len(g.members) >= most {
		return nil, fail(kerr.GroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members.", g.kind, most)
	}
	return mb, nil
}

// admit checks the sender of a heartbeat, adds it to the group if it is new, and stores its
// subscription and other metadata. changed reports whether the group needs a new assignment.
// Callers must change nothing before admit succeeds, and must not refuse the heartbeat afterwards.
func (m *Machine) admit(g *epochGroup, b *memberHeartbeat) (mb *epochMember, changed bool, f *failure) {
	mb, f = m.sender(g, b)
	if f != nil {
		return nil, false, f
	}
	var old profile
	if mb != nil {
		old = mb.profile
	}
	p := old
	p.instance, p.rack, p.clientID, p.clientHost =
		cmp.Or(b.instance, p.instance), cmp.Or(b.rack, p.rack), b.caller.ClientID, b.caller.ClientHost
	b.update(&p)
	if mb != nil && mb.id == b.member && b.replaces == nil && reflect.DeepEqual(p, old) {
		return mb, false, nil
	}
	record := g.profileRecord(b.member, p)
	if !m.fits(record) {
		return nil, false, tooLarge("subscription of the member")
	}
	// All checks have passed. Only now is it safe to create the group, or to convert a classic
	// group, which interrupts its members.
	m.epochGroups[g.id] = g
	if b.replaces != nil {
		m.convert(b.replaces, g)
	}
	if mb != nil && mb.id != b.member {
		m.handOver(g, mb, b.member, record)
	} else {
		m.write(record)
	}
	if mb == nil {
		m.logger.Info("member joined the group", "group", g.id, "type", g.kind.String(),
			"member", b.member, "client_id", p.clientID, "members", len(g.members))
	}
	return g.members[b.member], mb == nil || p.differsForAssignor(&old), nil
}

// differsForAssignor reports whether two versions of a member's metadata differ in a field that
// affects the assignment, such as the subscribed topics.
func (p *profile) differsForAssignor(q *profile) bool {
	return !slices.Equal(p.topics, q.topics) || p.regex != q.regex || orEmpty(p.assignor) != orEmpty(q.assignor) ||
		p.process != q.process || !slices.Equal(p.tags, q.tags)
}

// handOver replaces a static member with a new member that has the given id. The new member
// inherits the target assignment and the current assignment.
func (m *Machine) handOver(g *epochGroup, old *epochMember, id string, profile records.Record) {
	target, c := g.target[old.id], current{assigned: old.assigned}
	m.eraseMember(g, old)
	m.write(profile)
	old.successor = g.members[id]
	m.write(g.targetRecord(id, target))
	m.write(g.currentRecord(id, c))
}

// advance moves a rebalance forward at a member's heartbeat. It updates the group epoch, the target
// assignment and the member's own assignment, and renews the member's session. It reports whether
// the member's assignment has changed.
func (m *Machine) advance(g *epochGroup, mb *epochMember, b *memberHeartbeat, changed bool) bool {
	m.updateEpoch(g, changed)
	m.updateTarget(g, mb)
	m.leaveJoinEpoch(g)
	moved := m.reconcile(g, mb, b.owned, changed)
	m.renewSession(g, mb)
	return moved
}

// nextHeartbeat returns the interval until a member's next heartbeat. The interval is short during
// a rebalance, because moving a partition to another member takes up to three heartbeats.
//
// Afterwards, the members return to the normal interval at different times, which staggers their
// heartbeats. So when a partition loses its owner, some member's heartbeat arrives soon, and that
// member can take it over.
func (m *Machine) nextHeartbeat(g *epochGroup, mb *epochMember) int32 {
	interval := m.limits(g).HeartbeatIntervalMs
	if short := m.cluster.RebalanceHeartbeatMs; short > 0 && short < interval {
		normalFromMs := g.soft.movedMs + 2*int64(short) + int64(crc32.ChecksumIEEE([]byte(mb.id))%uint32(interval))
		if mb.state != settled || mb.epoch != g.epoch || m.now < normalFromMs {
			interval = short
		}
	}
	mb.dueMs = m.now + int64(interval)
	return interval
}
