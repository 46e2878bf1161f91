package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

func TestLargeAnswerDoesNotHoldTheCoordinator(t *testing.T) {
	b := startBroker(t, nil).b
	const n = maxEntriesInLoop + 1
	topics := []kmsg.OffsetFetchResponseGroupTopic{{Partitions: make([]kmsg.OffsetFetchResponseGroupTopicPartition, n)}}
	for _, resp := range []kmsg.Response{
		&kmsg.ListGroupsResponse{Groups: make([]kmsg.ListGroupsResponseGroup, n)},
		&kmsg.ListTransactionsResponse{TransactionStates: make([]kmsg.ListTransactionsResponseTransactionState, n)},
		&kmsg.DescribeGroupsResponse{
			Groups: []kmsg.DescribeGroupsResponseGroup{{Members: make([]kmsg.DescribeGroupsResponseGroupMember, n)}},
		},
		&kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Topics: topics}}},
	} {
		returned, replied := make(chan struct{}), make(chan bool, 1)
		ctx := kit.Context(t)
		outsideLoopIfLarge(b, nil, func(kmsg.Response) {
			select {
			case <-returned:
				replied <- true
			case <-ctx.Done():
				replied <- false
			}
		})(resp)
		close(returned)
		if !kit.Receive(t, "the reply", replied) {
			t.Fatalf("the coordinator waited for the reply with a %T", resp)
		}
	}
}
