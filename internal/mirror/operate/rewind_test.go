package operate

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// movingGroup is a cluster whose only group moves from broker 1 to broker 2, after both brokers
// have listed their groups.
type movingGroup struct {
	mu          sync.Mutex
	coordinator int32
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
			if broker == c.coordinator {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "billing"}}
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

func TestAGroupIsMovedBackWhileItChangesItsCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &movingGroup{coordinator: 1, offset: 9}
		o := &Operator{Client: cluster.to, Out: io.Discard}
		limits := offsetLimits{}
		limits.set(&mirror.Topic{Name: "orders"}, 0, 5)
		if err := o.rewindGroups(t.Context(), []int32{1, 2}, limits, "dr"); err != nil || cluster.offset != 5 {
			t.Errorf("the group is at %d instead of 5, and the error is %v", cluster.offset, err)
		}
	})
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
			o := &Operator{Client: to, Out: io.Discard}
			limits := offsetLimits{}
			limits.set(&mirror.Topic{Name: "orders"}, 0, 5)
			ctx, cancel := context.WithTimeout(t.Context(), failoverPatience)
			defer cancel()
			if err := o.rewindGroups(ctx, []int32{1, 2}, limits, "dr"); err == nil || cluster.offset != 5 {
				t.Errorf("silent: %t: the group is at %d instead of 5, and the error of broker 1 is %v", isSilent, cluster.offset, err)
			}
		})
	}
}

// Every second attempt fails, so no pass shows that all groups were found.
func TestGroupsThatNeverSettleAreAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		broker := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
			attempts++
			if attempts%2 == 1 {
				return &kmsg.ListGroupsResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code}, nil
			}
			return req.ResponseKind(), nil
		})
		o := &Operator{Client: func(int32) kmsg.Requestor { return broker }, Out: io.Discard}
		limits := offsetLimits{}
		limits.set(&mirror.Topic{Name: "orders"}, 0, 5)
		err := o.rewindGroups(t.Context(), []int32{1}, limits, "dr")
		if err == nil || err.Error() != "groups keep changing their coordinators" {
			t.Errorf("the error is %v after %d attempts", err, attempts)
		}
	})
}
