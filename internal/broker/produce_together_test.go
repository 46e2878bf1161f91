package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// atOnce sends requests with one write on a new connection.
func (tb *testBroker) atOnce(reqs ...kmsg.Request) (answers []kmsg.Response) {
	c := tb.dial()
	c.Send(reqs...)
	for i, req := range reqs {
		answers = append(answers, c.Receive(req, int32(i+1)))
	}
	return answers
}

// Requests that arrive together produce the same responses and the same log as when they are sent
// one by one.
func TestJoinedAppendsEqualSingleAppends(t *testing.T) {
	tb := startBroker(t, nil)
	for round, seed := range slices.Collect(kit.Seeds(kit.Size(8, 40), 721690211636, 721690211637)) {
		requests := func(topic string) (list []kmsg.Request) {
			tb.createTopic(topic, 2)
			rnd := rand.New(rand.NewPCG(seed, 1))
			var next [3]int32 // sequence numbers
			for i := range 40 {
				partition, acks, value := rnd.Int32N(2), int16(-1), fmt.Sprint(i)
				records := batch(slices.Repeat([]string{value}, 1+rnd.IntN(3))...)
				switch n := rnd.IntN(40); {
				case n == 0:
					list = append(list, fetchRequest(12, topic, 0, 0))
				case n == 1:
					records[len(records)-1]++
				case n == 2:
					partition = 2
				case n == 3:
					acks = 1
				case n == 4:
					records = batch(strings.Repeat("x", 20_000<<rnd.IntN(3)))
				case n == 5:
					records = sequenced(0, next[partition]+5, value)
				case n < 9:
					// Send a duplicate of the producer's previous batch.
					records = sequenced(0, max(0, next[partition]-2), value, value)
				case n < 25:
					records = sequenced(0, next[partition], value, value)
					next[partition] += 2
				}
				list = append(list, produceRequest(9, topic, partition, acks, records))
			}
			return append(list, fetchRequest(12, topic, 0, 0))
		}
		show := func(resp kmsg.Response) string {
			if r, ok := resp.(*kmsg.ProduceResponse); ok {
				return fmt.Sprint(r.Topics[0].Partitions[0].ErrorCode, r.Topics[0].Partitions[0].BaseOffset)
			}
			p := resp.(*kmsg.FetchResponse).Topics[0].Partitions
			return fmt.Sprintf("%.9s %.9s", values(t, p[0].RecordBatches), values(t, p[1].RecordBatches))
		}
		together, c := tb.atOnce(requests(fmt.Sprint("a", round))...), tb.dial()
		for i, req := range requests(fmt.Sprint("b", round)) {
			if got, want := show(together[i]), show(kit.Do[kmsg.Response](c.Conn, req)); got != want {
				t.Fatalf("seed %d, request %d: %s, alone %s", seed, i, got, want)
			}
		}
	}
}

func TestTogetherNeedsEachPermission(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	tb.createTopic("open", 1)
	tb.createTopic("closed", 1)
	d := metadata.NewDelta(metadata.NewImage("cluster"))
	id := ident.NewUUID()
	err := d.Apply(&metadata.AccessControlEntryRecord{
		ID: id, ResourceType: int8(topics), ResourceName: "open", Principal: "User:*", Host: "*",
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Operation: int8(toWrite), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	})
	if err != nil {
		t.Fatal(err)
	}
	image := d.Image(1, 0)
	tb.b.authorizer.Publish(d, image)
	names := []string{"open", "open", "closed", "closed", "open", "closed"}
	for _, version := range []int16{9, 13} {
		var reqs []kmsg.Request
		for _, name := range names {
			reqs = append(reqs, produceRequest(version, name, 0, 1, batch("a")))
		}
		for i, resp := range tb.atOnce(reqs...) {
			want := map[string]int16{"closed": kerr.TopicAuthorizationFailed.Code}[names[i]]
			if code := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; code != want {
				t.Errorf("version %d, request %d to %s: error %d", version, i, names[i], code)
			}
		}
	}

	c := tb.dial()
	write := func() int16 {
		return kit.Do[*kmsg.ProduceResponse](c.Conn, produceRequest(9, "open", 0, 1, batch("a"))).Topics[0].Partitions[0].ErrorCode
	}
	before, d := write(), metadata.NewDelta(image)
	if err := d.Apply(&metadata.RemoveAccessControlEntryRecord{ID: id}); err != nil {
		t.Fatal(err)
	}
	tb.b.authorizer.Publish(d, d.Image(2, 0))
	if after := write(); before != 0 || after != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("a connection gets error %d before its ACL is removed, and %d after that", before, after)
	}
}

func TestTogetherCountsForTheQuota(t *testing.T) {
	tb := startBroker(t, map[string]string{"quota.window.num": "101"})
	tb.createTopic("t", 1)
	tb.quota("producer_byte_rate", 100) // 10,000 bytes in the window
	three := slices.Repeat([]kmsg.Request{produceRequest(9, "t", 0, 1, batch(strings.Repeat("x", 1750)))}, 3)
	for i, resp := range append(tb.atOnce(three...), tb.atOnce(three...)...) {
		if ms := resp.(*kmsg.ProduceResponse).ThrottleMillis; (ms > 0) != (i == 5) {
			t.Errorf("request %d: throttle time %d ms", i, ms)
		}
	}
}
