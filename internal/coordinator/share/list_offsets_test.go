package share

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
)

func TestListOffsetsAsksEachOtherLeaderOnce(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t1, 3)
		f.createTopic("far", elsewhere, elsewhere, elsewhere)
		f.createTopic("lost", elsewhere)
		f.electWithISR("lost", metadata.NoLeader, elsewhere)
		var requests atomic.Int32
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			requests.Add(1)
			asked := req.(*kmsg.ListOffsetsRequest).Topics
			if len(asked) != 1 || len(asked[0].Partitions) != 3 || asked[0].Partitions[2].Timestamp != request.Latest {
				t.Errorf("the request is for %+v, want the ends of the three partitions of far", asked)
			}
			return &kmsg.ListOffsetsResponse{
				Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "far", Partitions: []kmsg.ListOffsetsResponseTopicPartition{
					{Partition: 0, Offset: 7}, {Partition: 1, ErrorCode: kerr.NotLeaderForPartition.Code}, {Partition: 9, Offset: 9},
				}}},
			}, nil
		}
		got := f.manager.ListOffsets(f.t.Context(), []string{"t", "far", "lost", "none", "far"}, request.Latest)
		wantEqual(f, "offsets", fmt.Sprint(got), "map[far:[7 -1 -1] lost:[-1] t:[0 3]]")
		wantEqual(f, "requests", requests.Load(), 1)
	})
}
