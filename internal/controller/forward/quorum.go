package forward

import (
	"context"
	"errors"

	"gregor/internal/controller"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeQuorum asks the active controller for the state of the metadata log, with the permissions of this node.
func DescribeQuorum(ctx context.Context, c Controller) (state kmsg.DescribeQuorumResponseTopicPartition, err error) {
	topic := kmsg.DescribeQuorumRequestTopic{Topic: ident.MetadataTopic, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}
	req := &kmsg.DescribeQuorumRequest{Version: 1, Topics: []kmsg.DescribeQuorumRequestTopic{topic}}
	from := controller.Caller{Principal: "User:ANONYMOUS", ClientID: "broker", ClientHost: "/127.0.0.1", Broker: true}
	resp, err := askAs[*kmsg.DescribeQuorumResponse](ctx, c, from, req)
	if err != nil {
		return state, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return state, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return state, errors.New("the answer to DescribeQuorum lacks the metadata log")
	}
	state = resp.Topics[0].Partitions[0]
	return state, kerr.ErrorForCode(state.ErrorCode)
}
