package groups

import (
	"archive/zip"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// takeoverArchive holds the data directory of an Apache Kafka 4.4.0 broker that has run the first
// part of each takeover scenario. gregor runs the rest on this directory.
const takeoverArchive = "testdata/takeover.zip"

var rewriteTakeover = flag.Bool("rewrite-takeover", false, "TestRecordingsOfTakeover rewrites "+takeoverArchive)

// takeover is a test scenario that begins on Apache Kafka and ends on gregor. It uses one group,
// and one topic with the same name. Its steps run in the order of the fields.
type takeover struct {
	name    string
	before  func(*script) // on Kafka
	failing func(*script) // on Kafka, while __share_group_state refuses all writes; may be nil
	then    func(*script) // on Kafka; may be nil
	after   func(*script) // on our broker
}

func takeovers() []takeover {
	withPosition := func(s *script) {
		s.mustReset(0)
		s.produceRecords(10)
		s.deliverAll("0-9/1", 0, 9)
	}
	withBacklog := func(s *script) { s.produceRecords(5) }
	getsBacklog := func(s *script) { s.deliverAll("10-14/1", 10, 14) }
	failedReset := func(s *script) {
		if s.resetTo(0) == nil {
			s.t.Fatal("the reset has succeeded")
		}
	}
	failedDeletion := func(s *script) {
		if r := quietly[*kmsg.DeleteGroupsResponse](s, 2, s.deleteGroups(s.group)); r.Groups[0].ErrorCode == 0 {
			s.t.Fatal("the group was deleted")
		}
	}
	isGone := func(s *script) { s.expectType("") }
	return []takeover{
		{name: "failed-reset", before: withPosition, failing: failedReset, after: func(s *script) {
			s.deliverAll("13-14/1", 13, 14)
		}, then: func(s *script) {
			s.produceRecords(3)
			s.deliverAll("10-12/1", 10, 12)
			s.produceRecords(2)
		}},
		{name: "failed-reset-of-an-idle-group", before: withPosition, failing: failedReset, then: withBacklog, after: getsBacklog},
		{name: "failed-first-reset", before: withBacklog, failing: failedReset, after: func(s *script) { s.deliverAll("0-4/1", 0, 4) }},
		{name: "first-reset-without-its-last-step", before: withBacklog, failing: failedReset, after: func(s *script) {
			s.deliverAll("3-4/1", 3, 4)
		},
			then: func(s *script) { s.askState(sharestate.Initialize, sharestate.State{StateEpoch: 1, StartOffset: 3}) }},
		{name: "failed-deletion-and-initialization", before: withPosition, then: withBacklog, after: getsBacklog, failing: func(s *script) {
			failedDeletion(s)
			quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat("a", 0, s.topic))
			quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat("a", -1))
		}},
		{name: "failed-deletion-then-a-member", before: withPosition, failing: failedDeletion, after: func(s *script) {
			s.joinShare("a")
			s.expectStarts("[-1]")
		}},
		{name: "failed-deletion-then-a-reset", before: withPosition, failing: failedDeletion, after: func(s *script) {
			s.mustReset(7)
			s.deliverAll("7-9/1", 7, 9)
		}},
		{name: "failed-reset-and-deletion", before: withPosition,
			failing: func(s *script) {
				failedReset(s)
				quietly[kmsg.Response](s, 0, &kmsg.DeleteShareGroupOffsetsRequest{
					GroupID: s.group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: s.topic}},
				})
			},
			after: func(s *script) {
				s.deleteGroup()
				isGone(s)
				if r := s.askState(sharestate.Summarize, sharestate.State{}); r.ProvesState() {
					s.t.Errorf("the deleted group has left %+v", r.State)
				}
			}},
		{name: "lost-state", before: withPosition, then: func(s *script) {
			s.askState(sharestate.Delete, sharestate.State{})
		}, after: func(s *script) {
			s.until("the state", func() bool {
				s.joinShare("a")
				return s.askState(sharestate.Summarize, sharestate.State{}).ProvesState()
			})
			s.deliverAll("0-9/1", 0, 9)
		}},
		{name: "grown-while-empty", before: func(s *script) { s.mustReset(0) },
			then: func(s *script) { s.grow(2) }, after: func(s *script) {
				s.joinShare("a")
				s.expectStarts("[0 0]")
			}},
		{name: "deleted-share-group", before: withPosition, then: (*script).deleteGroup, after: isGone},
		{name: "deleted-consumer-group", before: (*script).commitAsConsumer, then: (*script).deleteGroup, after: isGone},
		{name: "deleted-streams-group", before: (*script).commitAsStreams, then: (*script).deleteGroup, after: isGone},
		{name: "deleted-classic-then-consumer-group", then: (*script).deleteGroup, after: isGone, before: func(s *script) {
			s.do("a", "leave", 4, s.leave(who(s.stable("a"), nil)))
			s.commitAsConsumer()
		}},
		{name: "deleted-consumer-then-share-group", after: isGone, before: func(s *script) {
			s.commitAsConsumer()
			s.deleteGroup()
			withPosition(s)
			s.deleteGroup()
		}},
		{name: "deleted-then-an-offset", before: (*script).commitAsConsumer, after: func(s *script) {
			s.expectType("classic")
		}, then: func(s *script) {
			s.deleteGroup()
			s.commitOffset("", -1)
		}},
		{name: "streams-then-classic-group", before: (*script).commitAsStreams,
			then: func(s *script) { s.stable("a") }, after: func(s *script) {
				s.expectType("classic")
				r := quietly[*kmsg.OffsetFetchResponse](s, 9, s.fetch(9, s.topic, noID, 0))
				if at := r.Groups[0].Topics[0].Partitions[0].Offset; at != 7 {
					s.t.Errorf("the offset is %d, want 7", at)
				}
			}},
	}
}

// takeoverSettings returns broker settings under which the records and committed offsets in the
// archived test data never expire.
func takeoverSettings() []string {
	return append(slices.Clone(epochSettings), "log.retention.ms=-1", "offsets.retention.minutes=100000000")
}

// gregor starts on a data directory of Apache Kafka. Each group must continue from its state in
// __consumer_offsets and __share_group_state.
func TestTakeover(t *testing.T) {
	t.Parallel()
	archive, err := zip.OpenReader(takeoverArchive)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	finishTakeovers(t, dir)
}

// TestRecordingsOfTakeover has gregor take over the groups of a live Apache Kafka broker, whereas
// TestTakeover uses archived data. At the end, Apache Kafka takes the data directory back.
func TestRecordingsOfTakeover(t *testing.T) {
	kit.SoakOnly(t)
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skip("run make interop")
	}
	options := kit.Options{Apache: true, Dir: filepath.Join(t.TempDir(), "data"), Extra: takeoverSettings()}
	broker := kit.Start(t, options)
	for _, history := range takeovers() {
		kit.CreateTopic(t, broker.Addr, history.name, 1)
	}
	first := takeoverScript(t, broker, "failed-reset")
	first.until("the share coordinator", func() bool { return first.resetTo(0) == nil })
	playTakeovers(t, broker, "before", func(h takeover) func(*script) { return h.before })
	limitShareState(t, broker, "10")
	playTakeovers(t, broker, "failing", func(h takeover) func(*script) { return h.failing })
	limitShareState(t, broker, "1048588")
	playTakeovers(t, broker, "then", func(h takeover) func(*script) { return h.then })
	if err := broker.Stop(); err != nil {
		t.Fatal(err)
	}
	if *rewriteTakeover && !t.Failed() {
		writeTakeoverArchive(t, options.Dir)
	}

	want := finishTakeovers(t, options.Dir)
	broker = kit.Start(t, options)
	if got := listGroups(takeoverScript(t, broker, "failed-reset")); !reflect.DeepEqual(got, want) {
		t.Errorf("Apache Kafka finds the groups\n%v\nwant\n%v", got, want)
	}
	playTakeovers(t, broker, "back", func(h takeover) func(*script) {
		if h.name != "failed-reset" {
			return nil
		}
		return func(s *script) {
			s.produceRecords(1)
			s.deliverAll("15-15/1", 15, 15)
		}
	})
}

// finishTakeovers starts gregor on Apache Kafka's data directory, and runs the last part of each
// scenario. It returns the type of each group that exists at the end.
func finishTakeovers(t *testing.T, dir string) map[string]string {
	broker := kit.Start(t, kit.Options{Ours: true, Dir: dir, Extra: takeoverSettings()})
	playTakeovers(t, broker, "after", func(h takeover) func(*script) { return h.after })
	groups := listGroups(takeoverScript(t, broker, "failed-reset"))
	if err := broker.Stop(); err != nil {
		t.Fatal(err)
	}
	return groups
}

func playTakeovers(t *testing.T, broker *kit.Server, step string, partOf func(takeover) func(*script)) {
	for _, history := range takeovers() {
		if play := partOf(history); play != nil {
			t.Run(step+"/"+history.name, func(t *testing.T) { play(takeoverScript(t, broker, history.name)) })
		}
	}
}

func takeoverScript(t *testing.T, broker *kit.Server, name string) *script {
	s := &script{t: t, addr: broker.Addr, group: name, topic: name, calls: map[string]*conn{}}
	s.open = func() *conn { return dial(t, broker.Addr, quick) }
	s.uuids = map[string]string{}
	s.hide = noHiding
	s.topicID = prepare(t, s, name)
	return s
}

func limitShareState(t *testing.T, broker *kit.Server, maxBytes string) {
	kit.MustTool(t, "configs", "--bootstrap-server", broker.Addr,
		"--alter", "--topic", ident.ShareStateTopic, "--add-config", "max.message.bytes="+maxBytes)
	s := takeoverScript(t, broker, "failed-reset")
	s.group = maxBytes
	s.settle()
}

// writeTakeoverArchive stores a directory without its indexes, which a broker rebuilds.
func writeTakeoverArchive(t *testing.T, dir string) {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, "index") {
			return os.Remove(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(takeoverArchive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	archive := zip.NewWriter(file)
	if err := archive.AddFS(os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
}

// listGroups returns the type of each group.
func listGroups(s *script) map[string]string {
	// Apache Kafka lists no groups until its coordinator has started to load them.
	s.until("the coordinator", func() bool {
		return quietly[*kmsg.DescribeGroupsResponse](s, 5, s.describe("unknown")).Groups[0].ErrorCode == 0
	})
	types := map[string]string{}
	for _, g := range quietly[*kmsg.ListGroupsResponse](s, 5, &kmsg.ListGroupsRequest{}).Groups {
		types[g.Group] = strings.ToLower(g.GroupType)
	}
	return types
}

func (s *script) expectType(want string) {
	s.t.Helper()
	if got := listGroups(s)[s.group]; got != want {
		s.t.Errorf("the group has the type %q, want %q", got, want)
	}
}

func (s *script) deleteGroup() {
	s.t.Helper()
	if r := quietly[*kmsg.DeleteGroupsResponse](s, 2, s.deleteGroups(s.group)); r.Groups[0].ErrorCode != 0 {
		s.t.Fatalf("cannot delete the group: %v", kerr.ErrorForCode(r.Groups[0].ErrorCode))
	}
}

func (s *script) commitOffset(member string, epoch int32) {
	s.t.Helper()
	r := quietly[*kmsg.OffsetCommitResponse](s, 9, s.commit(member, epoch, s.topic, noID, map[int32]int64{0: 7}, nil))
	if code := r.Topics[0].Partitions[0].ErrorCode; code != 0 {
		s.t.Fatalf("cannot commit: %v", kerr.ErrorForCode(code))
	}
}

// commitAsConsumer joins a consumer group, commits an offset and leaves. The result is an empty
// group with one committed offset.
func (s *script) commitAsConsumer() {
	s.commitOffset("m", s.consume("joins", s.enter("m")))
	s.consume("leaves", s.beat("m", -1))
}

func (s *script) commitAsStreams() {
	s.commitOffset("m", s.stream("joins", 0, s.enterStreams("m", subtopology{SubtopologyID: "0", SourceTopics: []string{s.topic}})))
	s.stream("leaves", 0, s.streamsBeat("m", -1))
}

// produceRecords writes to partition 0.
func (s *script) produceRecords(count int) {
	var batch []*kgo.Record
	for range count {
		batch = append(batch, &kgo.Record{Topic: s.topic})
	}
	kit.Produce(s.t, kit.Client(s.t, s.addr), batch...)
}

func (s *script) grow(partitions int) {
	s.t.Helper()
	r, err := kadm.NewClient(kit.Client(s.t, s.addr)).UpdatePartitions(kit.Context(s.t), partitions, s.topic)
	if err != nil || r.Error() != nil {
		s.t.Fatal(err, r)
	}
	s.settle()
}

// resetTo sets the share group's start offset for partition 0.
func (s *script) resetTo(offset int64) error {
	r := quietly[*kmsg.AlterShareGroupOffsetsResponse](s, 0, &kmsg.AlterShareGroupOffsetsRequest{
		GroupID: s.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: s.topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}},
		}},
	})
	if r.ErrorCode != 0 {
		return kerr.ErrorForCode(r.ErrorCode)
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

func (s *script) mustReset(offset int64) {
	s.t.Helper()
	if err := s.resetTo(offset); err != nil {
		s.t.Fatalf("cannot reset the group: %v", err)
	}
}

// deliverAll joins the share group, fetches and accepts the records of partition 0, and leaves. The
// acquired records must match want, which has the form "FIRST-LAST/DELIVERY_COUNT".
func (s *script) deliverAll(want string, first, last int64) {
	s.t.Helper()
	s.joinShare("a")
	a := &sharer{s: s, id: "a", version: 2}
	var acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	// Retry, because Kafka returns no records while it loads the share partition.
	s.until("records", func() bool {
		acquired = a.send("fetches", briefly(a.request(100)))
		return len(acquired) > 0
	})
	if got := fmt.Sprintf("%d-%d/%d", acquired[0].FirstOffset,
		acquired[len(acquired)-1].LastOffset, acquired[0].DeliveryCount); got != want {
		s.t.Fatalf("got %s, want %s", got, want)
	}
	a.acknowledge("accepts", acks(first, last, accept))
	a.close()
	quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat("a", -1))
}

// askState sends a request about partition 0 to the share coordinator, as another broker would.
func (s *script) askState(op sharestate.Op, state sharestate.State) (r sharestate.Result) {
	s.t.Helper()
	e := sharestate.Event{Op: op, Key: sharestate.Key{Group: s.group, TopicID: s.topicID}, State: state}
	s.until("the share coordinator", func() bool {
		r = sharestate.ResultOf(quietly[kmsg.Response](s, 0, e.Request()))
		return r.Err == nil
	})
	return r
}

// expectStarts waits until DescribeShareGroupOffsets reports the given start offsets for the share
// group.
func (s *script) expectStarts(want string) {
	s.t.Helper()
	kit.Eventually(s.t, func() error {
		req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.group}}}
		var starts []int64
		for _, topic := range quietly[*kmsg.DescribeShareGroupOffsetsResponse](s, 1, req).Groups[0].Topics {
			for _, p := range topic.Partitions {
				starts = append(starts, p.StartOffset)
			}
		}
		if got := fmt.Sprint(starts); got != want {
			return fmt.Errorf("the start offsets are %s, want %s", got, want)
		}
		return nil
	})
}

// Partitions are added to a topic that a share group reads with share.auto.offset.reset=latest. The
// new partitions must start at offset 0, so that the group gets the records written before their
// share state was initialized.
func TestNewPartitionOfASharedTopicStartsAtZero(t *testing.T) {
	playOurs(t, nil, func(s *script, _ *kit.Server) {
		s.ownTopic(1)
		s.joinShare("a")
		s.joinShare("b")
		s.grow(3)
		quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat("b", -1))
		s.joinShare("a")
		s.expectStarts("[-1 0 0]")
	})
}
