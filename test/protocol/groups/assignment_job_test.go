package groups

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// A member subscribes to 10,000 topics, so its assignment is computed in the background. The
// response to its first heartbeat has no partitions. They arrive with a later heartbeat.
func TestACostlyAssignmentArrivesWithALaterHeartbeat(t *testing.T) {
	t.Parallel()
	broker := kit.Start(t, kit.Options{Ours: true, Extra: epochSettings})
	kit.CreateTopic(t, broker.Addr, "t", 3)
	join := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	for i := range 10_000 {
		join.SubscribedTopicNames = append(join.SubscribedTopicNames, fmt.Sprint("absent", i))
	}
	c := kit.Dial(t, broker.Addr)
	c.Ask(3, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
	var r *kmsg.ConsumerGroupHeartbeatResponse
	kit.Eventually(t, func() error {
		r = c.Ask(1, join).(*kmsg.ConsumerGroupHeartbeatResponse)
		if r.ErrorCode != 0 {
			return fmt.Errorf("the join fails with error %d", r.ErrorCode)
		}
		return nil
	})
	if r.Assignment != nil && len(r.Assignment.Topics) > 0 {
		t.Fatalf("the join is answered with %v, want the assignment to be computed outside the event loop", r.Assignment.Topics)
	}
	kit.Eventually(t, func() error {
		req := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "m", MemberEpoch: r.MemberEpoch, RebalanceTimeoutMillis: -1}
		r = c.Ask(1, req).(*kmsg.ConsumerGroupHeartbeatResponse)
		if r.Assignment == nil || len(r.Assignment.Topics) != 1 || len(r.Assignment.Topics[0].Partitions) != 3 {
			return fmt.Errorf("error %d and assignment %v, want three partitions", r.ErrorCode, r.Assignment)
		}
		return nil
	})
}
