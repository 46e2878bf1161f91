package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

// streamsSoft is the state of a streams group that is kept only in memory.
type streamsSoft struct {
	derived derivedTopology // cached values that are computed from the topology
	plan    *topology.Plan  // cached task counts and internal topics; see planOf
	// planFor identifies the state of the group and its topics from which plan was computed.
	planFor inputs

	delayUntilMs  int64  // end of the initial rebalance delay
	shutdownBy    string // id of the member that requested the application's shutdown
	creationError string // why internal topics could not be created

	// measurement holds the last known sizes of the changelog topics. They may be stale, so read
	// them with recentMeasurement.
	measurement *Measurement
	// measureMs is the earliest time at which to read the sizes of the changelog topics again.
	measureMs int64

	endpointsEpoch int32
	endpoints      endpointList

	description *kmsg.TopologyDescription
	describeMs  int64 // earliest time to ask a member for the topology description again
}

// derivedTopology caches values that are lazily computed from a topology.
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

// topologyIndex returns the lookup tables for the group's Streams topology. The group must have a
// topology.
func (g *epochGroup) topologyIndex() *topology.Index {
	d := g.derivedTopology()
	if d.index == nil {
		d.index = topology.NewIndex(g.topology.Subtopologies)
	}
	return d.index
}

// canonicalTopology returns the group's Streams topology in a canonical encoding, for comparisons.
// The group must have a topology.
func (g *epochGroup) canonicalTopology() []byte {
	d := g.derivedTopology()
	if d.canonical == nil {
		d.canonical = canonical(*g.topology)
	}
	return d.canonical
}
