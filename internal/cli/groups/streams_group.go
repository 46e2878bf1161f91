package groups

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroup is a streams group as its coordinator describes it. It is also the format of
// --output json.
type streamsGroup struct {
	groupDescription
	Members        []streamsMember `json:"members"`
	InputTopics    []string        `json:"inputTopics,omitempty"`
	InternalTopics []string        `json:"internalTopics,omitempty"`
	Topology       []subtopology   `json:"topology,omitempty"`

	topologyStatus int8
	// reads maps a subtopology id to the topics that it consumes.
	reads map[string][]string
}

type streamsMember struct {
	MemberID      string `json:"memberId"`
	ProcessID     string `json:"processId"`
	Host          string `json:"host"`
	ClientID      string `json:"clientId"`
	Protocol      string `json:"protocol"`
	Epoch         int32  `json:"epoch"`
	TopologyEpoch int32  `json:"topologyEpoch"`
	Assignment    tasks  `json:"assignment"`
	Target        tasks  `json:"targetAssignment"`
}

// tasks maps subtopology ids to partitions, for each task role.
type tasks struct {
	Active  map[string][]int32 `json:"active"`
	Standby map[string][]int32 `json:"standby"`
	Warmup  map[string][]int32 `json:"warmup"`
}

func tasksOf(a kmsg.StreamsAssignment) tasks {
	bySubtopology := func(ids []kmsg.TaskIDs) map[string][]int32 {
		m := map[string][]int32{}
		for _, id := range ids {
			m[id.SubtopologyID] = slices.Sorted(slices.Values(id.Partitions))
		}
		return m
	}
	return tasks{bySubtopology(a.ActiveTasks), bySubtopology(a.StandbyTasks), bySubtopology(a.WarmupTasks)}
}

func (c *groupsClient) describeStreamsGroup(ctx context.Context, name string, withTopology bool) (streamsGroup, error) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups, req.IncludeTopologyDescription = []string{name}, withTopology
	resp, at, err := askCoordinator(ctx, c, name, req, func(r *kmsg.StreamsGroupDescribeResponse) error {
		if len(r.Groups) == 0 {
			return notAnswered(name)
		}
		return refusal(r.Groups[0].ErrorCode, r.Groups[0].ErrorMessage)
	})
	if err != nil {
		return streamsGroup{}, err
	}
	g := resp.Groups[0]
	d := streamsGroup{
		groupDescription: groupDescription{
			Group: name, Type: "Streams", State: g.State, Assignor: orEmpty(g.AssignorName), Coordinator: at,
			Epoch: &g.Epoch, TargetEpoch: &g.AssignmentEpoch,
		},
		Members: []streamsMember{}, Topology: topologyOf(g.TopologyDescription), topologyStatus: g.TopologyDescriptionStatus,
	}
	for _, m := range g.Members {
		member := streamsMember{
			MemberID: m.MemberID, ProcessID: m.ProcessID, Host: m.ClientHost, ClientID: m.ClientID, Protocol: "streams",
			Epoch: m.MemberEpoch, TopologyEpoch: m.TopologyEpoch, Assignment: tasksOf(m.Assignment), Target: tasksOf(m.TargetAssignment),
		}
		if m.IsClassic {
			member.Protocol = "classic"
		}
		d.Members = append(d.Members, member)
	}
	slices.SortFunc(d.Members, func(a, b streamsMember) int { return strings.Compare(a.MemberID, b.MemberID) })
	if g.Topology != nil {
		d.addTopics(g.Topology.Subtopologies)
	}
	return d, nil
}

func (g *streamsGroup) addTopics(subtopologies []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) {
	g.reads = map[string][]string{}
	var input, internal []string
	for _, s := range subtopologies {
		input = append(input, s.SourceTopics...)
		g.reads[s.SubtopologyID] = slices.Clone(s.SourceTopics)
		for _, t := range s.RepartitionSourceTopics {
			g.reads[s.SubtopologyID] = append(g.reads[s.SubtopologyID], t.Topic)
		}
		for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			internal = append(internal, t.Topic)
		}
	}
	// An optimized KTable uses its input topic as its changelog. That topic belongs to the user, so
	// it is not internal.
	internal = slices.DeleteFunc(internal, func(topic string) bool { return slices.Contains(input, topic) })
	g.InputTopics, g.InternalTopics = sortedSet(input), sortedSet(internal)
}
