package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

// streamsSoft is the part of groupSoft that only streams groups use.
type streamsSoft struct {
	derived derivedTopology // use topologyIndex and canonicalTopology
	plan    *topology.Plan  // use planOf
	planFor inputs          // what plan was made from

	delayUntilMs  int64  // no assignment before this time
	shutdownBy    string // the member that asked all to shut down
	creationError string // why internal topics could not be created

	measurement *Measurement // of the changelogs of plan; use recentMeasurement
	measureMs   int64        // no other measurement before this time

	endpointsEpoch int32
	endpoints      endpointList

	description *kmsg.TopologyDescription
	describeMs  int64 // a member was asked for the description; ask no other before this time
}

// derivedTopology has what is computed from a topology alone, when it is first needed.
type derivedTopology struct {
	from      *records.StreamsTopology
	index     *topology.Index
	canonical []byte
}

func (g *epochGroup) derivedTopology() *derivedTopology {
	if g.soft.derived.from != g.topology {
		g.soft.derived = derivedTopology{from: g.topology}
	}
	return &g.soft.derived
}

// topologyIndex returns the index of the group's topology, which must exist.
func (g *epochGroup) topologyIndex() *topology.Index {
	d := g.derivedTopology()
	if d.index == nil {
		d.index = topology.NewIndex(g.topology.Subtopologies)
	}
	return d.index
}

// canonicalTopology returns the canonical form of the group's topology, which must exist.
func (g *epochGroup) canonicalTopology() []byte {
	d := g.derivedTopology()
	if d.canonical == nil {
		d.canonical = canonical(*g.topology)
	}
	return d.canonical
}
