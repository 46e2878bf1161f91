package broker

import (
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// idle reports whether the given number of followers have a fetch waiting at the broker, with no
// changes to return.
func (tb *testBroker) idle(followers int) bool {
	n := 0
	for _, s := range tb.b.fetches.Sessions() {
		if s.Waiting && s.Changed == 0 {
			n++
		}
	}
	return n == followers
}

// On an idle partition, the followers are waiting in long polls. After DeleteRecords, the leader
// must wake them, so that they learn the new log start offset.
func TestDeleteRecordsOfAnIdlePartition(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 30*time.Second)
	c.createTopic("t", 1, 1, 2, 3)
	leader := c.brokers[0]
	client := leader.dial()
	for range 5 {
		if got := client.produce(9, "t", 0, -1, batch("a")); got.ErrorCode != 0 {
			t.Fatalf("%+v", got)
		}
	}
	for _, del := range []struct{ offset, want int64 }{{2, 2}, {-1, 5}, {5, 5}} {
		kit.Until(t, "the partition is idle", func() bool { return leader.idle(2) })
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Version, req.TimeoutMillis = 2, 20_000
		req.Topics = []kmsg.DeleteRecordsRequestTopic{
			{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: del.offset}}},
		}
		got := kit.Do[*kmsg.DeleteRecordsResponse](client.Conn, req).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.LowWatermark != del.want {
			t.Errorf("records before %d: %v, low watermark %d", del.offset, kerr.ErrorForCode(got.ErrorCode), got.LowWatermark)
		}
		for _, tb := range c.brokers {
			if p, err := tb.manager.Partition("t", 0); err != nil || p.StartOffset() != del.want {
				t.Errorf("after deleting before %d a replica starts at %d: %v", del.offset, p.StartOffset(), err)
			}
		}
	}
}
