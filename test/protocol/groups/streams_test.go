package groups

import (
	"fmt"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// streamThread simulates a member of a streams group. It adopts each new assignment immediately,
// and never knows the end offsets of its changelogs.
type streamThread struct {
	s        *script
	next     *streamsBeat
	restored int64
}

func (th *streamThread) beat() {
	r := quietly[*kmsg.StreamsGroupHeartbeatResponse](th.s, 1, th.next)
	if r.ErrorCode != 0 {
		th.s.t.Fatalf("heartbeat of %s: error %d", th.next.MemberID, r.ErrorCode)
	}
	th.next.MemberEpoch = r.MemberEpoch
	th.next.Topology = nil
	if r.ActiveTasks != nil {
		th.next.ActiveTasks = r.ActiveTasks
		th.next.WarmupTasks = r.WarmupTasks
	}
	th.next.TaskOffsets = []kmsg.TaskOffset{}
	th.next.TaskEndOffsets = []kmsg.TaskOffset{}
	for _, t := range th.next.WarmupTasks {
		for _, p := range t.Partitions {
			th.next.TaskOffsets = append(th.next.TaskOffsets,
				kmsg.TaskOffset{SubtopologyID: t.SubtopologyID, Partition: p, Offset: th.restored})
			th.next.TaskEndOffsets = append(th.next.TaskEndOffsets,
				kmsg.TaskOffset{SubtopologyID: t.SubtopologyID, Partition: p, Offset: math.MaxInt64})
		}
	}
}

func (th *streamThread) String() string {
	show := func(list []kmsg.TaskIDs) (ids []string) {
		for _, t := range list {
			ids = append(ids, t.SubtopologyID)
		}
		return ids
	}
	return fmt.Sprint("active ", show(th.next.ActiveTasks), ", warm-up ", show(th.next.WarmupTasks))
}

// A warm-up task becomes active once its lag behind the end of its changelog is acceptable. The
// test has four subtopologies with one task each, and only the last one's changelog has records.
func TestAWarmupEndsByTheSizeOfItsChangelog(t *testing.T) {
	playOurs(t, []string{"group.streams.num.warmup.replicas=2", "group.streams.acceptable.recovery.lag=1"}, func(s *script, _ *kit.Server) {
		var subs []subtopology
		for _, id := range []string{"0", "1", "2", "3"} {
			kit.CreateTopic(t, s.addr, "log"+id, 1)
			subs = append(subs, subtopology{
				SubtopologyID: id, SourceTopics: []string{"in"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log" + id}},
			})
		}
		s.otherTopic("in")
		kit.Produce(t, kit.Client(t, s.addr), &kgo.Record{Topic: "log3"}, &kgo.Record{Topic: "log3"}, &kgo.Record{Topic: "log3"})
		a := &streamThread{s: s, next: s.enterStreams("a", subs...)}
		b := &streamThread{s: s, next: s.enterStreams("b", subs...)}
		await := func(want string) {
			s.until(want, func() bool {
				a.beat()
				b.beat()
				return b.String() == want
			})
		}
		await("active [2], warm-up [3]")
		b.restored = 2
		await("active [2 3], warm-up []")
	})
}

// Subtopology 10 reads a topic with one partition and a repartition topic with two, and writes to a
// second repartition topic. Apache Kafka creates that second topic with two partitions, and so must
// gregor. An existing topic with one partition, as older gregor releases create it, must be
// accepted too.
func TestChainedSubtopologiesKeepTheirTopics(t *testing.T) {
	playOurs(t, nil, func(s *script, _ *kit.Server) {
		for name, partitions := range map[string]int{"narrow": 1, "wide": 2, "first": 2, "of-kafka": 2, "of-earlier-release": 1} {
			kit.CreateTopic(t, s.addr, name, partitions)
		}
		s.settle()
		for second, want := range map[string]int{"of-kafka": 2, "of-earlier-release": 1, "new": 2} {
			s.group = "with-" + second
			join := s.enterStreams("a",
				subtopology{
					SubtopologyID: "10", SourceTopics: []string{"narrow"},
					RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "first"}}, RepartitionSinkTopics: []string{second},
				},
				subtopology{SubtopologyID: "5", SourceTopics: []string{"wide"}, RepartitionSinkTopics: []string{"first"}},
				subtopology{SubtopologyID: "9", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: second}}})
			s.until(fmt.Sprint(want, " tasks for ", second), func() bool {
				tasks := quietly[*kmsg.StreamsGroupHeartbeatResponse](s, 1, join).ActiveTasks
				return len(tasks) == 3 && len(tasks[2].Partitions) == want
			})
		}
	})
}
