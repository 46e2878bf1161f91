package controller

import (
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Refusal answers every item of a request with the same error.
func Refusal(req kmsg.Request, code *kerr.Error) kmsg.Response {
	return failAll(req, standardError(code))
}

// RefusalText is like Refusal, but uses text as the error message if the response has such a field.
func RefusalText(req kmsg.Request, code *kerr.Error, text string) kmsg.Response {
	return failAll(req, &apiError{code, text})
}

// IsNotController reports whether a response says that its sender is not the active controller. An
// inactive controller gives every item of the request the same error, so only the first item is
// checked.
func IsNotController(resp kmsg.Response) bool {
	var code int16
	switch resp := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		code = first(resp.Topics, func(t kmsg.CreateTopicsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.DeleteTopicsResponse:
		code = first(resp.Topics, func(t kmsg.DeleteTopicsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.CreatePartitionsResponse:
		code = first(resp.Topics, func(t kmsg.CreatePartitionsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.AlterConfigsResponse:
		code = first(resp.Resources, func(r kmsg.AlterConfigsResponseResource) int16 { return r.ErrorCode })
	case *kmsg.IncrementalAlterConfigsResponse:
		code = first(resp.Resources, func(r kmsg.IncrementalAlterConfigsResponseResource) int16 { return r.ErrorCode })
	case *kmsg.AlterClientQuotasResponse:
		code = first(resp.Entries, func(e kmsg.AlterClientQuotasResponseEntry) int16 { return e.ErrorCode })
	case *kmsg.ElectLeadersResponse:
		code = resp.ErrorCode
		if code == 0 {
			code = first(resp.Topics, func(t kmsg.ElectLeadersResponseTopic) int16 {
				return first(t.Partitions, func(p kmsg.ElectLeadersResponseTopicPartition) int16 { return p.ErrorCode })
			})
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		code = resp.ErrorCode
	case *kmsg.ListPartitionReassignmentsResponse:
		code = resp.ErrorCode
	case *kmsg.DescribeClientQuotasResponse:
		code = resp.ErrorCode
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		code = first(resp.Results, func(r kmsg.AlterUserSCRAMCredentialsResponseResult) int16 { return r.ErrorCode })
	case *kmsg.CreateACLsResponse:
		code = first(resp.Results, func(r kmsg.CreateACLsResponseResult) int16 { return r.ErrorCode })
	case *kmsg.DeleteACLsResponse:
		code = first(resp.Results, func(r kmsg.DeleteACLsResponseResult) int16 { return r.ErrorCode })
	case *kmsg.CreateDelegationTokenResponse:
		code = resp.ErrorCode
	case *kmsg.RenewDelegationTokenResponse:
		code = resp.ErrorCode
	case *kmsg.ExpireDelegationTokenResponse:
		code = resp.ErrorCode
	case *kmsg.UpdateFeaturesResponse:
		code = resp.ErrorCode
	case *kmsg.UnregisterBrokerResponse:
		code = resp.ErrorCode
	case *kmsg.UnregisterControllerResponse:
		code = resp.ErrorCode
	case *kmsg.AllocateProducerIDsResponse:
		code = resp.ErrorCode
	case *kmsg.BrokerRegistrationResponse:
		code = resp.ErrorCode
	case *kmsg.BrokerHeartbeatResponse:
		code = resp.ErrorCode
	case *kmsg.AlterPartitionResponse:
		code = resp.ErrorCode
	case *kmsg.AssignReplicasToDirsResponse:
		code = resp.ErrorCode
	case *logreport.Response:
		code = resp.ErrorCode
	case *kmsg.ControllerRegistrationResponse:
		code = resp.ErrorCode
	case *kmsg.DescribeQuorumResponse:
		code = resp.ErrorCode
		if code == 0 {
			code = first(resp.Topics, func(t kmsg.DescribeQuorumResponseTopic) int16 {
				return first(t.Partitions, func(p kmsg.DescribeQuorumResponseTopicPartition) int16 { return p.ErrorCode })
			})
		}
		// For DescribeQuorum, a controller that is not active answers NOT_LEADER_OR_FOLLOWER.
		if code == kerr.NotLeaderForPartition.Code {
			return true
		}
	case *kmsg.AddRaftVoterResponse:
		code = resp.ErrorCode
	case *kmsg.RemoveRaftVoterResponse:
		code = resp.ErrorCode
	case *kmsg.UpdateRaftVoterResponse:
		code = resp.ErrorCode
	}
	return code == kerr.NotController.Code
}

func first[T any](items []T, code func(T) int16) int16 {
	if len(items) == 0 {
		return 0
	}
	return code(items[0])
}
