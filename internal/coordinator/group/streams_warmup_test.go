package group

import (
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

const unknownEnd = math.MaxInt64

// streamsApp simulates a Kafka Streams application whose members adopt each new assignment
// immediately. It has one stateful subtopology, named "t".
type streamsApp struct {
	*world
	t       *testing.T
	threads []*streamThread
	stores  []string // the changelogs of the subtopology

	starts, ends map[string][]int64 // the offsets that the changelogs' leaders return
	measurements int
}

type streamThread struct {
	id            string
	epoch         int32
	has           assign.Tasks
	offsets, ends []kmsg.TaskOffset
	endpoint      *kmsg.StreamsGroupHeartbeatRequestUserEndpoint
	answer        *kmsg.StreamsGroupHeartbeatResponse
}

// newStreamsApp returns an application without members, whose changelogs are empty.
func newStreamsApp(t *testing.T, tasks int, stores ...string) *streamsApp {
	a := &streamsApp{world: newWorld(), t: t, stores: stores, starts: map[string][]int64{}, ends: map[string][]int64{}}
	a.setTopic("t", tasks)
	for _, store := range stores {
		a.setTopic(store, tasks)
		a.setChangelog(store, 0, 0)
	}
	return a
}

func (a *streamsApp) setChangelog(store string, start, end int64) {
	partitions := int(a.config.Cluster.partitions(store))
	a.starts[store] = slices.Repeat([]int64{start}, partitions)
	a.ends[store] = slices.Repeat([]int64{end}, partitions)
}

func (a *streamsApp) join(id string) *streamThread {
	th := &streamThread{id: id}
	a.threads = append(a.threads, th)
	a.beat(th)
	return th
}

func (a *streamsApp) request(th *streamThread) *kmsg.StreamsGroupHeartbeatRequest {
	req := heartbeatOf(Streams, "g", th.id, th.epoch, []string{"t"}, th.has).(*kmsg.StreamsGroupHeartbeatRequest)
	req.TaskOffsets = th.offsets
	req.TaskEndOffsets = th.ends
	req.UserEndpoint = th.endpoint
	if req.Topology != nil {
		req.Topology.Subtopologies[0].StateChangelogTopics = convert(a.stores, func(name string) kmsg.TopicInfo {
			return kmsg.TopicInfo{Topic: name}
		})
	}
	if th.answer != nil {
		req.EndpointInformationEpoch = th.answer.EndpointInformationEpoch
	}
	return req
}

func (a *streamsApp) send(req kmsg.Request) *kmsg.StreamsGroupHeartbeatResponse {
	return a.answered[a.ask(Caller{Version: 1}, req)].(*kmsg.StreamsGroupHeartbeatResponse)
}

// beat sends a member's heartbeat. If the coordinator then asks for the sizes of the changelog
// topics, beat supplies them.
func (a *streamsApp) beat(th *streamThread) {
	a.t.Helper()
	a.work = Work{}
	th.answer = a.send(a.request(th))
	answer := answerOf(th.answer)
	if answer.code != 0 {
		a.t.Fatalf("%s: %s", th.id, describeEpochReply(th.answer))
	}
	th.epoch = answer.epoch
	if answer.tasks != nil {
		th.has = answer.tasks
	}
	if work := a.work; work.Measure != nil {
		a.measurements++
		work.Measure.Sum(a.starts, a.ends)
		a.token++
		a.decide(Event{Finished: &work})
	}
}

// run lets each member send a heartbeat every second.
func (a *streamsApp) run(seconds int) {
	a.t.Helper()
	for range seconds {
		a.pass(1000)
		for _, th := range a.threads {
			a.beat(th)
		}
	}
}

func (a *streamsApp) expect(what string, th *streamThread, want string) {
	a.t.Helper()
	if got := showTasks(th.has); got != want {
		a.t.Fatalf("%s: %s has %s, want %s", what, th.id, got, want)
	}
}

func (th *streamThread) report(partition int32, offset, end int64) {
	th.offsets = []kmsg.TaskOffset{{SubtopologyID: "t", Partition: partition, Offset: offset}}
	th.ends = []kmsg.TaskOffset{{SubtopologyID: "t", Partition: partition, Offset: end}}
}

// warmingUp returns a Streams application with two tasks and two members, and also returns the
// second member. That member has just been assigned t/1 as a warm-up task. The acceptable recovery
// lag is 10, and streams.task.offset.interval.ms is 15 s.
func warmingUp(t *testing.T, stores ...string) (*streamsApp, *streamThread) {
	a := newStreamsApp(t, 2, stores...)
	a.join("a")
	b := a.join("b")
	a.expect("after its join", b, "[t/1w]")
	return a, b
}

func TestAWarmupEndsWhenItsLagIsAcceptable(t *testing.T) {
	for _, c := range []struct {
		what             string
		offset, end      int64 // the values that the member reports
		logStart, logEnd int64 // bounds of the first changelog; the second changelog is empty
		want             string
	}{
		{"all changelogs are empty", 0, unknownEnd, 0, 0, "[t/1]"},
		{"the client reports -1 for an empty changelog", 0, -1, 0, 0, "[t/1]"},
		{"retention has deleted all records", 0, unknownEnd, 5000, 5000, "[t/1]"},
		{"the one changelog with records is restored", 4990, unknownEnd, 0, 5000, "[t/1]"},
		{"the one changelog with records is not restored", 4989, unknownEnd, 0, 5000, "[t/1w]"},
		{"nothing is restored yet", 0, unknownEnd, 0, 5000, "[t/1w]"},
		{"the client reports -1 for a changelog with records", 0, -1, 0, 5000, "[t/1w]"},
		{"the offset is unknown", math.MaxInt64, 5000, 0, 5000, "[t/1w]"},
		{"the changelog has no leader", 0, unknownEnd, -1, -1, "[t/1w]"},
		{"the member has records that the leader did not have yet", 700, unknownEnd, 0, 0, "[t/1w]"},
		{"the member knows that it is behind", 0, 11, 0, 0, "[t/1w]"},
		{"the member knows that it has caught up", 5000, 4999, 0, 9000, "[t/1]"},
	} {
		a, b := warmingUp(t, "log", "empty")
		a.setChangelog("log", c.logStart, c.logEnd)
		b.report(1, c.offset, c.end)
		a.run(4)
		a.expect(c.what, b, c.want)
	}
}

func TestAWarmupOfAnEmptyChangelogEndsWithoutAReport(t *testing.T) {
	a, b := warmingUp(t, "log")
	a.run(4)
	if a.measurements != 0 {
		t.Errorf("%d measurements before the member had a heartbeat interval to report, want none", a.measurements)
	}
	a.run(4)
	a.expect("later", b, "[t/1]")
}

func TestAWarmupOfASourceTableEndsAtTheCommittedOffset(t *testing.T) {
	a, b := warmingUp(t, "t", "empty")
	a.setChangelog("t", 0, 9000)
	a.ask(Caller{Version: 9}, &kmsg.OffsetCommitRequest{
		Group: "g", MemberID: "a", Generation: a.threads[0].epoch, RetentionTimeMillis: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: 500}}},
		},
	})
	b.report(1, 100, unknownEnd)
	a.run(4)
	a.expect("before the committed offset", b, "[t/1w]")
	b.report(1, 500, unknownEnd)
	a.run(4)
	a.expect("at the committed offset", b, "[t/1]")
}

func TestAWarmupDoesNotWaitForTheOffsetOfAnEarlierTopic(t *testing.T) {
	a, b := warmingUp(t, "t", "empty")
	a.setChangelog("t", 0, 9000)
	a.apply(offsetRecord("g", "t", 1, &offset{at: 500, expiresMs: -1, topicID: idOf("earlier")}))
	b.report(1, 0, unknownEnd)
	a.run(4)
	a.expect("without a committed offset", b, "[t/1]")
}

func TestTasksWithLittleStateDoNotWaitTheirTurn(t *testing.T) {
	a := newStreamsApp(t, 40, "log")
	a.join("a")
	b := a.join("b")
	b.report(b.has[0].Partition, 0, unknownEnd)
	a.run(4)
	if len(b.has) != 20 || len(warmupsIn(b.has)) != 0 || a.measurements > 3 {
		t.Errorf("b has %s after %d measurements, want 20 active tasks after at most 3", showTasks(b.has), a.measurements)
	}
}

func TestAWarmupContinuesWhileItMakesProgress(t *testing.T) {
	a, b := warmingUp(t, "log", "empty")
	a.setChangelog("log", 0, 5000)
	for offset := range int64(10) {
		b.report(1, offset, unknownEnd)
		a.run(10)
	}
	a.expect("while it restores", b, "[t/1w]")
	a.run(25)
	a.expect("after a standstill of two intervals", b, "[t/1]")
}

func TestAWarmupWaitsWhileItsMemberRestoresAnActiveTask(t *testing.T) {
	a := newStreamsApp(t, 4, "log")
	a.setChangelog("log", 0, 5000)
	a.join("a")
	b := a.join("b")
	b.report(2, 5000, 5000)
	a.run(4)
	a.expect("after the first warm-up", b, "[t/2 t/3w]")
	b.report(2, 100, 5000)
	a.run(60)
	a.expect("while it restores t/2", b, "[t/2 t/3w]")
}

func TestAStuckWarmupEndsThoughTheGroupGetsNewAssignments(t *testing.T) {
	for end, seconds := range map[int64]int{unknownEnd: 30, 5000: 150} {
		a, b := warmingUp(t, "log")
		a.setChangelog("log", 0, 5000)
		b.report(1, 0, end)
		for i := range seconds / 10 {
			a.config.Cluster.Defaults.RackTags = []string{"zone"}[:i%2] // toggling this forces a new assignment
			a.run(10)
		}
		a.expect("just in time", b, "[t/1w]")
		a.run(4)
		a.expect("too late", b, "[t/1]")
	}
}

func TestAWarmupEndsAfterAFailoverAndWhenWarmupsAreTurnedOff(t *testing.T) {
	a, b := warmingUp(t, "log")
	b.report(1, 0, unknownEnd)
	a.beat(b)
	b.offsets, b.ends = nil, nil // a client omits offsets that have not changed
	a.elect()
	a.run(10)
	a.expect("after a failover", b, "[t/1]")

	a, b = warmingUp(t, "log")
	b.report(1, 0, 5000)
	a.config.Cluster.Defaults.Warmups = 0
	a.run(4)
	a.expect("without warm-ups", b, "[t/1]")
}

func TestStaleOffsetsEndNoWarmup(t *testing.T) {
	a, b := warmingUp(t, "log")
	b.report(1, 0, unknownEnd)
	a.run(20)
	a.expect("with an empty changelog", b, "[t/1]")
	a.setChangelog("log", 0, 5000)
	a.send(heartbeatOf(Streams, "g", "b", leaveEpoch, nil, nil))
	a.threads = a.threads[:1]
	a.run(2)
	a.expect("long after the measurement", a.join("c"), "[t/1w]")

	a, b = warmingUp(t, "log")
	b.report(1, 0, unknownEnd)
	a.send(a.request(b))
	late := a.work
	late.Measure.Sum(a.starts, a.ends)
	a.setTopic("log", 0)
	a.setTopic("log", 2)
	a.setChangelog("log", 0, 5000)
	a.beat(b)
	a.token++
	a.decide(Event{Finished: &late})
	a.run(4)
	a.expect("after a measurement of a deleted changelog", b, "[t/1w]")
}

func TestOnlyAMemberWithAWarmupReportsOften(t *testing.T) {
	a, b := warmingUp(t, "log")
	if got := b.answer.TaskOffsetIntervalMillis; got != warmupOffsetIntervalMs {
		t.Errorf("with a warm-up the interval is %d ms, want %d", got, warmupOffsetIntervalMs)
	}
	b.report(1, 7, 7)
	a.run(4)
	if got := b.answer.TaskOffsetIntervalMillis; got != 15_000 || a.measurements != 0 {
		t.Errorf("afterwards the interval is %d ms, and there were %d measurements; want the setting, and none", got, a.measurements)
	}
}
