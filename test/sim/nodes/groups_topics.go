package nodes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
)

// topicNames lists all names that groups subscribe to. Topics with these names are repeatedly
// created and deleted.
var topicNames = []string{"a0", "a1", "b0", "b1"}

// maxPartitions is the partition count at which the simulation stops adding partitions to a topic.
const maxPartitions = 6

// task is what a member can be assigned: a partition of a topic, or a task of a subtopology.
type task struct {
	topicID     metadata.UUID // zero for a subtopology
	subtopology string
	partition   int32
}

func (t task) String() string {
	if t.subtopology != "" {
		return fmt.Sprintf("%s_%d", t.subtopology, t.partition)
	}
	return fmt.Sprintf("%.6s-%d", t.topicID.String(), t.partition)
}

func (t task) compare(u task) int {
	return cmp.Or(slices.Compare(t.topicID[:], u.topicID[:]),
		cmp.Compare(t.subtopology, u.subtopology), cmp.Compare(t.partition, u.partition))
}

func tasksOf(id metadata.UUID, partitions []int32) (tasks []task) {
	for _, p := range partitions {
		tasks = append(tasks, task{topicID: id, partition: p})
	}
	return tasks
}

// groupTopic is a topic that groups read. A recreated topic of the same name is a different
// groupTopic.
type groupTopic struct {
	name       string
	id         metadata.UUID
	partitions int32
}

func (t groupTopic) tasks() (tasks []task) {
	for p := range t.partitions {
		tasks = append(tasks, task{topicID: t.id, partition: p})
	}
	return tasks
}

// topicRegistry tracks the topics that the operator knows to exist, and their acknowledged end
// offsets.
type topicRegistry struct {
	mu     sync.Mutex
	topics []groupTopic
	ends   map[task]int64
}

func (r *topicRegistry) all() []groupTopic {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.topics)
}

func (r *topicRegistry) find(match func(groupTopic) bool) (groupTopic, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.topics, match); i >= 0 {
		return r.topics[i], true
	}
	return groupTopic{}, false
}

func (r *topicRegistry) named(name string) (groupTopic, bool) {
	return r.find(func(t groupTopic) bool { return t.name == name })
}

func (r *topicRegistry) withID(id metadata.UUID) (groupTopic, bool) {
	return r.find(func(t groupTopic) bool { return t.id == id })
}

// put adds a topic, or replaces the one of its name.
func (r *topicRegistry) put(t groupTopic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.topics = slices.DeleteFunc(r.topics, func(old groupTopic) bool { return old.name == t.name })
	r.topics = append(r.topics, t)
}

func (r *topicRegistry) remove(t groupTopic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.topics = slices.DeleteFunc(r.topics, func(old groupTopic) bool { return old.id == t.id })
}

func (r *topicRegistry) acknowledge(partition task, end int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ends == nil {
		r.ends = map[task]int64{}
	}
	r.ends[partition] = max(r.ends[partition], end)
}

// endOffsets returns for each partition the offset after its last acknowledged record.
func (r *topicRegistry) endOffsets() map[task]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.ends)
}

// keepProducing writes a small batch to one partition after the other, until ctx ends.
func (w *groupWorld) keepProducing(ctx context.Context, random *rand.Rand) {
	c := w.newGroupClient(w.clientPort, random)
	for turn := 0; clock.Sleep(ctx, 150*time.Millisecond); turn++ {
		var partitions []task
		for _, t := range w.topics.all() {
			partitions = append(partitions, t.tasks()...)
		}
		if len(partitions) > 0 {
			w.produce(c, partitions[turn%len(partitions)], 1+random.Int64N(4))
		}
	}
}

func (w *groupWorld) produce(c *groupClient, partition task, records int64) {
	batch := record.NewBuilder(record.BuilderOptions{})
	for range records {
		batch.Append(time.Now().UnixMilli(), nil, []byte("r"))
	}
	req := &kmsg.ProduceRequest{Version: 13, Acks: -1, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = []kmsg.ProduceRequestTopic{{
		TopicID:    partition.topicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition.partition, Records: batch.Build()}},
	}}
	resp, err := askBroker[*kmsg.ProduceResponse](c, w.metadata.Load().leaderOf(partition), req)
	if err == nil {
		w.topics.acknowledge(partition, resp.Topics[0].Partitions[0].BaseOffset+records)
	}
}

// leaderOf returns the address of a partition's leader, or "".
func (v view) leaderOf(partition task) string {
	for name, id := range v.topicIDs {
		if id == partition.topicID {
			addr, _, _ := v.leader(partitionName{name, partition.partition})
			return addr
		}
	}
	return ""
}

// topic returns the named topic. The result has no partitions if the view does not contain the
// topic.
func (v view) topic(name string) groupTopic {
	t := groupTopic{name: name, id: v.topicIDs[name]}
	for {
		if _, ok := v.partitions[partitionName{name, t.partitions}]; !ok {
			return t
		}
		t.partitions++
	}
}

// drawReplicas returns a replica assignment for new partitions. Each partition gets all brokers in
// random order, including brokers that are down.
func (w *groupWorld) drawReplicas(partitions int32) (replicas [][]int32) {
	for range partitions {
		replicas = append(replicas, nodeIDs(shuffled(w.world, w.brokers())))
	}
	return replicas
}

func nodeIDs(machines []*machine) (ids []int32) {
	for _, m := range machines {
		ids = append(ids, m.id)
	}
	return ids
}

func (w *groupWorld) createGroupTopic(name string) {
	t := groupTopic{name: name, partitions: 1 + w.random.Int32N(3)}
	wanted := &topic{name: name, minISR: w.minISR(), replicas: w.drawReplicas(t.partitions)}
	w.logf("create topic %s with the replicas %v", name, wanted.replicas)
	w.insist("the cluster creates no topic", func() error {
		addr := w.admin.anyBroker()
		id, err := w.admin.client.createTopic(addr, wanted)
		if !isAny(err, kerr.TopicAlreadyExists) {
			t.id = id
			return err
		}
		// An earlier attempt created the topic, but its response was lost. Wait until the brokers
		// have current metadata, and then look up the topic id.
		w.settle()
		v, err := w.admin.client.describe(addr)
		t.id = v.topicIDs[name]
		return err
	})
	w.logf("topic %s has the id %v", name, t.id)
	w.topics.put(t)
}

func (w *groupWorld) growTopic(t groupTopic) {
	added := w.drawReplicas(1 + w.random.Int32N(2))
	before := t.tasks()
	t.partitions += int32(len(added))
	for _, g := range w.groups {
		g.deliveries.topicGrows(before, t.tasks()[len(before):])
	}
	w.logf("grow topic %s to %d partitions", t.name, t.partitions)
	wanted := kmsg.CreatePartitionsRequestTopic{Topic: t.name, Count: t.partitions}
	for _, replicas := range added {
		wanted.Assignment = append(wanted.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
	}
	req := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = append(req.Topics, wanted)
	w.insist("a topic does not grow", func() error {
		_, err := askBroker[*kmsg.CreatePartitionsResponse](w.admin, w.admin.anyBroker(), req)
		if isAny(err, kerr.InvalidReplicaAssignment) { // a reassignment has left the topic with fewer replicas
			req.Topics[0].Assignment = nil
		}
		return unless(err, kerr.InvalidPartitions)
	})
	w.topics.put(t)
}

func (w *groupWorld) deleteGroupTopic(t groupTopic) {
	w.logf("delete topic %s", t.name)
	w.topics.remove(t)
	began := time.Now()
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: milliseconds(requestTimeout)}
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.id}}
	w.insist("the cluster deletes no topic", func() error {
		_, err := askBroker[*kmsg.DeleteTopicsResponse](w.admin, w.admin.anyBroker(), req)
		return unless(err, kerr.UnknownTopicID)
	})
	for _, g := range w.groups {
		g.offsets.topicDeleted(t.name, began)
	}
}
