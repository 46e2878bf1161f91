package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// typeName is the type of classic groups in ListGroups (KIP-848).
const typeName = "classic"

// describeNotFoundFrom is the first version of DescribeGroups that reports a missing group as an error (KIP-1043),
// not as a group in state Dead.
const describeNotFoundFrom = 6

func (m *Machine) describeGroups(t coordinator.Token, c Caller, req *kmsg.DescribeGroupsRequest) {
	r := kmsg.NewPtrDescribeGroupsResponse()
	for _, id := range req.Groups {
		r.Groups = append(r.Groups, m.describe(id, c.Version))
	}
	m.out.ReplyNow(t, r)
}

func (m *Machine) describe(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	r := kmsg.NewDescribeGroupsResponseGroup()
	r.Group = id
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

// listGroups lists the groups of this partition that match the filters. Filters ignore upper and lower case. An
// unknown name matches nothing.
func (m *Machine) listGroups(t coordinator.Token, req *kmsg.ListGroupsRequest) {
	r := kmsg.NewPtrListGroupsResponse()
	states, types := map[string]bool{}, map[string]bool{}
	for _, s := range req.StatesFilter {
		states[strings.ToLower(strings.ReplaceAll(strings.TrimSpace(s), "_", ""))] = true // Kafka trims states but not types
	}
	for _, s := range req.TypesFilter {
		types[strings.ToLower(s)] = true
	}
	add := func(id, kind, protocolType string, state string) {
		if len(types) > 0 && !types[strings.ToLower(kind)] || len(states) > 0 && !states[strings.ToLower(state)] {
			return
		}
		rg := kmsg.NewListGroupsResponseGroup()
		rg.Group, rg.ProtocolType, rg.GroupState, rg.GroupType = id, protocolType, state, kind
		r.Groups = append(r.Groups, rg)
	}
	for _, id := range slices.Sorted(maps.Keys(m.groups)) {
		if m.epochGroups[id] == nil {
			add(id, typeName, m.groups[id].live.protocolType, m.groups[id].live.state.String())
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.epochGroups)) {
		g := m.epochGroups[id]
		add(id, g.kind.String(), g.kind.String(), m.state(g))
	}
	m.out.ReplyNow(t, r)
}
