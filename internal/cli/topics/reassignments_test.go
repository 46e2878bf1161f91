package topics

import (
	"slices"
	"sync/atomic"
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeListsOnlyTheReassignmentsOfItsPartitions(t *testing.T) {
	var listed atomic.Pointer[kmsg.ListPartitionReassignmentsRequest]
	addr := tooltest.Broker(t, func(req kmsg.Request, _ kmsg.Response) {
		listed.Store(req.(*kmsg.ListPartitionReassignmentsRequest))
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	requested := func(topics ...topicDescription) []kmsg.ListPartitionReassignmentsRequestTopic {
		if err := (topicsClient{Client: cl}).addReassignments(t.Context(), topics); err != nil {
			t.Fatal(err)
		}
		return listed.Load().Topics
	}

	got := requested(topicDescription{Topic: "orders", Partitions: []partitionDescription{{Partition: 0}, {Partition: 1}}})
	if len(got) != 1 || got[0].Topic != "orders" || !slices.Equal(got[0].Partitions, []int32{0, 1}) {
		t.Errorf("the request names %+v, want partitions 0 and 1 of orders", got)
	}
	if got := requested(); got == nil || len(got) > 0 {
		t.Errorf("without partitions the request names %#v, want an empty list, because null selects all", got)
	}
}
