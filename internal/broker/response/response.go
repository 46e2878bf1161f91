package response

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kinds of coordinators.
const (
	GroupCoordinator = 0
	TxnCoordinator   = 1
	ShareCoordinator = 2 // from FindCoordinator version 6
)

// LastProducerVersion is the highest version of AddPartitionsToTxn that producers send. Later
// versions are sent by brokers, and can cover several transactions.
const LastProducerVersion = 3

// NotRequested is the value of an authorized operations field (KIP-430) that the request did not
// ask for.
const NotRequested = -1 << 31

// AnswerAll calls answer for each element of topics, and returns the results in order. Handlers use
// it to build the response entries for the topics of a request, and for the partitions of a topic.
func AnswerAll[TQ, TR any](topics []TQ, answer func(*TQ) TR) []TR {
	out := make([]TR, len(topics))
	for i := range topics {
		out[i] = answer(&topics[i])
	}
	return out
}

// Split separates the items for which keep returns true from the other items. kept reuses the
// memory of items. keep may modify the item.
func Split[T any](items []T, keep func(*T) bool) (kept, others []T) {
	kept = items[:0]
	for i := range items {
		if item := items[i]; keep(&item) {
			kept = append(kept, item)
		} else {
			others = append(others, item)
		}
	}
	return kept, others
}

// WithCode sets the top-level error code of a response, if it has such a field, and returns the
// response.
func WithCode(resp kmsg.Response, err *kerr.Error) kmsg.Response {
	if code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode"); code.IsValid() {
		code.SetInt(int64(err.Code))
	}
	return resp
}

// ListOffsetsError returns the ListOffsets response entry for a partition that has failed with
// code.
func ListOffsetsError(partition int32, code int16) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition, out.ErrorCode = partition, code
	out.Offset, out.Timestamp, out.LeaderEpoch = -1, -1, -1
	return out
}

// FailedOffsets returns OffsetFetch response entries in which every requested partition has the
// given error code.
func FailedOffsets(topics []kmsg.OffsetFetchRequestGroupTopic, code int16) []kmsg.OffsetFetchResponseGroupTopic {
	return AnswerAll(topics, func(t *kmsg.OffsetFetchRequestGroupTopic) kmsg.OffsetFetchResponseGroupTopic {
		rt := kmsg.NewOffsetFetchResponseGroupTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		rt.Partitions = AnswerAll(t.Partitions, func(p *int32) kmsg.OffsetFetchResponseGroupTopicPartition {
			rp := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			rp.Partition, rp.Offset, rp.LeaderEpoch, rp.Metadata, rp.ErrorCode = *p, -1, -1, kmsg.StringPtr(""), code
			return rp
		})
		return rt
	})
}
