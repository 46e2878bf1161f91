package load

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Streams simulates the members of a Kafka Streams group. All its subtopologies are stateful and
// read the same topic. Each call of Round sends one heartbeat per member.
type Streams struct {
	Conn                    *Conn
	Name, Source, Changelog string
	Subtopologies           int

	joined  int
	members []*streamsMember
}

type streamsMember struct {
	next   *kmsg.StreamsGroupHeartbeatRequest
	active int
}

// threads is how many members share a process.
const threads = 4

// Add adds members. They join with the next round.
func (g *Streams) Add(members int) {
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{}
	for i := range g.Subtopologies {
		topology.Subtopologies = append(topology.Subtopologies, kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			SubtopologyID: fmt.Sprint(i), SourceTopics: []string{g.Source}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: g.Changelog}},
		})
	}
	none := []kmsg.TaskIDs{}
	for range members {
		g.members = append(g.members, &streamsMember{next: &kmsg.StreamsGroupHeartbeatRequest{
			Group: g.Name, MemberID: fmt.Sprint("thread-", g.joined), ProcessID: new(fmt.Sprint("process-", g.joined/threads)),
			RebalanceTimeoutMillis: 300_000, Topology: topology, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		}})
		g.joined++
	}
}

// Replace lets the oldest member leave, and adds another.
func (g *Streams) Replace() error {
	oldest := g.members[0]
	g.members = g.members[1:]
	g.Add(1)
	oldest.next = &kmsg.StreamsGroupHeartbeatRequest{
		Group: g.Name, MemberID: oldest.next.MemberID, MemberEpoch: -1, RebalanceTimeoutMillis: -1,
	}
	return g.heartbeat(oldest)
}

// Round sends one heartbeat for each member. It returns how many tasks are active.
func (g *Streams) Round() (active int, err error) {
	for _, mb := range g.members {
		if err := g.heartbeat(mb); err != nil {
			return 0, err
		}
		active += mb.active
	}
	return active, nil
}

func (g *Streams) heartbeat(mb *streamsMember) error {
	resp, err := do[*kmsg.StreamsGroupHeartbeatResponse](g.Conn, mb.next)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("heartbeat of %s in streams group %s: %w", mb.next.MemberID, g.Name, err)
	}
	mb.next = &kmsg.StreamsGroupHeartbeatRequest{
		Group: g.Name, MemberID: mb.next.MemberID, MemberEpoch: resp.MemberEpoch, RebalanceTimeoutMillis: -1,
		EndpointInformationEpoch: resp.EndpointInformationEpoch,
		ActiveTasks:              resp.ActiveTasks, StandbyTasks: resp.StandbyTasks, WarmupTasks: resp.WarmupTasks,
	}
	if resp.ActiveTasks != nil {
		mb.active = 0
		for _, t := range resp.ActiveTasks {
			mb.active += len(t.Partitions)
		}
	}
	return nil
}
