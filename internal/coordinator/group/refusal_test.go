package group

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

func classicJoinOf(member string) *kmsg.JoinGroupRequest {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}
	return &kmsg.JoinGroupRequest{
		Group: "g", MemberID: member, SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000, ProtocolType: consumerProtocolType,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
}

func firstHeartbeatOf(kind Kind) kmsg.Request {
	return heartbeatOf(kind, "g", "new", joinEpoch, []string{"t"}, assign.Tasks{})
}

// groupsToRefuseIn returns named setup functions for the group "g". They cover each group type,
// with and without a member, and some empty groups with committed offsets.
func groupsToRefuseIn() map[string]func(*world) {
	all := map[string]func(*world){"none": func(*world) {}}
	all["classic"] = func(w *world) {
		token := w.ask(Caller{ClientID: "c"}, classicJoinOf(""))
		w.pass(int64(w.config.InitialRebalanceDelayMs))
		r := w.answered[token].(*kmsg.JoinGroupResponse)
		w.ask(Caller{}, &kmsg.SyncGroupRequest{Group: "g", MemberID: r.MemberID, Generation: r.Generation})
	}
	for _, kind := range []Kind{Consumer, Share, Streams} {
		all[kind.String()] = func(w *world) {
			w.ask(Caller{Version: 1}, heartbeatOf(kind, "g", "old", joinEpoch, []string{"t"}, assign.Tasks{}))
		}
	}
	for _, name := range []string{"classic", "consumer", "share", "streams"} {
		all["empty "+name] = func(w *world) {
			all[name](w)
			w.pass(60_000)
		}
	}
	for _, name := range []string{"none", "empty classic", "empty consumer", "empty streams"} {
		all[name+" with an offset"] = func(w *world) {
			all[name](w)
			w.ask(Caller{Version: 9}, &kmsg.OffsetCommitRequest{
				Group: "g", Generation: -1, RetentionTimeMillis: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
					Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 42}},
				}},
			})
		}
	}
	return all
}

// doubtfulRequests returns named requests that may be refused, depending on the group's type and
// state.
func doubtfulRequests(tooLong []string) map[string]kmsg.Request {
	streams := func(change func(*kmsg.StreamsGroupHeartbeatRequestTopologySubtopology)) kmsg.Request {
		req := firstHeartbeatOf(Streams).(*kmsg.StreamsGroupHeartbeatRequest)
		change(&req.Topology.Subtopologies[0])
		return req
	}
	type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	noProtocol := classicJoinOf("")
	noProtocol.Protocols = nil
	manyPartitions := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "wide"}}}
	for p := range int32(1000) {
		manyPartitions.Topics[0].Partitions = append(manyPartitions.Topics[0].Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p})
	}
	all := map[string]kmsg.Request{
		"topology with a pattern":   streams(func(s *subtopology) { s.SourceTopicRegex = []string{"t.*"} }),
		"changelog with a size":     streams(func(s *subtopology) { s.StateChangelogTopics[0].NumPartitions = 3 }),
		"large topology":            streams(func(s *subtopology) { s.SourceTopics = tooLong }),
		"join of an unknown member": classicJoinOf("unknown"),
		"join without a protocol":   noProtocol,
		"large reset":               manyPartitions,
		"deletion of share offsets": &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "g"},
	}
	all["invalid expression"] = regexHeartbeat("g", "new", joinEpoch, "(")
	all["costly expression"] = regexHeartbeat("g", "new", joinEpoch, tooCostlyRegex)
	all["expression beyond the group's size"] = regexHeartbeat("g", "new", joinEpoch, "t.*")
	for _, kind := range []Kind{Consumer, Share, Streams} {
		all[fmt.Sprint("first ", kind, " heartbeat")] = firstHeartbeatOf(kind)
		all[fmt.Sprint("large ", kind, " heartbeat")] = heartbeatOf(kind, "g", "new", joinEpoch, tooLong, assign.Tasks{})
		for _, epoch := range []int32{leaveEpoch, 99} {
			all[fmt.Sprint("stranger's ", kind, " heartbeat in epoch ", epoch)] = heartbeatOf(kind,
				"g", "new", epoch, []string{"t"}, assign.Tasks{})
		}
		all[fmt.Sprint("fenced ", kind, " heartbeat")] = heartbeatOf(kind, "g", "old", 99, []string{"t"}, assign.Tasks{})
	}
	return all
}

// A refused request must write no record and change no state, whatever the type and state of its
// group.
func TestRefusedRequestChangesNothing(t *testing.T) {
	var tooLong []string
	for i := range 20 {
		tooLong = append(tooLong, fmt.Sprint(i, strings.Repeat("x", 200)))
	}
	refusals := map[string]int{}
	for group, prepare := range groupsToRefuseIn() {
		for request := range doubtfulRequests(tooLong) {
			if group == "none" && request == "join without a protocol" {
				// This request is refused but still creates an empty group, as it does in Kafka.
				// See testdata/scenarios/state_none.
				continue
			}
			w := newWorld()
			w.config.OffsetsTopicMaxBatchSize = 4000
			w.setTopic("wide", 1000)
			for kind := range w.config.Cluster.Defaults.Of {
				w.config.Cluster.Defaults.Of[kind].MaxSize = 1
			}
			prepare(w)
			w.take()
			records, state, timers := len(w.log), hardState(w.m), len(w.m.timers)

			response := w.answered[w.ask(Caller{Version: 1}, doubtfulRequests(tooLong)[request])]
			code := reflect.ValueOf(response).Elem().FieldByName("ErrorCode").Int()
			if code == 0 {
				continue
			}
			refusals[request]++
			if len(w.log) != records || hardState(w.m) != state || len(w.m.timers) != timers {
				t.Errorf("group %q, %s: refused with %v, but the state has changed:\n%.600s",
					group, request, kerr.ErrorForCode(int16(code)), w.take())
			}
		}
	}
	for request := range doubtfulRequests(tooLong) {
		if refusals[request] == 0 {
			t.Errorf("no group refuses the %s, so it tests nothing", request)
		}
	}
}
