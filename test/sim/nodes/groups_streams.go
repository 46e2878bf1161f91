package nodes

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each streams application has two subtopologies. The first is stateless, so its source topic may
// gain partitions. It writes to a repartition topic with a fixed partition count. The second reads
// that topic into a state store.
const (
	statelessSubtopology = "0"
	statefulSubtopology  = "1"
	statefulTasks        = 3
)

// largeTopology is the number of extra stateless subtopologies in a large streams application. With
// that many, the coordinator computes the assignment outside its event loop.
const largeTopology = 100

// statelessSubtopologies returns the ids of the subtopologies that read the source topic.
func (g *group) statelessSubtopologies() []string {
	ids := []string{statelessSubtopology}
	for i := 0; g.isLarge && i < largeTopology; i++ {
		ids = append(ids, fmt.Sprint(2+i))
	}
	return ids
}

// streamsMember is a group member that uses StreamsGroupHeartbeat. With version 1 of that API it
// reports task offsets, so the coordinator can let it warm up a task before making it the owner.
type streamsMember struct {
	*member
	version int16
	process string

	epoch             int32
	assigned, active  []task // active includes revoked tasks that are not released yet
	standbys, warmups []kmsg.TaskIDs
}

func newStreamsMember(m *member) *streamsMember {
	return &streamsMember{member: m, version: int16(m.random.IntN(2)), process: fmt.Sprint("p", m.random.IntN(3))}
}

func (m *streamsMember) step() time.Duration {
	sent := time.Now()
	resp, err := askCoordinator[*kmsg.StreamsGroupHeartbeatResponse](m.client, m.group.id, m.heartbeat())
	if err != nil {
		// A reported task becomes invalid when its topic is recreated with fewer partitions.
		if m.mustRejoin(err, kerr.InvalidRequest) {
			*m = streamsMember{member: m.member, version: m.version, process: m.process}
			m.disown()
		}
		return retryPause
	}
	m.epoch = resp.MemberEpoch
	if resp.ActiveTasks != nil {
		m.assigned = nil
		for _, t := range resp.ActiveTasks {
			for _, p := range t.Partitions {
				m.assigned = append(m.assigned, task{subtopology: t.SubtopologyID, partition: p})
			}
		}
		m.standbys = resp.StandbyTasks
		m.warmups = resp.WarmupTasks
	}
	before := m.active
	m.active = m.takeOver(m.active, m.assigned, resp.ActiveTasks != nil)
	m.own(m.active, sent)
	m.commit(m.name, m.epoch, m.sourcePartitions())
	if !slices.Equal(m.active, before) {
		return retryPause / 2
	}
	return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
}

func (m *streamsMember) sourcePartitions() (partitions []task) {
	source, _ := m.world.topics.named(m.group.source)
	for _, t := range m.active {
		if t.subtopology == statelessSubtopology {
			partitions = append(partitions, task{topicID: source.id, partition: t.partition})
		}
	}
	return partitions
}

func (m *streamsMember) heartbeat() *kmsg.StreamsGroupHeartbeatRequest {
	req := streamsJoin(m.group, m.name)
	req.Version = m.version
	req.ProcessID = &m.process
	if m.epoch == 0 {
		return req
	}
	req.MemberEpoch = m.epoch
	req.Topology = nil
	for _, t := range m.active {
		req.ActiveTasks = append(req.ActiveTasks, kmsg.TaskIDs{SubtopologyID: t.subtopology, Partitions: []int32{t.partition}})
	}
	req.StandbyTasks = append(req.StandbyTasks, m.standbys...)
	req.WarmupTasks = append(req.WarmupTasks, m.warmups...)
	for _, t := range m.warmups {
		for _, p := range t.Partitions {
			req.TaskOffsets = append(req.TaskOffsets, kmsg.TaskOffset{SubtopologyID: t.SubtopologyID, Partition: p, Offset: 100})
		}
	}
	req.TaskEndOffsets = req.TaskOffsets
	return req
}

func streamsJoin(g *group, member string) *kmsg.StreamsGroupHeartbeatRequest {
	repartition := g.id + "-repartition"
	subtopologies := []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID:         statelessSubtopology,
		SourceTopics:          []string{g.source},
		RepartitionSinkTopics: []string{repartition},
	}, {
		SubtopologyID:           statefulSubtopology,
		RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition, NumPartitions: statefulTasks}},
		StateChangelogTopics:    []kmsg.TopicInfo{{Topic: g.id + "-changelog"}},
	}}
	for _, id := range g.statelessSubtopologies()[1:] {
		subtopologies = append(subtopologies, kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			SubtopologyID: id, SourceTopics: []string{g.source},
		})
	}
	return &kmsg.StreamsGroupHeartbeatRequest{
		Group:                  g.id,
		MemberID:               member,
		RebalanceTimeoutMillis: milliseconds(rebalanceTimeout),
		ProcessID:              new("p"),
		Topology:               &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: subtopologies},
		ActiveTasks:            []kmsg.TaskIDs{},
		StandbyTasks:           []kmsg.TaskIDs{},
		WarmupTasks:            []kmsg.TaskIDs{},
	}
}

// streamsTasks returns the tasks of the application if it reads this topic.
func (g *group) streamsTasks(source groupTopic) (tasks []task) {
	for _, id := range g.statelessSubtopologies() {
		for p := range source.partitions {
			tasks = append(tasks, task{subtopology: id, partition: p})
		}
	}
	for p := range int32(statefulTasks) {
		tasks = append(tasks, task{subtopology: statefulSubtopology, partition: p})
	}
	return tasks
}

func (m *streamsMember) leave() {
	req := &kmsg.StreamsGroupHeartbeatRequest{Group: m.group.id, MemberID: m.name, MemberEpoch: leaveEpoch, RebalanceTimeoutMillis: -1}
	_, _ = askCoordinator[*kmsg.StreamsGroupHeartbeatResponse](m.client, m.group.id, req) // on failure, the session expires
}
