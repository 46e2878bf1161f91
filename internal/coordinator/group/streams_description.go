package group

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A topology description is the human-readable form of a topology (KIP-1331). It is kept only in
// memory, so a new coordinator asks a member to send it again.

// Values of TopologyDescriptionStatus.
const (
	descriptionNotStored = 1
	descriptionAvailable = 3
)

// descriptionWaitMs is how long the coordinator waits for a member to send the topology description
// before it asks another member.
const descriptionWaitMs = 30_000

func (m *Machine) wantsDescription(g *epochGroup, mb *epochMember) bool {
	if !m.cluster.Descriptions || g.soft.description != nil || mb.topologyEpoch != g.topology.Epoch || m.now < g.soft.describeMs {
		return false
	}
	g.soft.describeMs = m.now + descriptionWaitMs
	return true
}

func (m *Machine) storeDescription(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) *failure {
	if !m.cluster.Descriptions {
		return fail(kerr.UnsupportedVersion, "The broker has no streams group topology description plugin configured.")
	}
	g, f := m.find(req.Group, Streams)
	f = cmp.Or((&memberHeartbeat{group: req.Group, member: req.MemberID}).check(), f)
	if f != nil {
		return f
	}
	switch _, f := g.identify(req.MemberID, nil); {
	case f != nil || g.topology == nil:
		return f
	case req.TopologyEpoch != g.topology.Epoch:
		return fail(kerr.InvalidRequest, "Topology epoch %d does not match the group's current topology epoch %d.",
			req.TopologyEpoch, g.topology.Epoch)
	case len(req.AppendTo(nil)) > m.maxRecordBytes():
		return tooLarge("topology description")
	}
	for _, s := range req.TopologyDescription.Subtopologies {
		for _, node := range s.Nodes {
			if node.NodeType < 1 || node.NodeType > 3 { // the valid types are source, processor and sink
				return fail(kerr.InvalidRequest, "Unknown topology node type: %d", node.NodeType)
			}
		}
	}
	g.soft.description = &req.TopologyDescription
	return nil
}
