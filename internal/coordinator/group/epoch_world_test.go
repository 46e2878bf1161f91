package group

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
)

// topicSizes maps the topics of a test to their partition counts. A topic's id is its name, padded
// with zeros.
type topicSizes map[string]int

func idOf(name string) (id [16]byte) {
	copy(id[:], name)
	return id
}

func nameOf(set string) string { return strings.TrimRight(set, "\x00") }

func (ts topicSizes) Topic(name string) *metadata.Topic {
	if ts[name] == 0 {
		return nil
	}
	return &metadata.Topic{Name: name, ID: idOf(name), Partitions: make([]*metadata.Partition, ts[name])}
}

func (ts topicSizes) TopicByID(id metadata.UUID) *metadata.Topic { return ts.Topic(nameOf(setOf(id))) }

func (ts topicSizes) Topics() iter.Seq[*metadata.Topic] {
	return slices.Values(convert(slices.Sorted(maps.Keys(ts)), ts.Topic))
}

func (ts topicSizes) TopicsFrom(name string) iter.Seq[*metadata.Topic] {
	names := slices.Sorted(maps.Keys(ts))
	first, _ := slices.BinarySearch(names, name)
	return slices.Values(convert(names[first:], ts.Topic))
}

func testCluster() *Cluster {
	l := Limits{SessionTimeoutMs: 45_000, HeartbeatIntervalMs: 5000, MaxSize: 100}
	return &Cluster{
		Topics: topicSizes{"t": 2}, TopicsVersion: 1, Assignors: []string{"uniform", "range"}, Upgrade: true, Downgrade: true,
		RegexRefreshMs: 600_000, InitializeRetryMs: 30_000, Defaults: &Settings{
			Of: [3]Limits{l, l, l}, Warmups: 1, RecoveryLag: 10, TaskOffsetIntervalMs: 15_000,
		},
	}
}

func (w *world) setTopic(name string, partitions int) {
	// Copy the map, because background jobs may still be reading it.
	topics := maps.Clone(w.config.Cluster.Topics.(topicSizes))
	put(topics, name, partitions, partitions == 0)
	w.config.Cluster.Topics = topics
	w.config.Cluster.NoteTopicChanges(w.config.Cluster.TopicsVersion+1, []string{name})
}

// heartbeatOf returns a full heartbeat request for the given kind of group. For a streams group,
// the topology is one stateful subtopology, named after its source topic.
func heartbeatOf(kind Kind, group, member string, epoch int32, topics []string, owned assign.Tasks) kmsg.Request {
	switch kind {
	case Share:
		return &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
	case Consumer:
		req := &kmsg.ConsumerGroupHeartbeatRequest{
			Group: group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: 20_000, SubscribedTopicNames: topics,
		}
		req.Topics = convert(owned, func(t assign.Task) kmsg.ConsumerGroupHeartbeatRequestTopic {
			return kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: idOf(t.Set), Partitions: []int32{t.Partition}}
		})
		return req
	}
	a := streamsAssignment(owned)
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Group: group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: 20_000, ProcessID: new(member[:1]),
		ActiveTasks: a.ActiveTasks, StandbyTasks: a.StandbyTasks, WarmupTasks: a.WarmupTasks,
	}
	if epoch == joinEpoch {
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: topics[0], SourceTopics: topics[:1], StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log"}},
		}}}
	}
	return req
}

// beatAnswer is the response to a heartbeat of any kind.
type beatAnswer struct {
	code            int16
	epoch, interval int32
	tasks           assign.Tasks // nil if the assignment is unchanged
	text            string
}

func answerOf(resp kmsg.Response) (a beatAnswer) {
	switch r := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		a = beatAnswer{r.ErrorCode, r.MemberEpoch, r.HeartbeatIntervalMillis, assign.Tasks{}, orEmpty(r.ErrorMessage)}
		for _, t := range cmp.Or(r.Assignment, &kmsg.ConsumerGroupHeartbeatResponseAssignment{}).Topics {
			a.tasks = a.tasks.Add(nameOf(setOf(t.TopicID)), assign.Active, t.Partitions)
		}
	case *kmsg.ShareGroupHeartbeatResponse:
		a = beatAnswer{r.ErrorCode, r.MemberEpoch, r.HeartbeatIntervalMillis, assign.Tasks{}, orEmpty(r.ErrorMessage)}
		for _, t := range cmp.Or(r.Assignment, &kmsg.ShareGroupHeartbeatResponseAssignment{}).TopicPartitions {
			a.tasks = a.tasks.Add(nameOf(setOf(t.TopicID)), assign.Active, t.Partitions)
		}
	case *kmsg.StreamsGroupHeartbeatResponse:
		tasks := parseStreamsHeartbeat(Caller{}, &kmsg.StreamsGroupHeartbeatRequest{
			ActiveTasks: r.ActiveTasks, StandbyTasks: r.StandbyTasks, WarmupTasks: r.WarmupTasks,
		}).owned
		a = beatAnswer{r.ErrorCode, r.MemberEpoch, r.HeartbeatIntervalMillis, tasks, orEmpty(r.ErrorMessage)}
		for _, s := range r.Status {
			a.text += s.StatusDetail
		}
	}
	return a
}

var roleMarks = []string{"", "s", "w"} // t/0 is active, t/0s a standby task, t/0w a warm-up task

func showTasks(ts assign.Tasks) string {
	return fmt.Sprint(convert(ts, func(t assign.Task) string { return fmt.Sprint(nameOf(t.Set), "/", t.Partition, roleMarks[t.Role]) }))
}

func parseTask(s string) assign.Task {
	topic, p, _ := splitOffset(strings.TrimRight(s, "sw"))
	return assign.Task{Set: topic, Partition: p, Role: assign.Role(max(0, slices.Index(roleMarks, s[len(s)-1:])))}
}

func describeEpochReply(r kmsg.Response) string {
	a := answerOf(r)
	switch {
	case a.code != 0:
		return errorName(a.code) + ": " + a.text
	case a.tasks == nil:
		return strings.TrimSpace(fmt.Sprintf("epoch %d, again in %d ms. %s", a.epoch, a.interval, a.text))
	}
	return strings.TrimSpace(fmt.Sprintf("epoch %d, %s, again in %d ms. %s", a.epoch, showTasks(a.tasks), a.interval, a.text))
}

func describeEpochRecord(r records.Record, deleted bool) string {
	v := reflect.ValueOf(r).Elem()
	text := v.Type().Name()
	if member := v.FieldByName("Member"); member.IsValid() {
		text += " " + member.String()
	}
	if deleted {
		text += ": deleted"
	}
	return text
}

// takeWork unwraps a reply and returns the plain Kafka response. The wrapper may list requests for
// the broker to send, such as to create topics. takeWork stores those in w.work.
func (w *world) takeWork(r kmsg.Response) kmsg.Response {
	var all []Work
	switch reply := r.(type) {
	case withWork:
		r, all = reply.Response, []Work{reply.work}
	case deletion:
		r, all = reply.DeleteGroupsResponse, reply.work
	}
	for _, work := range all {
		// Skip the requests that verify share partition state, because these tests never lose that
		// state.
		if !work.IsEmpty() && work.Check == nil {
			w.work = work
			fmt.Fprintf(&w.story, "work    initialize %s, delete %s, create %v\n",
				showTasks(convert(work.Initialize, SharePartition.task)), showTasks(convert(work.Delete, SharePartition.task)), work.Create)
		}
	}
	return r
}

func (w *world) summary(g *epochGroup) string {
	text := fmt.Sprintf("%s %s %d", g.kind, w.m.state(g), g.epoch)
	for _, mb := range g.sorted() {
		text += fmt.Sprintf(", %s@%d%s", mb.id, mb.epoch, showTasks(mb.assigned))
		if len(mb.revoking) > 0 {
			text += " revokes " + showTasks(mb.revoking)
		}
	}
	return text + "\n"
}

func (g *epochGroup) hardState() string {
	text := fmt.Sprintln(g.kind, g.epoch, g.topicsHash, g.targetEpoch, g.targetMs,
		g.target, g.shared, g.topology, g.configs, g.names, len(g.owners), len(g.regexes))
	for _, mb := range g.sorted() {
		text += fmt.Sprintf("%s %q %v\n", mb.id, records.Encode(g.profileRecord(mb.id, mb.profile)).Value, mb.current)
	}
	return text
}

// runEpoch runs a scenario command for a consumer (KIP-848), share or streams group.
func (s *scenario) runEpoch(a args, c Caller, group string) {
	w, cluster := s.world, s.world.config.Cluster
	switch a.d.Cmd {
	case "topic":
		w.setTopic(a.text("name", "t"), a.number("partitions", 0))
	case "acls":
		cluster.AccessVersion++
	case "settings":
		cluster.RebalanceHeartbeatMs, cluster.Defaults.Of[Consumer].AssignmentIntervalMs =
			int32(a.number("hurry", 0)), int32(a.number("interval", 0))
		cluster.Defaults.InitialDelayMs, cluster.Upgrade = int64(a.number("delay", 0)), !a.has("no-upgrade")
	case "offload-all":
		cluster.OffloadAll = true
	case "finished":
		w.token++
		if a.has("error") {
			w.work = Work{Group: group, Error: a.text("error", "")}
		}
		w.decide(Event{Finished: &w.work})
	case "consumer", "share", "streams":
		kind := Kind(slices.Index([]string{"consumer", "share", "streams"}, a.d.Cmd))
		req := heartbeatOf(kind, group, a.text("member", ""), int32(a.number("epoch", 0)),
			strings.Split(a.text("topics", "t"), "+"), convert(a.list("has"), parseTask))
		switch req := req.(type) {
		case *kmsg.ConsumerGroupHeartbeatRequest:
			req.InstanceID, req.SubscribedTopicRegex = a.optional("instance"), a.optional("regex")
		case *kmsg.StreamsGroupHeartbeatRequest:
			for _, lag := range a.list("lag") {
				topic, p, behind := splitOffset(lag)
				req.TaskOffsets, req.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: topic, Partition: p}},
					[]kmsg.TaskOffset{{SubtopologyID: topic, Partition: p, Offset: behind}}
			}
		}
		c.Sees = func(topic string) bool { return topic != a.text("hidden", "") }
		w.ask(c, req)
	default:
		a.t.Fatalf("%s: unknown command %q", a.d.Pos, a.d.Cmd)
	}
}

func (p SharePartition) task() assign.Task {
	return assign.Task{Set: setOf(p.TopicID), Partition: p.Partition}
}
