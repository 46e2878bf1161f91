package broker

import (
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// nullLog commits all records but does not store them.
type nullLog struct {
	coordinator.Log // for the methods that the test does not use
	end             atomic.Int64
}

func (l *nullLog) Append(int32, []byte) (int64, error) { return l.end.Add(1) - 1, nil }
func (l *nullLog) Committed() int64                    { return l.end.Load() }
func (l *nullLog) OnCommitted(func(int64))             {}
func (l *nullLog) Read(int64, int) ([]byte, error)     { return nil, nil }
func (l *nullLog) StartOffset() int64                  { return 0 }
func (l *nullLog) EndOffset() int64                    { return 0 }

// Large JoinGroup requests may wait minutes for a rebalance. Meanwhile they must not count against
// queued.max.request.bytes, or they would block other clients.
func TestParkedJoinHoldsNoBudget(t *testing.T) {
	tb := startBroker(t, map[string]string{"queued.max.request.bytes": "200000", "socket.request.max.bytes": "200000"})
	config := group.DefaultConfig()
	config.InitialRebalanceDelayMs = 3_600_000
	tb.b.groups = group.NewService(group.Options{Config: func() group.Config { return config }})
	t.Cleanup(tb.b.groups.Close)
	tb.b.groups.SetPartitions(1)
	tb.b.groups.Elected(0, 1, &nullLog{})
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Version, describe.Groups = 5, []string{"g"}
	c := tb.dial()
	described := func() kmsg.DescribeGroupsResponseGroup {
		return kit.Do[*kmsg.DescribeGroupsResponse](c.Conn, describe).Groups[0]
	}
	kit.Until(t, "the coordinator has loaded", func() bool { return described().ErrorCode == 0 })
	for i := range 3 {
		join := kmsg.NewPtrJoinGroupRequest()
		join.Version, join.Group, join.ProtocolType = 3, "g", "consumer"
		join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 60_000, 3_600_000
		join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 150_000)}}
		tb.dial().Send(join)
		kit.Until(t, "the member waits", func() bool { return len(described().Members) == i+1 })
	}
	tb.createTopic("t", 1, "max.message.bytes", "1000000")
	// This large request succeeds only if the waiting JoinGroup requests have released their
	// memory.
	if p := tb.dial().produce(9, "t", 0, -1, batch(strings.Repeat("x", 150_000))); p.ErrorCode != 0 {
		t.Errorf("%+v", p)
	}
}
