package group

import (
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Consumer, share and streams groups store the same information in different record types:
//   - the group epoch
//   - the epoch of the target assignment
//   - each member's metadata, target assignment and current assignment
//
// The functions below build the right type for a given group.

// firstStreamsState is added to a memberState in the records of streams groups, which number the
// states from 1. Other groups number them from 0.
const firstStreamsState = 1

func (g *epochGroup) epochRecord(epoch int32, hash int64, configs []records.KeyValue) records.Record {
	switch g.kind {
	case Consumer:
		return &records.ConsumerGroup{Group: g.id, Epoch: epoch, TopicsHash: hash}
	case Share:
		return &records.ShareGroup{Group: g.id, Epoch: epoch, TopicsHash: hash}
	}
	r := &records.StreamsGroup{
		Group: g.id, Epoch: epoch, TopicsHash: hash, AssignmentConfigs: configs,
		ValidatedTopologyEpoch: -1, StoredDescriptionEpoch: -1, FailedDescriptionEpoch: -1,
	}
	if isReady(g.soft.plan) {
		r.ValidatedTopologyEpoch = g.topology.Epoch
	}
	return r
}

func (g *epochGroup) profileRecord(member string, p profile) records.Record {
	switch g.kind {
	case Consumer:
		return &records.ConsumerMember{
			Group: g.id, Member: member, InstanceID: p.instance, Rack: p.rack, ClientID: p.clientID, ClientHost: p.clientHost,
			Topics: p.topics, Regex: &p.regex, RebalanceTimeoutMs: p.rebalanceTimeoutMs, Assignor: p.assignor, Classic: p.classic,
		}
	case Share:
		return &records.ShareMember{
			Group:      g.id,
			Member:     member,
			Rack:       p.rack,
			ClientID:   p.clientID,
			ClientHost: p.clientHost,
			Topics:     p.topics,
		}
	}
	return &records.StreamsMember{
		Group: g.id, Member: member, InstanceID: p.instance, Rack: p.rack, ClientID: p.clientID, ClientHost: p.clientHost,
		RebalanceTimeoutMs: p.rebalanceTimeoutMs, TopologyEpoch: p.topologyEpoch, ProcessID: p.process, Endpoint: p.endpoint, Tags: p.tags,
	}
}

func (g *epochGroup) targetEpochRecord(epoch int32, now int64) records.Record {
	switch g.kind {
	case Consumer:
		return &records.ConsumerTargetEpoch{Group: g.id, Epoch: epoch, TimestampMs: now}
	case Share:
		return &records.ShareTargetEpoch{Group: g.id, Epoch: epoch, TimestampMs: now}
	}
	return &records.StreamsTargetEpoch{Group: g.id, Epoch: epoch, TimestampMs: now}
}

func (g *epochGroup) targetRecord(member string, ts assign.Tasks) records.Record {
	var c current
	switch g.kind {
	case Consumer:
		return &records.ConsumerTarget{Group: g.id, Member: member, Topics: c.partitions(ts)}
	case Share:
		return &records.ShareTarget{Group: g.id, Member: member, Topics: c.partitions(ts)}
	}
	return &records.StreamsTarget{
		Group:   g.id,
		Member:  member,
		Active:  c.tasks(ts, assign.Active),
		Standby: c.tasks(ts, assign.Standby),
		Warmup:  c.tasks(ts, assign.Warmup),
	}
}

func (g *epochGroup) currentRecord(member string, c current) records.Record {
	if c.since == nil && g.kind != Share {
		// With an empty map, every task is stored as assigned in the member's current epoch.
		c.since = map[assign.Task]int32{}
	}
	switch g.kind {
	case Consumer:
		return &records.ConsumerCurrent{
			Group: g.id, Member: member, Epoch: c.epoch, PreviousEpoch: c.previousEpoch, State: int8(c.state),
			Assigned: c.partitions(c.assigned), Revoking: c.partitions(c.revoking),
		}
	case Share:
		return &records.ShareCurrent{
			Group:         g.id,
			Member:        member,
			Epoch:         c.epoch,
			PreviousEpoch: c.previousEpoch,
			Assigned:      c.partitions(c.assigned),
		}
	}
	return &records.StreamsCurrent{
		Group: g.id, Member: member, Epoch: c.epoch, PreviousEpoch: c.previousEpoch, State: int8(c.state) + firstStreamsState,
		Active: c.tasks(c.assigned, assign.Active), RevokingActive: c.tasks(c.revoking, assign.Active),
		Standby: c.tasks(c.assigned, assign.Standby), RevokingStandby: c.tasks(c.revoking, assign.Standby),
		Warmup: c.tasks(c.assigned, assign.Warmup), RevokingWarmup: c.tasks(c.revoking, assign.Warmup),
	}
}

// tasks converts a member's active, standby or warm-up tasks to their stored form. If c.since is
// not nil, each active task is stored with the epoch in which it was assigned. A task that is
// missing from c.since is new, and gets c.epoch.
func (c *current) tasks(ts assign.Tasks, role assign.Role) (out []records.Tasks) {
	for set, partitions := range ts.Sets(role) {
		r := records.Tasks{Subtopology: set, Partitions: partitions}
		if c.since != nil && role == assign.Active {
			r.Epochs = convert(partitions, func(p int32) int32 {
				if epoch, known := c.since[assign.Task{Set: set, Partition: p}]; known {
					return epoch
				}
				return max(c.epoch, 0)
			})
		}
		out = append(out, r)
	}
	return out
}

func (c *current) partitions(ts assign.Tasks) []records.Partitions {
	return convert(c.tasks(ts, assign.Active), func(r records.Tasks) records.Partitions {
		return records.Partitions{TopicID: topicID(r.Subtopology), Partitions: r.Partitions, Epochs: r.Epochs}
	})
}

// readTasks converts stored tasks, given as one list for each role, to assign.Tasks. Unless c.since
// is nil, it also fills c.since with the epochs in which the tasks were assigned.
func (c *current) readTasks(byRole ...[]records.Tasks) (ts assign.Tasks) {
	for role, list := range byRole {
		for _, r := range list {
			ts = ts.Add(r.Subtopology, assign.Role(role), r.Partitions)
			if c.since == nil || assign.Role(role) != assign.Active {
				continue
			}
			for i, p := range r.Partitions {
				// Kafka before 4.2 stored no epoch per task, so default to the member's epoch.
				epoch := max(c.epoch, 0)
				if i < len(r.Epochs) {
					epoch = r.Epochs[i]
				}
				c.since[assign.Task{Set: r.Subtopology, Partition: p}] = epoch
			}
		}
	}
	return ts.Sorted()
}

func (c *current) readPartitions(list []records.Partitions) assign.Tasks {
	return c.readTasks(convert(list, func(r records.Partitions) records.Tasks {
		return records.Tasks{Subtopology: setOf(r.TopicID), Partitions: r.Partitions, Epochs: r.Epochs}
	}))
}

// readState sets a member's reconciliation state from its stored value. c.revoking must already be
// set.
//
// A later release may have stored a value that is unknown here. The member is then treated as still
// reconciling, and continues at its next heartbeat. If it has tasks to revoke, the usual deadline
// for revoking them applies.
func (c *current) readState(stored int8) {
	c.state = memberState(stored)
	switch {
	case c.state >= settled && c.state <= unreleased:
	case len(c.revoking) > 0:
		c.state = unrevoked
	default:
		c.state = unreleased
	}
}

// fits reports whether r is small enough to be written to __consumer_offsets. An oversized record
// would fail the append, and force the coordinator to reload all groups of the partition.
func (m *Machine) fits(r records.Record) bool {
	encoded := records.Encode(r)
	return len(encoded.Key)+len(encoded.Value) <= m.maxRecordBytes()
}

// tooLarge returns the error for request data that is too large to store in a record of
// __consumer_offsets. The argument names the data.
func tooLarge(what string) *failure {
	return fail(kerr.InvalidRequest, "The %s is larger than max.message.bytes of %s. Make it smaller, or raise the limit.",
		what, ident.OffsetsTopic)
}

// divideIfLarge allows the pending records to be written as several batches if they do not fit into
// one. This happens with the assignment of a very large group.
//
// The write is then not atomic. That is safe, because the record that raises an epoch comes after
// all other records of that epoch. A new coordinator that loads only the first batches still sees
// the old epoch, and repeats the rest of the work.
func (m *Machine) divideIfLarge() {
	size := 0
	for i := range m.out.Records {
		size += m.out.Records[i].Size()
	}
	m.out.Divisible = m.out.Divisible || size > m.maxRecordBytes()
}
