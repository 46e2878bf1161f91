package group

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// manyGroups is so many groups that an operation on all of them takes at least three steps of the
// coordinator's event loop.
const manyGroups = 2*stepWork + 500

// worldOfManyGroups returns a coordinator with many groups, and their ids. Each group has one
// committed offset in topic "t", and one in "u".
func worldOfManyGroups() (w *world, ids []string) {
	w = newWorld()
	for i := range manyGroups {
		ids = append(ids, fmt.Sprintf("g%05d", i))
		for _, topic := range []string{"t", "u"} {
			w.apply(offsetRecord(ids[i], topic, 0, &offset{at: 5, leaderEpoch: -1, committedMs: w.now, expiresMs: -1}))
		}
	}
	return w, ids
}

// runSteps ticks the state machine until no timer is due. It returns the number of ticks, and the
// largest number of records that a single tick wrote.
func (w *world) runSteps() (steps, mostRecords int) {
	for {
		if at, _ := w.m.Deadline(); at > w.time().MonotonicMs {
			return steps, mostRecords
		}
		var out coordinator.Effects[kmsg.Response]
		w.m.Tick(w.time(), &out)
		steps++
		mostRecords = max(mostRecords, len(out.Records))
		w.carryOut(&out)
	}
}

// tell sends a request and returns its reply as text.
func (w *world) tell(req kmsg.Request) string {
	return describeReply(w.answered[w.ask(Caller{Version: 9}, req)])
}

func unmanagedCommit(group string, offsets ...string) *kmsg.OffsetCommitRequest {
	req := &kmsg.OffsetCommitRequest{Group: group, Generation: -1, RetentionTimeMillis: -1}
	for _, o := range offsets {
		addOffset(req, o, -1, nil)
	}
	return req
}

func fetchOfAll(groups ...string) *kmsg.OffsetFetchRequest {
	return &kmsg.OffsetFetchRequest{Groups: convert(groups, func(id string) kmsg.OffsetFetchRequestGroup {
		return kmsg.OffsetFetchRequestGroup{Group: id, MemberEpoch: -1}
	})}
}

func TestRequestsAboutManyGroupsTakeSteps(t *testing.T) {
	w, ids := worldOfManyGroups()
	for _, c := range []struct {
		request kmsg.Request
		each    string // text that the answer contains once for each group
	}{
		{&kmsg.ListGroupsRequest{}, "Empty"},
		{&kmsg.DescribeGroupsRequest{Groups: ids}, "is Empty"},
		{fetchOfAll(ids...), "t-0=5 u-0=5"},
		{&kmsg.DeleteGroupsRequest{Groups: ids}, " ok"},
	} {
		token := w.ask(Caller{Version: 5}, c.request)
		if w.answered[token] != nil {
			t.Fatalf("%T was answered in one decision", c.request)
		}
		if got := w.tell(unmanagedCommit("other", "t/0=1")); got != "commit: t-0 ok" {
			t.Errorf("between the steps of %T: %s", c.request, got)
		}
		if _, records := w.runSteps(); records > stepWork+3 {
			t.Errorf("a step of %T wrote %d records", c.request, records)
		}
		if got := strings.Count(describeReply(w.answered[token]), c.each); got != manyGroups {
			t.Errorf("%T answers for %d groups, want %d", c.request, got, manyGroups)
		}
	}
}

func TestExpiryTakesStepsEvenIfNothingExpires(t *testing.T) {
	w, _ := worldOfManyGroups()
	w.now += w.config.OffsetsRetentionCheckMs
	if steps, _ := w.runSteps(); steps < 3*manyGroups/stepWork || len(w.m.groups) != manyGroups {
		t.Errorf("a round took %d steps and left %d of %d groups", steps, len(w.m.groups), manyGroups)
	}
	w.now += w.config.OffsetsRetentionMs
	if _, records := w.runSteps(); records > stepWork+3 || len(w.m.groups) != 0 {
		t.Errorf("a step wrote %d records, and %d groups are left", records, len(w.m.groups))
	}
}

func TestTopicIsCreatedAgainWhileItsOldOffsetsAreDeleted(t *testing.T) {
	w, ids := worldOfManyGroups()
	want := func(req kmsg.Request, want string) {
		t.Helper()
		if got := w.tell(req); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	deleteTopic := func(topic string) {
		w.token++
		w.decide(Event{DeletedTopics: []string{topic}})
	}
	last := ids[manyGroups-1]
	fetchOfT := fetchOfAll(last)
	fetchOfT.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
	inTransaction := &kmsg.TxnOffsetCommitRequest{Group: "other", Generation: -1, ProducerID: 1, Topics: []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 3}}},
	}}

	deleteTopic("t")
	want(fetchOfAll(last), "fetch: "+last+"( u-0=5 )")
	want(fetchOfT, "fetch: "+last+"( t-0=-1 )")
	want(unmanagedCommit(last, "t/0=1"), "commit: t-0 ok")
	want(fetchOfT, "fetch: "+last+"( t-0=1 )")
	want(inTransaction, "txn-offset-commit: t-0 COORDINATOR_LOAD_IN_PROGRESS")
	// Delete topic "u" while the coordinator is partway through removing the offsets of topic "t".
	deleteTopic("u")
	if _, records := w.runSteps(); records > stepWork {
		t.Errorf("a step wrote %d records", records)
	}
	want(inTransaction, "txn-offset-commit: t-0 ok")

	w.elect()
	want(fetchOfAll(last), "fetch: "+last+"( t-0=1 )")
	if len(w.m.offsets) != 1 {
		t.Errorf("%d groups have offsets in the log, want 1", len(w.m.offsets))
	}
}

func TestTopicIsDeletedTwiceDuringOneRound(t *testing.T) {
	w, ids := worldOfManyGroups()
	for range 2 {
		w.ask(Caller{Version: 9}, unmanagedCommit(ids[0], "t/0=1"))
		w.token++
		w.decide(Event{DeletedTopics: []string{"t"}})
	}
	w.runSteps()
	w.elect()
	if got, want := w.tell(fetchOfAll(ids[0])), "fetch: "+ids[0]+"( u-0=5 )"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPartitionThatIsNamedOftenCausesFewRecords(t *testing.T) {
	const times = 20_000
	w, group := newWorld(), strings.Repeat("g", 10_000)
	commit := unmanagedCommit(group, "t/0=1")
	w.ask(Caller{Version: 9}, commit)

	commit.Topics[0].Partitions = make([]kmsg.OffsetCommitRequestTopicPartition, times)
	inTransaction := &kmsg.TxnOffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, times)},
	}}
	deletion := &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "t", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, times)},
	}}
	for _, req := range []kmsg.Request{commit, inTransaction, deletion} {
		var out coordinator.Effects[kmsg.Response]
		w.m.Decide(1, Event{Caller: Caller{Version: 9}, Request: req}, w.time(), &out)
		if cap(out.Records) > times/100 {
			t.Errorf("%T made room for %d records", req, cap(out.Records))
		}
	}
}

// The coordinator must count the group id when it checks the size of a group's record. If the log
// rejected the record instead, the coordinator would reload the whole partition, which interrupts
// all its groups.
func TestLongGroupIDCountsTowardsTheSizeOfItsRecord(t *testing.T) {
	w, group := newWorld(), strings.Repeat("g", 30_000)
	w.config.OffsetsTopicMaxBatchSize = 50_000
	join := benchJoin("")
	join.Group = group
	w.ask(Caller{ClientID: "c", Version: 3}, join)
	w.pass(6000)
	sync := &kmsg.SyncGroupRequest{Group: group, MemberID: "c-1", Generation: 1, GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{
		{MemberID: "c-1", MemberAssignment: make([]byte, 30_000)},
	}}
	if got, want := w.tell(sync), "sync: UNKNOWN_SERVER_ERROR"; got != want {
		t.Errorf("got %.40q, want %q", got, want)
	}
}

func TestLeaveOfManyMembersWritesFewLogLines(t *testing.T) {
	s := newStepper()
	leaving := convert(fill(s, 3*maxLoggedLeaves), func(id string) kmsg.LeaveGroupRequestMember {
		return kmsg.LeaveGroupRequestMember{MemberID: id}
	})
	var log strings.Builder
	s.m.logger = slog.New(slog.NewTextHandler(&log, nil))
	s.step(Event{Request: &kmsg.LeaveGroupRequest{Group: "g", Members: leaving}})
	if got := strings.Count(log.String(), "left the group"); got != maxLoggedLeaves+1 || s.m.groups["g"].live.state != Empty {
		t.Errorf("got %d lines and the state %s, want %d and Empty", got, s.m.groups["g"].live.state, maxLoggedLeaves+1)
	}
}

func TestMemberMayOfferOnlySoManyProtocols(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewService(Options{})
		defer s.Close()
		req := benchJoin("")
		for want := kerr.NotCoordinator; len(req.Protocols) <= maxProtocols; {
			req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: strconv.Itoa(len(req.Protocols))})
			if len(req.Protocols) > maxProtocols {
				want = kerr.InvalidRequest
			}
			if got := answer(t, s.JoinGroup, 9, req).ErrorCode; got != want.Code {
				t.Fatalf("%d protocols: got %s, want %s", len(req.Protocols), errorName(got), want.Message)
			}
		}
	})
}

// When the members' vote on the protocol is tied, Kafka's ClassicGroup.selectProtocol decides by
// the iteration order of a java.util.HashMap. gregor must choose the same protocol.
func TestTiedVoteEndsAsInKafka(t *testing.T) {
	for _, c := range []struct{ winner, loser string }{
		{"range", "roundrobin"}, {"range", "cooperative-sticky"}, {"roundrobin", "cooperative-sticky"},
		{"sticky", "range"}, {"sticky", "roundrobin"}, {"sticky", "cooperative-sticky"},
	} {
		for _, names := range [][2]string{{c.winner, c.loser}, {c.loser, c.winner}} {
			l := newLive(0)
			l.add(&member{id: "a", protocols: []protocol{{name: names[0]}, {name: names[1]}}})
			l.add(&member{id: "b", protocols: []protocol{{name: names[1]}, {name: names[0]}}})
			if got := l.selectProtocol(); got != c.winner {
				t.Errorf("a tie of %v ends with %s, want %s", names, got, c.winner)
			}
		}
	}
}
