package operate

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// movingGroup is a cluster whose only group moves from broker 1 to broker 2, after both brokers
// have listed their groups.
type movingGroup struct {
	mu          sync.Mutex
	coordinator int32
	elected     time.Time // Until then, no broker lists the group.
	hidesTopic  bool
	offset      int64
}

func (c *movingGroup) to(broker int32) kmsg.Requestor {
	return request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		if _, isFetch := req.(*kmsg.OffsetFetchRequest); isFetch {
			time.Sleep(time.Millisecond)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.ListGroupsResponse:
			var listed []int32
			if broker == c.coordinator && !time.Now().Before(c.elected) {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "billing"}}
				listed = []int32{0}
			}
			wire.SetListedPartitions(req.(*kmsg.ListGroupsRequest), resp, 1, listed)
		case *kmsg.MetadataResponse:
			if c.hidesTopic {
				resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("orders"), ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			}
		case *kmsg.OffsetFetchResponse:
			c.coordinator = 2
			if broker != c.coordinator {
				resp.ErrorCode = kerr.NotCoordinator.Code
				break
			}
			partitions := []kmsg.OffsetFetchResponseTopicPartition{{Offset: c.offset}}
			resp.Topics = []kmsg.OffsetFetchResponseTopic{{Topic: "orders", Partitions: partitions}}
		case *kmsg.FindCoordinatorResponse:
			resp.NodeID = c.coordinator
		case *kmsg.OffsetCommitResponse:
			c.offset = req.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].Offset
			resp.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}}}}
		}
		return resp, nil
	})
}

// rewindOrders moves all groups back to offset 5 of orders-0, in the time that a failover has.
func rewindOrders(t *testing.T, to mirror.Client, brokers ...int32) error {
	o := &Operator{Client: to, Out: io.Discard}
	limits := offsetLimits{}
	limits.set(&mirror.Topic{Name: "orders"}, 0, 5)
	ctx, cancel := context.WithTimeout(t.Context(), failoverPatience)
	defer cancel()
	return o.rewindGroups(ctx, brokers, limits, "dr")
}

func TestAGroupIsMovedBackWhileItChangesItsCoordinator(t *testing.T) {
	for _, election := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			cluster := &movingGroup{coordinator: 1, offset: 9, elected: time.Now().Add(election)}
			if err := rewindOrders(t, cluster.to, 1, 2); err != nil || cluster.offset != 5 {
				t.Errorf("election of %v: the group is at %d instead of 5, and the error is %v", election, cluster.offset, err)
			}
		})
	}
}

// Broker 1 has just died, and broker 2 is still loading the group that it has taken over.
func TestADeadBrokerDoesNotHoldUpTheGroupsOfOthers(t *testing.T) {
	for _, isSilent := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			cluster := &movingGroup{coordinator: 2, offset: 9}
			loaded := time.Now().Add(100 * time.Millisecond)
			to := func(broker int32) kmsg.Requestor {
				return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
					switch {
					case broker == 1 && isSilent:
						<-ctx.Done()
						return nil, ctx.Err()
					case broker == 1:
						return nil, errors.New("connection refused")
					case time.Now().Before(loaded):
						return &kmsg.ListGroupsResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code}, nil
					}
					return cluster.to(broker).Request(ctx, req)
				})
			}
			if err := rewindOrders(t, to, 1, 2); err == nil || cluster.offset != 5 {
				t.Errorf("silent: %t: the group is at %d instead of 5, and the error of broker 1 is %v", isSilent, cluster.offset, err)
			}
		})
	}
}

func TestAGroupMovesWhileAnotherBrokerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &movingGroup{coordinator: 1, offset: 9}
		to := func(broker int32) kmsg.Requestor {
			return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
				if broker == 3 || ctx.Err() != nil {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return cluster.to(broker).Request(ctx, req)
			})
		}
		if err := rewindOrders(t, to, 1, 2, 3); err == nil || cluster.offset != 5 {
			t.Errorf("the group is at %d instead of 5, and the error of broker 3 is %v", cluster.offset, err)
		}
	})
}

// The brokers leave such offsets out of their answers, and report no error.
func TestOffsetsThatCannotBeSeenAreAnError(t *testing.T) {
	for want, cluster := range map[string]*movingGroup{
		"no broker has listed the groups in __consumer_offsets-0; that partition needs a leader": {coordinator: -1},
		"you need Read on topic orders to check its offsets":                                     {coordinator: 2, hidesTopic: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			if err := rewindOrders(t, cluster.to, 1, 2); err == nil || err.Error() != want {
				t.Errorf("the error is %v, want %s", err, want)
			}
		})
	}
}

// Broker 2 has the groups of one partition, and waits for those of the other.
func TestABrokerThatWaitsForOthersReadsItsGroupsOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &movingGroup{coordinator: 2, offset: 9}
		reads := 0
		to := func(broker int32) kmsg.Requestor {
			return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
				resp, err := cluster.to(broker).Request(ctx, req)
				switch resp := resp.(type) {
				case *kmsg.ListGroupsResponse:
					wire.SetListedPartitions(req.(*kmsg.ListGroupsRequest), resp, 2, []int32{coordinator.PartitionOf("billing", 2)})
				case *kmsg.OffsetFetchResponse:
					reads++
				}
				return resp, err
			})
		}
		if err := rewindOrders(t, to, 2); err == nil || cluster.offset != 5 || reads != 1 {
			t.Errorf("the group is at %d after %d reads, with the error %v; want 5, one read, and a gap", cluster.offset, reads, err)
		}
	})
}
