package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

type (
	endpointEntry   = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	topicPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
)

// endpointList caches the endpoint (application.server) at which the state of each partition can be
// queried. Every member needs the whole list after every change, so only the entries of changed
// members are rebuilt. Responses share the entries, which must therefore never be modified in
// place.
type endpointList struct {
	entries []endpointEntry // nil if the list must be rebuilt
	// epoch is the group's endpointsEpoch at the time the entries were built.
	epoch int32
	of    map[*epochMember]endpointEntry
}

// noteEndpoint updates the cache of which member's endpoint serves which partitions. It drops mb's
// entry if a heartbeat has changed mb's tasks or endpoint.
func (g *epochGroup) noteEndpoint(mb *epochMember, before *records.Endpoint, moved bool) {
	if mb.endpoint == nil && before == nil {
		return
	}
	if moved || mb.endpoint == nil || before == nil || *mb.endpoint != *before {
		delete(g.soft.endpoints.of, mb)
		g.soft.endpointsEpoch++
	}
}

// forgetEndpoints clears the cached list of which member's endpoint serves which partitions. It is
// called when topics have changed. Any entry may then be outdated, because a task can gain an input
// partition without moving to another member.
func (g *epochGroup) forgetEndpoints() {
	if len(g.soft.endpoints.entries) > 0 {
		g.soft.endpointsEpoch++
	}
	g.soft.endpoints = endpointList{}
}

func (m *Machine) endpoints(g *epochGroup) []endpointEntry {
	old := g.soft.endpoints
	if old.entries != nil && old.epoch == g.soft.endpointsEpoch {
		return old.entries
	}
	list := endpointList{entries: []endpointEntry{}, epoch: g.soft.endpointsEpoch, of: make(map[*epochMember]endpointEntry, len(old.of))}
	for _, mb := range g.sorted() {
		if mb.endpoint == nil {
			continue
		}
		entry, kept := old.of[mb]
		if !kept {
			entry = m.endpointOf(g, mb)
		}
		list.of[mb] = entry
		list.entries = append(list.entries, entry)
	}
	g.soft.endpoints = list
	return list.entries
}

func (m *Machine) endpointOf(g *epochGroup, mb *epochMember) endpointEntry {
	entry := endpointEntry{
		UserEndpoint:     kmsg.Endpoint{Host: mb.endpoint.Host, Port: mb.endpoint.Port},
		ActivePartitions: m.inputPartitions(g, mb.assigned, assign.Active),
	}
	for _, role := range []assign.Role{assign.Standby, assign.Warmup} {
		for _, t := range m.inputPartitions(g, mb.assigned, role) {
			entry.StandbyPartitions = append(entry.StandbyPartitions,
				kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition(t))
		}
	}
	return entry
}

// inputPartitions returns the input partitions of the tasks with the given role, such as active or
// standby. Task n reads partition n of each input topic, if the topic has that partition.
func (m *Machine) inputPartitions(g *epochGroup, tasks assign.Tasks, role assign.Role) (list []topicPartitions) {
	for set, partitions := range tasks.Sets(role) {
		for _, topic := range g.topologyIndex().Inputs[set] {
			if n, _ := slices.BinarySearch(partitions, m.cluster.partitions(topic)); n > 0 {
				list = append(list, topicPartitions{Topic: topic, Partitions: partitions[:n]})
			}
		}
	}
	return list
}
