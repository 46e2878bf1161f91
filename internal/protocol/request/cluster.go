package request

import (
	"cmp"
	"context"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// APIVersions returns the requests and features that a node supports. software and version identify
// the client to the node (KIP-511).
func APIVersions(ctx context.Context, node kmsg.Requestor, software, version string,
	errorOf ErrorFunc,
) (*kmsg.ApiVersionsResponse, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = software
	req.ClientSoftwareVersion = version
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	return resp, errorOf(resp.ErrorCode, nil)
}

// Supports reports whether resp lists a request in the given version or a later version.
func Supports(resp *kmsg.ApiVersionsResponse, key kmsg.Key, version int16) bool {
	return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == key.Int16() && k.MaxVersion >= version
	})
}

// ClusterOptions selects the contents of a DescribeCluster response. The zero value requests the
// unfenced brokers.
type ClusterOptions struct {
	// Controllers requests the controllers instead of the brokers. Only a controller's listener
	// accepts such a request (KIP-919).
	Controllers bool
	// Fenced includes the fenced brokers. It has no effect before version 2 of the request
	// (KIP-1073).
	Fenced bool
	// Operations requests the cluster operations that the user is authorized to perform.
	Operations bool
}

// DescribeCluster returns the id and the nodes of the cluster. If the response has an error code,
// it returns both the response and the error.
func DescribeCluster(ctx context.Context, to kmsg.Requestor, o ClusterOptions, errorOf ErrorFunc) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = o.Fenced
	req.IncludeClusterAuthorizedOperations = o.Operations
	if o.Controllers {
		req.EndpointType = 2
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	return resp, errorOf(resp.ErrorCode, resp.ErrorMessage)
}

// Problems fetches a gregor node's health problems, using a tagged field of DescribeCluster. The
// last argument is [health.Ask] or [health.AskForNodes]. The result is nil, without an error, if
// the node ignores the field, as Apache Kafka does.
func Problems(ctx context.Context, node kmsg.Requestor, ask func(*kmsg.Tags)) (*health.Answer, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	ask(&req.UnknownTags)
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	answer, err := health.AnswerIn(&resp.UnknownTags)
	if err == nil && answer != nil && answer.Denied {
		return nil, kerr.ClusterAuthorizationFailed
	}
	return answer, err
}

// Quorum is the state of the metadata log, as the active controller reports it.
type Quorum struct {
	kmsg.DescribeQuorumResponseTopicPartition
	// Nodes contains the listeners of the voters. It is empty before version 2 of the response.
	Nodes []kmsg.DescribeQuorumResponseNode
}

// DescribeQuorum returns the leader, the voters and the observers of the metadata log.
func DescribeQuorum(ctx context.Context, to kmsg.Requestor, errorOf ErrorFunc) (Quorum, error) {
	partitions := []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}}
	// Version 1 adds the fetch times of the replicas. Set the version explicitly, because a
	// [Controller] does not negotiate versions.
	req := kmsg.DescribeQuorumRequest{Version: 1}
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: ident.MetadataTopic, Partitions: partitions}}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return Quorum{}, err
	}
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return Quorum{}, cmp.Or(errorOf(resp.ErrorCode, resp.ErrorMessage), ErrIncomplete)
	}
	q := Quorum{resp.Topics[0].Partitions[0], resp.Nodes}
	return q, errorOf(q.ErrorCode, q.ErrorMessage)
}

// NewAllocateProducerIDs builds the request with which a broker gets a block of producer ids from
// the active controller (KIP-730). brokerEpoch is the epoch of the broker's registration.
func NewAllocateProducerIDs(broker int32, brokerEpoch int64) *kmsg.AllocateProducerIDsRequest {
	return &kmsg.AllocateProducerIDsRequest{BrokerID: broker, BrokerEpoch: brokerEpoch}
}
