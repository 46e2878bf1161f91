package group

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

// acceptTopology checks the topology that a joining member has sent. It returns the record to
// write, or nil if the group keeps its topology. The topology can change only while the group is
// empty, which allows a new version of the application to start.
func (m *Machine) acceptTopology(g *epochGroup, sent *kmsg.StreamsGroupHeartbeatRequestTopology) (*records.StreamsTopology, *failure) {
	if sent == nil {
		if g.topology == nil {
			return nil, fail(kerr.FencedMemberEpoch, "The group has lost its topology. The member must rejoin.")
		}
		return nil, nil
	}
	t := &records.StreamsTopology{Group: g.id, Epoch: sent.Epoch, Subtopologies: Subtopologies(sent)}
	for _, s := range t.Subtopologies {
		if f := checkSubtopologyID(s.ID); f != nil {
			return nil, f
		}
		if len(s.SourceRegexes) > 0 {
			return nil, invalid("Regular expressions for source topics are not supported yet.")
		}
		for _, c := range s.Changelogs {
			if c.Partitions != 0 {
				return nil, fail(kerr.StreamsInvalidTopology,
					"Changelog topic %s must have an undefined partition count, but it is set to %d.", c.Name, c.Partitions)
			}
		}
	}
	switch {
	case !m.fits(t):
		return nil, tooLarge("topology")
	case g.topology == nil:
	case t.Epoch < g.topology.Epoch, bytes.Equal(canonical(*t), g.canonicalTopology()):
		return nil, nil
	case len(g.members) > 0:
		return nil, invalid("Topology updates are not supported yet.")
	}
	if _, err := topology.Resolve(t.Subtopologies, m.cluster.partitions); err != nil {
		return nil, fail(kerr.StreamsInvalidTopology, "%s", err)
	}
	return t, nil
}

// canonical encodes a topology so that the order of its subtopologies does not matter.
func canonical(t records.StreamsTopology) []byte {
	t.Subtopologies = slices.SortedFunc(slices.Values(t.Subtopologies), func(a, b records.Subtopology) int {
		return cmp.Compare(a.ID, b.ID)
	})
	return records.Encode(&t).Value
}

// Subtopologies converts the topology in a heartbeat to its form in __consumer_offsets.
func Subtopologies(t *kmsg.StreamsGroupHeartbeatRequestTopology) []records.Subtopology {
	internal := func(t kmsg.TopicInfo) records.InternalTopic {
		configs := convert(t.Configs, func(c kmsg.TopicInfoConfig) records.KeyValue { return records.KeyValue{Key: c.Key, Value: c.Value} })
		return records.InternalTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor, Configs: configs}
	}
	copartition := func(c kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup) records.Copartition {
		return records.Copartition{
			Sources:            c.SourceTopics,
			SourceRegexes:      c.SourceTopicRegex,
			RepartitionSources: c.RepartitionSourceTopics,
		}
	}
	return convert(t.Subtopologies, func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) records.Subtopology {
		return records.Subtopology{
			ID: s.SubtopologyID, Sources: s.SourceTopics, SourceRegexes: s.SourceTopicRegex,
			Changelogs:       convert(s.StateChangelogTopics, internal),
			RepartitionSinks: s.RepartitionSinkTopics, RepartitionSources: convert(s.RepartitionSourceTopics, internal),
			Copartitions: convert(s.CopartitionGroups, copartition),
		}
	})
}

// planOf returns the task counts and internal topics of a group's topology, given the current
// topics, or nil if the group has no topology. The result is cached until the topology or one of
// its topics changes. planOf does not raise the group epoch: updateEpoch detects the change
// independently.
func (m *Machine) planOf(g *epochGroup) *topology.Plan {
	if g.topology == nil || m.isCurrent(g, &g.soft.planFor) {
		return g.soft.plan
	}
	plan, err := topology.Resolve(g.topology.Subtopologies, m.cluster.partitions)
	// An accepted topology can still turn out to be invalid, if its source topics did not exist
	// when it was checked.
	if err != nil {
		plan = &topology.Plan{Problem: &topology.Status{Code: topology.IncorrectlyPartitioned, Detail: err.Error()}}
	}
	g.soft.plan = plan
	g.soft.planFor = m.inputsOf(g)
	g.soft.measurement = nil
	g.soft.measureMs = 0
	g.forgetEndpoints()
	return plan
}

func isReady(p *topology.Plan) bool { return p != nil && p.Problem == nil }

// checkTasks refuses a heartbeat that reports tasks which are not in the topology.
//
// It tolerates a task that is still assigned to the member, but whose topic was recreated with
// fewer partitions. The member cannot know yet that the task is gone, and an error would stop its
// Streams application.
func (m *Machine) checkTasks(g *epochGroup, b *memberHeartbeat) *failure {
	plan := m.planOf(g)
	if !isReady(plan) {
		return nil
	}
	mb := g.members[b.member]
	for _, t := range b.owned {
		switch n, exists := plan.Tasks[t.Set]; {
		case t.Partition >= 0 && t.Partition < n:
		case !exists:
			return fail(kerr.InvalidRequest, "Subtopology %s does not exist in the topology.", t.Set)
		case mb == nil || !mb.assigned.HasInAnyRole(t) && !mb.revoking.HasInAnyRole(t):
			return fail(kerr.InvalidRequest, "Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d",
				t.Partition, t.Set, n)
		}
	}
	return nil
}

// missingTopics returns the internal topics that the caller must create. It returns nil if a recent
// heartbeat has already started to create them.
func (m *Machine) missingTopics(g *epochGroup) []records.InternalTopic {
	missing := m.planOf(g).Missing
	if len(missing) == 0 || m.now < g.soft.retryMs {
		return nil
	}
	g.soft.retryMs = m.now + int64(m.limits(g).HeartbeatIntervalMs)
	return missing
}
