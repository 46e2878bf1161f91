package group

import (
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// write appends a record of a consumer, share or streams group, and immediately applies it to the
// in-memory group. This cannot be undone, so the caller must have finished all checks.
//
// Other kinds of records are applied later, by Machine.Apply. That would be too late here: a
// heartbeat writes several records, and each depends on the state after the previous one.
func (m *Machine) write(r records.Record) {
	m.out.Append(records.Encode(r))
	m.applyEpoch(r, false)
}

// erase appends a tombstone for the key of r, and applies it to the in-memory state.
func (m *Machine) erase(r records.Record) {
	m.out.Append(records.Tombstone(r))
	m.applyEpoch(r, true)
}

func kindOf(r records.Record) Kind {
	switch t := r.Type(); {
	case t >= 17:
		return Streams
	case t >= 10 && t <= 15:
		return Share
	}
	return Consumer
}

// applyEpoch applies a record of a consumer, share or streams group, or its tombstone if deleted is
// set. After compaction the records of a group can appear in any order, so no record may rely on an
// earlier record.
func (m *Machine) applyEpoch(r records.Record, deleted bool) {
	if !m.elected {
		m.replaceClassicGroup(r, deleted)
	}
	g := m.epochGroups[r.GroupID()]
	if g == nil || g.kind != kindOf(r) {
		if deleted {
			return
		}
		g = newEpochGroup(r.GroupID(), kindOf(r))
		m.epochGroups[g.id] = g
	}
	g.position = m.position
	if deleted && isEpochRecord(r) {
		delete(m.epochGroups, g.id)
	}
	switch g.kind {
	case Consumer:
		g.applyConsumer(r, deleted)
	case Share:
		g.applyShare(r, deleted)
	case Streams:
		g.applyStreams(r, deleted)
	}
	if isEpochRecord(r) {
		g.forgetTargetedIfEmpty()
	}
}

func (g *epochGroup) applyConsumer(r records.Record, deleted bool) {
	switch r := r.(type) {
	case *records.ConsumerGroup:
		g.epoch, g.topicsHash = r.Epoch, r.TopicsHash
	case *records.ConsumerMember:
		g.setProfile(r.Member, deleted, profile{
			instance: r.InstanceID, rack: r.Rack, clientID: r.ClientID, clientHost: r.ClientHost, rebalanceTimeoutMs: r.RebalanceTimeoutMs,
			topics: sortedSet(r.Topics), regex: orEmpty(r.Regex), assignor: r.Assignor, classic: r.Classic,
		})
	case *records.ConsumerTargetEpoch:
		g.setTargetEpoch(r.Epoch, r.TimestampMs)
	case *records.ConsumerTarget:
		g.setTarget(r.Member, new(current).readPartitions(r.Topics), deleted)
	case *records.ConsumerCurrent:
		c := current{epoch: r.Epoch, previousEpoch: r.PreviousEpoch, since: map[assign.Task]int32{}}
		c.assigned, c.revoking = c.readPartitions(r.Assigned), c.readPartitions(r.Revoking)
		c.readState(r.State)
		g.setCurrent(r.Member, deleted, c)
	case *records.ConsumerRegex:
		g.setRegex(r, deleted)
	}
}

func (g *epochGroup) applyShare(r records.Record, deleted bool) {
	switch r := r.(type) {
	case *records.ShareGroup:
		g.epoch, g.topicsHash = r.Epoch, r.TopicsHash
	case *records.ShareMember:
		g.setProfile(r.Member, deleted, profile{rack: r.Rack, clientID: r.ClientID, clientHost: r.ClientHost, topics: sortedSet(r.Topics)})
	case *records.ShareTargetEpoch:
		g.targetEpoch, g.targetMs = r.Epoch, r.TimestampMs
	case *records.ShareTarget:
		put(g.target, r.Member, new(current).readPartitions(r.Topics), deleted)
	case *records.ShareCurrent:
		g.setCurrent(r.Member, deleted, current{
			epoch:         r.Epoch,
			previousEpoch: r.PreviousEpoch,
			assigned:      new(current).readPartitions(r.Assigned),
		})
	case *records.ShareTopics:
		g.shared = *readLedger(r).record(g.id)
		g.readsVersion++
	}
}

func (g *epochGroup) applyStreams(r records.Record, deleted bool) {
	switch r := r.(type) {
	case *records.StreamsGroup:
		g.epoch, g.topicsHash, g.configs = r.Epoch, r.TopicsHash, r.AssignmentConfigs
	case *records.StreamsMember:
		g.setProfile(r.Member, deleted, profile{
			instance: r.InstanceID, rack: r.Rack, clientID: r.ClientID, clientHost: r.ClientHost, rebalanceTimeoutMs: r.RebalanceTimeoutMs,
			topologyEpoch: r.TopologyEpoch, process: r.ProcessID, endpoint: r.Endpoint, tags: sortedPairs(r.Tags),
		})
	case *records.StreamsTargetEpoch:
		g.setTargetEpoch(r.Epoch, r.TimestampMs)
	case *records.StreamsTarget:
		g.setTarget(r.Member, new(current).readTasks(r.Active, r.Standby, r.Warmup), deleted)
	case *records.StreamsCurrent:
		c := current{epoch: r.Epoch, previousEpoch: r.PreviousEpoch, since: map[assign.Task]int32{}}
		c.assigned, c.revoking =
			c.readTasks(r.Active, r.Standby, r.Warmup), c.readTasks(r.RevokingActive, r.RevokingStandby, r.RevokingWarmup)
		c.readState(r.State - firstStreamsState)
		g.setCurrent(r.Member, deleted, c)
	case *records.StreamsTopology:
		before := g.topicsOfTopology()
		g.topology = r
		if deleted {
			g.topology = nil
		}
		g.replaceReads(before, g.topicsOfTopology())
		g.readsVersion++
		g.soft.plan, g.soft.description, g.soft.describeMs = nil, nil, 0
	}
}

func put[K comparable, V any](in map[K]V, key K, value V, deleted bool) {
	in[key] = value
	if deleted {
		delete(in, key)
	}
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
