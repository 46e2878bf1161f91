package authorize

import (
	"fmt"

	"gregor/internal/auth/acl"
	"gregor/internal/broker/response"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusal returns a response that fails the whole request with err, in whichever error fields the
// API has.
func refusal(req kmsg.Request, err *kerr.Error) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.OffsetCommitRequest:
		resp := kmsg.NewPtrOffsetCommitResponse()
		resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.OffsetCommitRequestTopic) kmsg.OffsetCommitResponseTopic {
			return offsetCommitError(t, err.Code)
		})
		return resp
	case *kmsg.TxnOffsetCommitRequest:
		resp := kmsg.NewPtrTxnOffsetCommitResponse()
		resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) kmsg.TxnOffsetCommitResponseTopic {
			return txnOffsetCommitError(t, err.Code)
		})
		return resp
	case *kmsg.OffsetFetchRequest:
		resp := kmsg.NewPtrOffsetFetchResponse()
		resp.ErrorCode = err.Code
		if req.Version < 2 {
			resp.Topics = failedOffsetsOfOne(req.Topics, err.Code)
		}
		return resp
	case *kmsg.AddPartitionsToTxnRequest:
		if req.Version <= response.LastProducerVersion {
			return addPartitionsError(req, func(string, int32) *kerr.Error { return err })
		}
	case *kmsg.FetchRequest:
		if req.Version < 7 { // these versions have no error for the whole request
			return refuseFetch(req, err)
		}
	case *kmsg.WriteTxnMarkersRequest:
		return refuseMarkers(req, err)
	case *kmsg.AlterReplicaLogDirsRequest:
		return refuseMoves(req, err)
	case *kmsg.FindCoordinatorRequest:
		resp := kmsg.NewPtrFindCoordinatorResponse()
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Port = err.Code, new(Denial(err)), -1, -1
		return resp
	case *kmsg.InitProducerIDRequest:
		resp := kmsg.NewPtrInitProducerIDResponse()
		resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch = err.Code, -1, -1
		return resp
	case *kmsg.StreamsGroupHeartbeatRequest:
		return group.Response(req, err)
	case *kmsg.AlterShareGroupOffsetsRequest:
		return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: err.Code, ErrorMessage: new(Denial(err))}
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: err.Code, ErrorMessage: new(Denial(err))}
	case *kmsg.JoinGroupRequest:
		resp := kmsg.NewPtrJoinGroupResponse()
		resp.ErrorCode, resp.Generation, resp.MemberID = err.Code, -1, ""
		return resp
	}
	return response.WithCode(controller.RefusalText(req, err, Denial(err)), err)
}

// clusterRefusal returns a CLUSTER_AUTHORIZATION_FAILED response. The message names the missing
// permission for the same APIs as in Kafka.
func clusterRefusal(req kmsg.Request, op kmsg.ACLOperation) kmsg.Response {
	err := kerr.ClusterAuthorizationFailed
	text := fmt.Sprintf("Request %s needs %s permission.", kmsg.NameForKey(req.Key()), acl.OperationName(op))
	switch req := req.(type) {
	case *kmsg.DescribeACLsRequest:
		resp := kmsg.NewPtrDescribeACLsResponse()
		resp.ErrorCode, resp.ErrorMessage = err.Code, &text
		return resp
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
		resp.ErrorCode = err.Code
		for range req.Users {
			resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: err.Code})
		}
		return resp
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest,
		*kmsg.ListPartitionReassignmentsRequest, *kmsg.AlterUserSCRAMCredentialsRequest,
		*kmsg.UpdateFeaturesRequest, *kmsg.UnregisterBrokerRequest,
		*kmsg.UnregisterControllerRequest:
		return response.WithCode(controller.RefusalText(req, err, text), err)
	}
	return refusal(req, err)
}

// Denial returns Kafka's message for an authorization error, which differs from the description in
// package kerr.
func Denial(err *kerr.Error) string {
	switch err {
	case kerr.TopicAuthorizationFailed:
		return "Topic authorization failed."
	case kerr.GroupAuthorizationFailed:
		return "Group authorization failed."
	case kerr.TransactionalIDAuthorizationFailed:
		return "Transactional Id authorization failed."
	}
	return err.Description
}

func refuseFetch(req *kmsg.FetchRequest, err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrFetchResponse()
	resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.FetchRequestTopic) kmsg.FetchResponseTopic {
		out := kmsg.NewFetchResponseTopic()
		out.Topic = t.Topic
		out.Partitions = response.AnswerAll(t.Partitions, func(p *kmsg.FetchRequestTopicPartition) kmsg.FetchResponseTopicPartition {
			partition := kmsg.NewFetchResponseTopicPartition()
			partition.Partition = p.Partition
			partition.ErrorCode = err.Code
			partition.HighWatermark = -1
			return partition
		})
		return out
	})
	return resp
}

func refuseMarkers(req *kmsg.WriteTxnMarkersRequest, err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	resp.Markers = response.AnswerAll(req.Markers, func(m *kmsg.WriteTxnMarkersRequestMarker) kmsg.WriteTxnMarkersResponseMarker {
		out := kmsg.NewWriteTxnMarkersResponseMarker()
		out.ProducerID = m.ProducerID
		out.Topics = response.AnswerAll(m.Topics, func(t *kmsg.WriteTxnMarkersRequestMarkerTopic) kmsg.WriteTxnMarkersResponseMarkerTopic {
			topic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			topic.Topic = t.Topic
			topic.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.WriteTxnMarkersResponseMarkerTopicPartition {
				return kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: *p, ErrorCode: err.Code}
			})
			return topic
		})
		return out
	})
	return resp
}

func refuseMoves(req *kmsg.AlterReplicaLogDirsRequest, err *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	for _, d := range req.Dirs {
		resp.Topics = append(resp.Topics,
			response.AnswerAll(d.Topics, func(t *kmsg.AlterReplicaLogDirsRequestDirTopic) kmsg.AlterReplicaLogDirsResponseTopic {
				out := kmsg.NewAlterReplicaLogDirsResponseTopic()
				out.Topic = t.Topic
				out.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.AlterReplicaLogDirsResponseTopicPartition {
					return kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: *p, ErrorCode: err.Code}
				})
				return out
			})...)
	}
	return resp
}
