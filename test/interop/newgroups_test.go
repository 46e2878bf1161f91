package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// briskGroups returns broker settings that make rebalances fast and session timeouts short.
func briskGroups() []string {
	all := []string{
		"offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=3", "group.streams.initial.rebalance.delay.ms=0",
	}
	for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
		all = append(all, kind+"min.heartbeat.interval.ms=1", kind+"heartbeat.interval.ms=200", kind+"assignment.interval.ms=0",
			kind+"min.session.timeout.ms=1", kind+"session.timeout.ms=6000")
	}
	return all
}

// TestJavaGroups runs java/NewGroups.java against a cluster of three brokers.
func TestJavaGroups(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "NewGroups.java"))
	if err != nil {
		t.Fatal(err)
	}
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: briskGroups()})
	out, err := k.Java(t.Context(), classes, "NewGroups", strings.Join(c.Addrs(), ",")).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "all groups work") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestConsumerProtocolOfOtherClients tests KIP-848 with two clients. First, librdkafka consumers
// rebalance and consume. Then franz-go resumes from their committed offsets. librdkafka runs
// through Python, because Debian's kcat is too old for KIP-848.
func TestConsumerProtocolOfOtherClients(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: briskGroups()})
	kit.CreateTopic(t, s.Addr, "words", 6)
	out, err := exec.CommandContext(t.Context(), confluentPython(t),
		"python/consumer_protocol.py", s.Addr, "words").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "18 records") {
		t.Fatalf("%v\n%s", err, out)
	}
	franz := kit.Client(t, s.Addr, kgo.ConsumerGroup("words"), kgo.ConsumeTopics("words"), kgo.ServerSideBalancer())
	kit.Produce(t, franz, &kgo.Record{Topic: "words", Value: []byte("next")})
	if got := franz.PollFetches(kit.Context(t)).Records(); len(got) != 1 || string(got[0].Value) != "next" {
		t.Errorf("franz-go got %d records", len(got))
	}
	if list := kit.MustTool(t, "groups", "--bootstrap-server", s.Addr, "--list"); !strings.Contains(list, "Consumer") {
		t.Errorf("the group has another type:\n%s", list)
	}
}

// TestGroupsChangeHands runs gregor, then Apache Kafka, and then gregor again on the same data
// directory. Consumer, share and streams groups must keep their members throughout.
func TestGroupsChangeHands(t *testing.T) {
	t.Parallel()
	o := kit.Options{Dir: filepath.Join(t.TempDir(), "data"), Ours: true, Extra: briskGroups()}
	o.Extra = append(o.Extra, "group.consumer.session.timeout.ms=60000",
		"group.share.session.timeout.ms=60000", "group.streams.session.timeout.ms=60000")
	before := ""
	for turn := range 3 {
		o.Apache = turn == 1
		s := kit.Start(t, o)
		tool := func(name string, args ...string) string {
			return kit.MustTool(t, name, append(args, "--bootstrap-server", s.Addr)...)
		}
		describe := func() (text string) {
			for _, kind := range []string{"consumer", "share", "streams"} {
				text += tool(kind+"-groups", "--describe", "--group", kind, "--members", "--verbose")
			}
			return strings.Join(slices.Sorted(strings.Lines(text+tool("groups", "--list"))), "")
		}
		cl := kit.Client(t, s.Addr)
		if turn == 0 {
			kit.CreateTopic(t, s.Addr, "t", 1)
			kadm.NewClient(cl).FindGroupCoordinators(kit.Context(t), "share") // creates __consumer_offsets
			tool("configs", "--alter", "--group", "share", "--add-config", "share.auto.offset.reset=earliest")
		} else if now := describe(); now != before {
			t.Errorf("turn %d found\n%s\nwant\n%s", turn, now, before)
		}
		joinAll(t, cl, "", fmt.Sprint("member", turn), 0)
		joinAll(t, cl, "-gone", "m", 0)
		joinAll(t, cl, "-gone", "m", -1)
		kit.Produce(t, cl, &kgo.Record{Topic: "t", Value: fmt.Append(nil, turn)})
		for _, read := range [][]string{
			{"console-share-consumer", "--group", "share"},
			{"console-consumer", "--group", "reader", "--from-beginning", "--consumer-property", "group.protocol=consumer"},
		} {
			if got := tool(read[0], append(read[1:], "--topic", "t", "--max-messages", "1")...); got != fmt.Sprintln(turn) {
				t.Errorf("turn %d: %s printed %q", turn, read[0], got)
			}
		}
		if gone, err := kadm.NewClient(cl).DeleteGroups(kit.Context(t), "consumer-gone", "share-gone", "streams-gone"); err != nil ||
			gone.Error() != nil {
			t.Fatal(err, gone)
		}
		before = describe()
		if strings.Contains(s.Log(), "ERROR org.apache.kafka.coordinator") {
			t.Error("Apache Kafka complains about our records")
		}
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}

// joinAll sends a heartbeat to a consumer group, a share group and a streams group. Each group's id
// is its type plus suffix.
func joinAll(t *testing.T, cl *kgo.Client, suffix, member string, epoch int32) {
	topics, none := []string{"t"}, []kmsg.TaskIDs{}
	streams := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "streams" + suffix, MemberID: member, MemberEpoch: epoch,
		ProcessID: &member, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
	}
	if epoch == 0 {
		streams.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: topics}},
		}
	}
	for _, req := range []kmsg.Request{
		&kmsg.ConsumerGroupHeartbeatRequest{
			Group: "consumer" + suffix, MemberID: member, MemberEpoch: epoch,
			SubscribedTopicRegex: new("t"), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		},
		&kmsg.ShareGroupHeartbeatRequest{GroupID: "share" + suffix, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics},
		streams,
	} {
		kit.Eventually(t, func() error {
			resp, err := cl.Broker(1).Request(kit.Context(t), req)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(int16(reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").Int()))
		})
	}
}
