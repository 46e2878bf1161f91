package group

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// classicType is the type of classic groups in ListGroups (KIP-848).
const classicType = "classic"

// describeNotFoundFrom is the first version of DescribeGroups that reports a missing group as an
// error (KIP-1043), not as a group in state Dead.
const describeNotFoundFrom = 6

func (m *Machine) describeGroups(t coordinator.Token, c Caller, req *kmsg.DescribeGroupsRequest) {
	r := kmsg.NewPtrDescribeGroupsResponse()
	visit := func(i int) int {
		described := m.describe(req.Groups[i], c.Version)
		r.Groups = append(r.Groups, described)
		return len(described.Members)
	}
	m.inSteps(len(req.Groups), visit, func() { m.out.ReplyNow(t, r) })
}

func (m *Machine) describe(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	r := kmsg.NewDescribeGroupsResponseGroup()
	r.Group = id
	id = m.storedID(id)
	g := m.groups[id]
	if m.epochGroups[id] != nil || g == nil {
		r.State = Dead.String()
		if version >= describeNotFoundFrom {
			text := "Group " + id + " not found."
			if m.epochGroups[id] != nil {
				text = "Group " + id + " is not a classic group."
			}
			r.ErrorCode, r.ErrorMessage = kerr.GroupIDNotFound.Code, &text
		}
		return r
	}
	l := g.live
	r.State = l.state.String()
	r.ProtocolType = l.protocolType
	settled := l.state == Stable && l.protocol != nil
	if settled {
		r.Protocol = *l.protocol
	}
	for _, mb := range l.order {
		rm := kmsg.NewDescribeGroupsResponseGroupMember()
		rm.MemberID, rm.InstanceID, rm.ClientID, rm.ClientHost = mb.id, mb.instanceID, mb.clientID, mb.clientHost
		rm.MemberAssignment = mb.assignment
		if settled {
			rm.ProtocolMetadata = mb.metadata(*l.protocol)
		}
		r.Members = append(r.Members, rm)
	}
	return r
}

// listGroups lists the groups of this partition that match the filters, classic groups first.
func (m *Machine) listGroups(t coordinator.Token, req *kmsg.ListGroupsRequest) {
	// Filters ignore upper and lower case. An unknown name matches nothing.
	states, types := map[string]bool{}, map[string]bool{}
	for _, s := range req.StatesFilter {
		// Like Kafka, trim white space in the states filter, but not in the types filter.
		states[strings.ToLower(strings.ReplaceAll(strings.TrimSpace(s), "_", ""))] = true
	}
	for _, s := range req.TypesFilter {
		types[strings.ToLower(s)] = true
	}
	wanted := func(filter map[string]bool, name string) bool {
		return len(filter) == 0 || filter[strings.ToLower(name)]
	}
	var classic, others []kmsg.ListGroupsResponseGroup
	visit := func(id string) (work int) {
		rg := kmsg.NewListGroupsResponseGroup()
		rg.Group = m.spellings.Listed(id, m.hasGroup)
		list := &classic
		switch g, e := m.groups[id], m.epochGroups[id]; {
		case e != nil:
			rg.GroupType, rg.ProtocolType, rg.GroupState = e.kind.String(), e.kind.String(), m.state(e)
			list, work = &others, len(e.members)
		case g != nil:
			rg.GroupType, rg.ProtocolType, rg.GroupState = classicType, g.live.protocolType, g.live.state.String()
		default:
			return 0
		}
		if wanted(types, rg.GroupType) && wanted(states, rg.GroupState) {
			*list = append(*list, rg)
		}
		return work
	}
	m.forEachGroup(visit, func() {
		r := kmsg.NewPtrListGroupsResponse()
		r.Groups = append(classic, others...)
		m.out.ReplyNow(t, r)
	})
}
