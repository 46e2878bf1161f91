package monitoring

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"
	"gregor/test/kit"
)

func startForLag(t *testing.T, o kit.Options) node {
	o.Extra = append(o.Extra, anyPort, "offsets.topic.num.partitions=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1")
	return node{kit.Start(t, o), t}
}

func (n node) admin() *kadm.Client { return kadm.NewClient(kit.Client(n.t, n.Addr)) }

func inFirstPartition(topic string, offset int64) (offsets kadm.Offsets) {
	offsets.AddOffset(topic, 0, offset, -1)
	return offsets
}

func (n node) commit(group, topic string, offset int64) {
	admin := n.admin()
	kit.Retry(n.t, func() error { return admin.CommitAllOffsets(kit.Context(n.t), group, inFirstPartition(topic, offset)) })
}

// hangingMember joins a group, and never commits.
func (n node) hangingMember(group, topic string, options ...kgo.Opt) {
	assigned := make(chan bool, 100)
	kit.Client(n.t, n.Addr, append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			if len(partitions[topic]) > 0 {
				assigned <- true
			}
		}))...)
	kit.Receive(n.t, "an assignment", assigned)
}

func (n node) doctor() string {
	return kit.Tool(kit.Context(n.t), n.t, "", "doctor", "--bootstrap-server", n.Addr, "--interval-ms", "1").Stdout
}

// transact writes two records in each transaction, and leaves one more transaction open.
func (n node) transact(topic string, outcomes ...kgo.TransactionEndTry) {
	producer := kit.Client(n.t, n.Addr, kgo.TransactionalID(topic), kgo.TransactionTimeout(10*time.Minute))
	for i := range len(outcomes) + 1 {
		kit.Must(n.t, producer.BeginTransaction())
		kit.Produce(n.t, producer, &kgo.Record{Topic: topic}, &kgo.Record{Topic: topic})
		if i < len(outcomes) {
			kit.Must(n.t, producer.EndTransaction(kit.Context(n.t), outcomes[i]))
		}
	}
}

func lagSeries(suffix, group, value string) string {
	return fmt.Sprintf(`^kafka_consumergroup_lag%s\{consumergroup=%q.*partition="0"\} %s$`, suffix, group, value)
}

const aboveZero = `[0.]*[1-9].*`

// measureAt asks a single broker for the lag at an offset of a topic's first partition.
func measureAt(t *testing.T, broker kmsg.Requestor, topic kadm.TopicDetail, offset int64) (lag.Lag, error) {
	meter := lag.Meter{Count: true}
	lags, err := meter.Measure(kit.Context(t), lag.Cluster{
		Locate: func(ident.TopicPartition) (ident.UUID, int32) { return ident.UUID(topic.ID), 1 },
		At:     func(int32) kmsg.Requestor { return broker },
	}, []lag.Position{{TopicPartition: ident.TopicPartition{Topic: topic.Topic}, Offset: offset}})
	return lags[0], err
}

func TestLagIsTheSameAtALeaderThatIgnoresTheQuestion(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{})
	kit.CreateTopic(t, n.Addr, "t", 1)
	n.transact("t", kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort)
	topic := kit.MustGet(n.admin().ListTopics(kit.Context(t), "t"))["t"]
	broker := kit.Client(t, n.Addr).SeedBrokers()[0]
	ignoring := request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if list, ok := req.(*kmsg.ListOffsetsRequest); ok {
			list.UnknownTags = kmsg.Tags{}
		}
		return broker.Request(ctx, req)
	})
	for _, leader := range []kmsg.Requestor{broker, ignoring} {
		// A group at offset 13 is within the open transaction, so it reads uncommitted records.
		for offset, want := range []int64{4, 3, 2, 2, 2, 2, 2, 1, 0, 0, 0, 0, 0, 1, 0} {
			kit.Eventually(t, func() error {
				got, err := measureAt(t, leader, topic, int64(offset))
				if got.Records != want || got.AtMost || got.Offsets != int64(14-offset) {
					return fmt.Errorf("%T, offset %d: got %+v and %v, want %d records", leader, offset, got, err, want)
				}
				return err
			})
		}
	}
}

func TestLagLeavesOutMarkersAndDeletedRecords(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{Ours: true, Extra: []string{"web.console=open"}})
	kit.CreateTopic(t, n.Addr, "t", 1)
	n.transact("t", kgo.TryCommit, kgo.TryAbort)
	for group, offset := range map[string]int64{"done": 2, "sink": 1} {
		n.commit(group, "t", offset)
		n.hangingMember(group, "t")
	}
	await("/metrics", []node{n}, lagSeries("", "done", "6"), lagSeries("_seconds", "done", "0"), lagSeries("_seconds", "sink", aboveZero))
	await("/group?name=done", []node{n}, `Lag in records(<[^>]*>)+0<`, `Time behind(<[^>]*>)+0s<`)
	await("/group?name=sink", []node{n}, `Lag in records(<[^>]*>)+1<`)
	if report := kit.AwaitMatch(t, n.doctor, `(?s).*"sink".*\(lag 1\).*`)[0]; strings.Contains(report, `"done"`) {
		t.Errorf("the doctor names a group that has read everything:\n%s", report)
	}

	kit.Must(t, kit.MustGet(n.admin().DeleteRecords(kit.Context(t), inFirstPartition("t", 6))).Error())
	await("/metrics", []node{n}, lagSeries("", "sink", "7"), lagSeries("_seconds", "sink", "0"), `deleted_unread_offsets.*"sink".* 5$`)
	await("/group?name=sink", []node{n}, `Offsets deleted unread(<[^>]*>)+5<`)
	if report := kit.AwaitMatch(t, n.doctor, `(?s).*"sink".*now deleted.*`)[0]; strings.Contains(report, "did not advance") {
		t.Errorf("the doctor calls the consumer of deleted records stuck:\n%s", report)
	}
}

// awaitWait waits until the nodes tell how long a group's record has waited.
func awaitWait(nodes []node, group string) time.Duration {
	scrape := func() (text string) {
		for _, n := range nodes {
			text += get(http.DefaultClient, n.url()+"/metrics")
		}
		return text
	}
	match := kit.AwaitMatch(nodes[0].t, scrape, "(?m)"+lagSeries("_seconds", group, `(\S+)`))
	return time.Duration(kit.MustGet(strconv.ParseFloat(match[1], 64)) * float64(time.Second))
}

func TestLagWithoutACommitSurvivesRebalancesAndMoves(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{
		anyPort, "offsets.topic.num.partitions=1",
		"group.consumer.min.heartbeat.interval.ms=200", "group.consumer.heartbeat.interval.ms=200",
	}})
	nodes := []node{{c.Node(1), t}, {c.Node(2), t}, {c.Node(3), t}}
	n := nodes[0]
	kit.Retry(t, func() error {
		_, err := n.admin().CreateTopic(kit.Context(t), 2, 3, nil, "t")
		return err
	})
	producer := kit.Client(t, n.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	kit.Produce(t, producer, &kgo.Record{Topic: "t"})
	groups := map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}}
	for group, options := range groups {
		n.hangingMember(group, "t", options...)
		await("/metrics", nodes, lagSeries("", group, "0"), lagSeries("_seconds", group, "0"))
	}
	kit.Produce(t, producer, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"})
	for group, options := range groups {
		n.hangingMember(group, "t", options...)
		await("/metrics", nodes, lagSeries("", group, "2"), lagSeries("_seconds", group, `([2-9]|\d\d).*`))
	}
	kit.AwaitText(t, n.doctor, "t-0 (lag 2, no commit yet)")

	coordinator := c.Node(n.admin().FindGroupCoordinators(kit.Context(t), "classic")["classic"].NodeID)
	for _, move := range []func(){coordinator.Kill, func() { coordinator.Restart(t) }} {
		move()
		for group := range groups {
			if got := awaitWait(nodes, group); got < 2*time.Second {
				t.Errorf("%s: got a wait of %s after the move, want at least 2s as before", group, got)
			}
			await("/metrics", nodes, lagSeries("", group, "2"))
		}
	}
}

func TestLagSurvivesARestartWhateverTheTimestamps(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{Ours: true})
	shifts := map[string]time.Duration{"true": 0, "old": -48 * time.Hour, "future": 50 * time.Minute}
	for name, shift := range shifts {
		kit.CreateTopic(t, n.Addr, name, 1)
		n.commit(name, name, 0)
		kit.Produce(t, kit.Client(t, n.Addr, kgo.RecordDeliveryTimeout(0)), &kgo.Record{Topic: name, Timestamp: time.Now().Add(shift)})
	}
	for name := range shifts {
		await("/metrics", []node{n}, lagSeries("_seconds", name, `([3-9]|\d\d)(\.\d+)?`))
	}
	n.Kill()
	n.Restart(t)
	for name := range shifts {
		if got := awaitWait([]node{n}, name); got < 2*time.Second || got > time.Hour {
			t.Errorf("%s timestamp: got a wait of %s, want a few seconds", name, got)
		}
	}
}

func TestLagOfRemoteRecordsIsCounted(t *testing.T) {
	t.Parallel()
	n := startForLag(t, withTiering(t))
	fillSegments(t, n, "t", 4, "local.retention.bytes", "1")
	client := kit.Client(t, n.Addr)
	kit.Until(t, "the first segments are only remote", func() bool {
		start, _ := request.ListOffset(kit.Context(t), client, ident.TopicPartition{Topic: "t"}, request.NoEpoch, request.EarliestLocal)
		return start >= 3
	})
	n.commit("g", "t", 1)
	n.hangingMember("g", "t")
	await("/metrics", []node{n}, lagSeries("_seconds", "g", aboveZero))
	kit.AwaitMatch(t, n.doctor, regexp.QuoteMeta("t-0 (lag 3)"))
}

func TestLagNeedsDescribeButNotRead(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{Ours: true, Extra: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
	}})
	broker := kit.Client(t, n.Addr).SeedBrokers()[0]
	for topic, user := range map[string]string{"described": "User:ANONYMOUS", "hidden": "User:other"} {
		kit.CreateTopic(t, n.Addr, topic, 1)
		n.transact(topic, kgo.TryCommit)
		n.commit("g", topic, 1)
		kit.MustTool(t, "acls", "--bootstrap-server", n.Addr,
			"--add", "--allow-principal", user, "--operation", "Describe", "--topic", topic)
	}
	for topic, want := range map[string]int64{"described": 1, "hidden": lag.Unknown} {
		kit.Eventually(t, func() error {
			if got, err := measureAt(t, broker, kadm.TopicDetail{Topic: topic}, 1); got.Records != want {
				return fmt.Errorf("%s: got %+v and %v, want %d records", topic, got, err, want)
			}
			return nil
		})
	}
	got := kit.MustGet(lag.Committed(kit.Context(t), broker, []string{"g"}, ident.UUID.String))[0].Positions
	if len(got) != 1 || got[0].AdvancedMs == 0 {
		t.Errorf("got the positions %+v, want one, with the time of its commit", got)
	}
}

func TestLagDoesNotTakeARepeatedCommitForProgress(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{Ours: true})
	kit.CreateTopic(t, n.Addr, "t", 1)
	broker := kit.Client(t, n.Addr).SeedBrokers()[0]
	advancedMs := func(offset int64) int64 {
		n.commit("g", "t", offset)
		return kit.MustGet(lag.Committed(kit.Context(t), broker, []string{"g"}, ident.UUID.String))[0].Positions[0].AdvancedMs
	}
	first := advancedMs(1)
	kit.Until(t, "the clock moves on", func() bool { return time.Now().UnixMilli() > first+1 })
	if repeated, next := advancedMs(1), advancedMs(2); repeated != first || next <= first {
		t.Errorf("got the times %d, %d and %d, want only the last to be later", first, repeated, next)
	}
}

// BenchmarkScrapeWithLag scrapes a broker with a group that has lag in each of 10,000 partitions.
func BenchmarkScrapeWithLag(b *testing.B) {
	url := fmt.Sprint("http://localhost:", kit.FreePort(b))
	s := kit.Start(b, kit.Options{Ours: true, Extra: []string{"web.listener=" + url}})
	client := kit.Client(b, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	var offsets kadm.Offsets
	for i := range 10 {
		topic := fmt.Sprint("topic-", i)
		kit.CreateTopic(b, s.Addr, topic, 1000)
		for p := range int32(1000) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p})
			offsets.AddOffset(topic, p, 0, -1)
		}
	}
	kit.Produce(b, client, records...)
	kit.Retry(b, func() error { return kadm.NewClient(client).CommitAllOffsets(kit.Context(b), "g", offsets) })
	for b.Loop() {
		b.ReportMetric(float64(strings.Count(get(http.DefaultClient, url+"/metrics"), "group_lag_seconds{")), "lags")
	}
}
