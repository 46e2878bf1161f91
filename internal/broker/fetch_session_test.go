package broker

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sessionFetch builds a Fetch request for a session, with the given fetch offsets and forgotten
// partitions.
func sessionFetch(version int16, id, epoch int32, topic string, offsets map[int32]int64, forget ...int32) *kmsg.FetchRequest {
	req := fetchRequest(version, topic)
	req.SessionID, req.SessionEpoch = id, epoch
	for p := int32(0); p < 100; p++ {
		if o, ok := offsets[p]; ok {
			part := kmsg.NewFetchRequestTopicPartition()
			part.Partition, part.FetchOffset, part.PartitionMaxBytes = p, o, 1<<20
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, part)
		}
	}
	if len(offsets) == 0 {
		req.Topics = nil
	}
	if len(forget) > 0 {
		f := kmsg.NewFetchRequestForgottenTopic()
		f.Topic, f.TopicID, f.Partitions = topic, topicID(topic), forget
		req.ForgottenTopics = append(req.ForgottenTopics, f)
	}
	return req
}

// contents returns the contents of a response as text: "0: 2 records, 1: error 3".
func contents(t *testing.T, resp *kmsg.FetchResponse) string {
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode).(*kerr.Error).Message
	}
	var out []string
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != 0 {
				out = append(out, fmt.Sprintf("%d: %s", p.Partition, kerr.ErrorForCode(p.ErrorCode).(*kerr.Error).Message))
				continue
			}
			out = append(out, fmt.Sprintf("%d: %d records", p.Partition, len(values(t, p.RecordBatches))))
		}
	}
	return strings.Join(out, ", ")
}

// The test takes a fetch session through its whole life cycle, in Fetch versions with and without
// topic ids.
func TestFetchSessionSendsOnlyChanges(t *testing.T) {
	for _, v := range []int16{7, 12, 13, 18} {
		t.Run(fmt.Sprint("version ", v), func(t *testing.T) {
			tb := startBroker(t, nil)
			tb.createTopic("t", 3)
			c := tb.dial()
			c.produce(9, "t", 0, 1, batch("a"))
			var id int32
			step := func(what string, req *kmsg.FetchRequest, want string) {
				t.Helper()
				resp := kit.Do[*kmsg.FetchResponse](c.Conn, req)
				if got := contents(t, resp); got != want {
					t.Fatalf("%s: %q, want %q", what, got, want)
				}
				if resp.ErrorCode == 0 {
					id = resp.SessionID
				}
			}
			step("a full request tells everything",
				sessionFetch(v, 0, 0, "t", map[int32]int64{0: 0, 1: 0, 2: 0}), "0: 1 records, 1: 0 records, 2: 0 records")
			if id == 0 {
				t.Fatal("no session was created")
			}
			step("the offset moves and there is nothing new", sessionFetch(v, id, 1, "t", map[int32]int64{0: 1}), "")
			c.produce(9, "t", 2, 1, batch("b", "c"))
			step("one partition has news", sessionFetch(v, id, 2, "t", nil), "2: 2 records")
			step("it is told again until the offset moves", sessionFetch(v, id, 3, "t", nil), "2: 2 records")
			step("an epoch twice", sessionFetch(v, id, 3, "t", nil), "INVALID_FETCH_SESSION_EPOCH")
			step("a session that is not there", sessionFetch(v, id+1, 1, "t", nil), "FETCH_SESSION_ID_NOT_FOUND")
			step("a partition is given up", sessionFetch(v, id, 4, "t", nil, 2), "")
			step("a wrong offset is told each time", sessionFetch(v, id, 5, "t", map[int32]int64{1: 7}), "1: OFFSET_OUT_OF_RANGE")
			step("each time", sessionFetch(v, id, 6, "t", nil), "1: OFFSET_OUT_OF_RANGE")
			step("its end is news too", sessionFetch(v, id, 7, "t", map[int32]int64{1: 0}), "1: 0 records")
			step("but only once", sessionFetch(v, id, 8, "t", nil), "")
			step("it comes back", sessionFetch(v, id, 9, "t", map[int32]int64{2: 1}), "2: 2 records")
			old := id
			step("a final epoch ends the session", sessionFetch(v, id, -1, "t", map[int32]int64{0: 0}), "0: 1 records")
			if id != 0 {
				t.Fatalf("the last request returned session %d", id)
			}
			step("it is gone", sessionFetch(v, old, 10, "t", nil), "FETCH_SESSION_ID_NOT_FOUND")
			if n := len(tb.b.fetches.Sessions()); n != 0 {
				t.Fatalf("%d sessions are left", n)
			}
			step("a new one", sessionFetch(v, 0, 0, "t", map[int32]int64{0: 0}), "0: 1 records")
			old = id
			step("a full request within it replaces it", sessionFetch(v, id, 0, "t", map[int32]int64{0: 0}), "0: 1 records")
			if id == old || id == 0 {
				t.Fatalf("session %d, want a new one instead of %d", id, old)
			}
			step("giving up the last partition ends it", sessionFetch(v, id, 1, "t", nil, 0), "")
			if n := len(tb.b.fetches.Sessions()); n != 0 {
				t.Fatalf("%d sessions are left", n)
			}
		})
	}
}

// A session that was created with topic names cannot be continued with topic ids.
func TestFetchSessionKeepsItsKind(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	c := tb.dial()
	resp := kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(12, 0, 0, "t", map[int32]int64{0: 0}))
	if got := contents(t,
		kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(13, resp.SessionID, 1, "t", nil))); got != "FETCH_SESSION_TOPIC_ID_ERROR" {
		t.Error(got)
	}
}

// A session can name the id of a topic that does not exist yet.
func TestFetchSessionResolvesLate(t *testing.T) {
	tb := startBroker(t, nil)
	c := tb.dial()
	resp := kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(17, 0, 0, "t", map[int32]int64{0: 0}))
	if got := contents(t, resp); got != "0: UNKNOWN_TOPIC_ID" {
		t.Fatal(got)
	}
	tb.createTopic("t", 1)
	if got := contents(t, kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(17, resp.SessionID, 1, "t", nil))); got != "0: 0 records" {
		t.Fatal(got)
	}
}

// A partition that has returned records moves to the end of the fetch session. Otherwise it would
// starve the others when MaxBytes is small.
func TestFetchSessionIsFair(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 4)
	c := tb.dial()
	for p := range int32(4) {
		for range 5 {
			c.produce(9, "t", p, 1, batch(strings.Repeat("x", 100)))
		}
	}
	req := sessionFetch(12, 0, 0, "t", map[int32]int64{0: 0, 1: 0, 2: 0, 3: 0})
	req.MaxBytes = 1
	resp := kit.Do[*kmsg.FetchResponse](c.Conn, req)
	var order []int32
	offsets := map[int32]int64{0: 1}
	for epoch := int32(1); epoch <= 8; epoch++ {
		req := sessionFetch(12, resp.SessionID, epoch, "t", offsets)
		req.MaxBytes = 1
		got := kit.Do[*kmsg.FetchResponse](c.Conn, req)
		for _, p := range got.Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				order = append(order, p.Partition)
				offsets = map[int32]int64{p.Partition: int64(epoch+3) / 4}
			}
		}
	}
	seen := make(map[int32]int)
	for _, p := range order {
		seen[p]++
	}
	if !reflect.DeepEqual(seen, map[int32]int{0: 2, 1: 2, 2: 2, 3: 2}) {
		t.Errorf("served in the order %v", order)
	}
}

// After an ACL is removed, the next incremental fetch reports the authorization error, even for a
// partition that has no other changes.
func TestFetchSessionReportsARemovedACL(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	tb.createTopic("t", 1)
	image := metadata.NewImage("cluster")
	publish := func(r metadata.Record) {
		d := metadata.NewDelta(image)
		if err := d.Apply(r); err != nil {
			t.Fatal(err)
		}
		image = d.Image(image.Offset()+1, 0)
		tb.b.authorizer.Publish(d, image)
	}
	allow := &metadata.AccessControlEntryRecord{
		ID: ident.NewUUID(), ResourceType: int8(topics), ResourceName: "t", Principal: "User:*", Host: "*",
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Operation: int8(toRead), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}
	publish(allow)
	c := tb.dial()
	id := kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(17, 0, 0, "t", map[int32]int64{0: 0})).SessionID
	expect := func(epoch int32, want string) {
		t.Helper()
		if got := contents(t, kit.Do[*kmsg.FetchResponse](c.Conn, sessionFetch(17, id, epoch, "t", nil))); got != want {
			t.Errorf("request %d: %q, want %q", epoch, got, want)
		}
	}
	expect(1, "")
	publish(&metadata.RemoveAccessControlEntryRecord{ID: allow.ID})
	expect(2, "0: TOPIC_AUTHORIZATION_FAILED")
	publish(allow)
	expect(3, "0: 0 records")
}
