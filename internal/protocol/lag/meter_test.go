package lag

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

func TestToolsThatNeverCommitHaveNoPositionWithoutACommit(t *testing.T) {
	for name, want := range map[string]int{"console-consumer-4711": 1, "spark-kafka-source-a-driver-0": 1, "console-consumer-app": 2} {
		g := Group{Name: name}
		for _, offset := range []int64{Unknown, 5} {
			g.add(Position{TopicPartition: ident.TopicPartition{Topic: "t"}, Offset: offset, Times: Times{AssignedMs: 1}}, 0)
		}
		if len(g.Positions) != want {
			t.Errorf("%s: got %+v, want %d positions", name, g.Positions, want)
		}
	}
}

func TestAPossibleMarkerIsNoErrorWithoutThePermissionRead(t *testing.T) {
	leader := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		list, ok := req.(*kmsg.ListOffsetsRequest)
		if !ok {
			return nil, kerr.TopicAuthorizationFailed
		}
		answers := []kmsg.ListOffsetsResponseTopicPartition{{}}
		if list.Topics[0].Partitions[0].Timestamp == request.Latest {
			answers[0].Offset = 10
		}
		return &kmsg.ListOffsetsResponse{Version: 7, Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: answers}}}, nil
	})
	got, err := new(Meter).Measure(t.Context(), Cluster{
		Locate: func(ident.TopicPartition) (ident.UUID, int32) { return ident.UUID{}, 1 },
		At:     func(int32) kmsg.Requestor { return leader },
	}, []Position{{TopicPartition: ident.TopicPartition{Topic: "t"}, Offset: 9}})
	if err != nil || got[0].Records != Unknown || got[0].Offsets != 1 {
		t.Errorf("got %+v and %v, want one offset of unknown content, and no error", got, err)
	}
}
