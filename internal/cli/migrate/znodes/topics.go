package znodes

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// topic converts a topic's znode into metadata records. The znode's format has reassignments since
// version 2, and the topic id since version 3.
func (c *conversion) topic(name string) {
	path := "/brokers/topics/" + name
	var t struct {
		ID         string `json:"topic_id"`
		Partitions map[string][]int32
		Adding     map[string][]int32 `json:"adding_replicas"`
		Removing   map[string][]int32 `json:"removing_replicas"`
	}
	if !c.decode(path, 3, &t) {
		return
	}
	id, err := ident.ParseUUID(t.ID)
	switch invalid := metadata.ValidateTopicName(name); {
	case invalid != nil:
		c.problem(path, "%v; delete the topic", invalid)
	case t.ID == "":
		c.problem(path,
			"the topic has no id; Apache Kafka assigns one when all brokers run with inter.broker.protocol.version=2.8 or later")
	case err != nil || id.IsReserved():
		c.problem(path, "topic_id %q is invalid; the right one is in the files partition.metadata", t.ID)
	case len(t.Partitions) == 0:
		c.problem(path, "the topic has no partitions; delete it")
	case c.add(path, &metadata.TopicRecord{Name: name, TopicID: id}):
		for i := range len(t.Partitions) {
			key := strconv.Itoa(i)
			replicas := t.Partitions[key]
			if len(t.Adding[key])+len(t.Removing[key]) > 0 {
				c.problem(path, "partition %d is being reassigned; wait for that, or cancel it with kafka-reassign-partitions", i)
			}
			if !areBrokers(replicas) {
				c.problem(path, "partition %d has the invalid replicas %v; correct them with zookeeper-shell", i, replicas)
				return
			}
			c.brokers = append(c.brokers, replicas...)
			r := &metadata.PartitionRecord{TopicID: id, PartitionID: int32(i), Replicas: replicas, ISR: replicas, Leader: replicas[0],
				Directories: slices.Repeat([]metadata.UUID{metadata.DirUnassigned}, len(replicas))}
			if state := fmt.Sprintf("%s/partitions/%d/state", path, i); c.has(state) {
				// The state znode overrides the defaults above. It is absent only if the partition
				// never had a leader.
				c.partitionState(state, r)
			}
			c.add(path, r)
		}
	}
}

func areBrokers(ids []int32) bool {
	return len(ids) > 0 && slices.Min(ids) >= 0 && len(tool.Duplicates(ids)) == 0
}

// partitionState sets the leader, ISR and epochs of r from the partition's state znode. It keeps
// the leader if possible, because only the leader is sure to have all records written with acks=1.
func (c *conversion) partitionState(path string, r *metadata.PartitionRecord) {
	s := struct {
		Leader   int32
		ISR      []int32
		Epoch    int32 `json:"leader_epoch"`
		Recovery int8  `json:"leader_recovery_state"`
	}{Leader: metadata.NoLeader, Epoch: -1}
	if !c.decode(path, 1, &s) {
		return
	}
	if !areBrokers(s.ISR) || slices.ContainsFunc(s.ISR, func(id int32) bool { return !slices.Contains(r.Replicas, id) }) {
		c.problem(path, "the ISR %v does not fit the replicas %v; let Apache Kafka elect a leader first", s.ISR, r.Replicas)
		return
	}
	if s.Epoch < 0 || s.Epoch == math.MaxInt32 || s.Recovery < 0 || s.Recovery > 1 {
		c.problem(path, "leader_epoch or leader_recovery_state is invalid; correct it with zookeeper-shell")
		return
	}
	// Remove brokers that did not shut down cleanly from the ISR, because they may have lost
	// unsynced records. If that would empty the ISR, keep it unchanged.
	r.ISR = slices.DeleteFunc(slices.Clone(s.ISR), func(id int32) bool { return !c.standbys[id].Clean })
	if len(r.ISR) == 0 {
		r.ISR = s.ISR
	}
	r.Leader = s.Leader
	if !slices.Contains(r.ISR, r.Leader) {
		r.Leader = r.ISR[0]
	}
	// Raise both epochs. The new leader epoch makes the followers compare their logs with the
	// leader's log. In ZooKeeper mode, the partition epoch is the version of the state znode.
	r.LeaderEpoch, r.PartitionEpoch, r.LeaderRecoveryState = s.Epoch+1, c.znodes[path].Version+1, s.Recovery
}
