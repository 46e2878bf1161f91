package authorize

import (
	"gregor/internal/broker/response"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnTopics requires op on each topic that the request names. Denied topics get
// TOPIC_AUTHORIZATION_FAILED, whether they exist or not.
func OnTopics(op kmsg.ACLOperation) Rule {
	return func(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		may := func(topic string) bool { return c.May(op, topics, topic) }
		switch req := req.(type) {
		case *kmsg.ListOffsetsRequest:
			return nil, listOffsetsOf(req, may)
		case *kmsg.OffsetCommitRequest:
			return nil, c.offsetCommitOf(req, may)
		case *kmsg.TxnOffsetCommitRequest:
			return nil, c.txnOffsetCommitOf(req, may)
		case *kmsg.OffsetDeleteRequest:
			return nil, offsetDeleteOf(req, may)
		case *kmsg.DeleteRecordsRequest:
			return nil, deleteRecordsOf(req, may)
		case *kmsg.DescribeProducersRequest:
			return nil, describeProducersOf(req, may)
		case *kmsg.OffsetForLeaderEpochRequest:
			if c.SeesCluster(toAct) { // followers need no topic ACLs
				return nil, nil
			}
			return nil, offsetForLeaderEpochOf(req, may)
		case *kmsg.CreatePartitionsRequest:
			return nil, createPartitionsOf(req, may)
		}
		panic("no topics in " + kmsg.NameForKey(req.Key()))
	}
}

var topicDenied = kerr.TopicAuthorizationFailed.Code

func listOffsetsOf(req *kmsg.ListOffsetsRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.ListOffsetsResponse)
		r.Topics = append(r.Topics, response.AnswerAll(denied, func(t *kmsg.ListOffsetsRequestTopic) kmsg.ListOffsetsResponseTopic {
			out := kmsg.NewListOffsetsResponseTopic()
			out.Topic = t.Topic
			out.Partitions = response.AnswerAll(t.Partitions,
				func(p *kmsg.ListOffsetsRequestTopicPartition) kmsg.ListOffsetsResponseTopicPartition {
					return response.ListOffsetsError(p.Partition, topicDenied)
				})
			return out
		})...)
	}
}

// resolve looks up a topic id if byID is set, and stores the topic's name in *name. For an unknown
// id it stores "" and returns false. The request's handler then answers UNKNOWN_TOPIC_ID.
//
// Only the stored name is authorized. The handler may see newer metadata, so it must check that the
// id still belongs to that name.
func (c *Caller) resolve(byID bool, name *string, id [16]byte) bool {
	*name = c.Node.TopicName(byID, *name, id)
	return !byID || *name != ""
}

func (c *Caller) offsetCommitOf(req *kmsg.OffsetCommitRequest, may func(string) bool) func(kmsg.Response) {
	byID := req.Version >= 10
	kept, denied := response.Split(req.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool {
		return !c.resolve(byID, &t.Topic, t.TopicID) || may(t.Topic)
	})
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetCommitResponse)
		r.Topics = append(r.Topics, response.AnswerAll(denied, func(t *kmsg.OffsetCommitRequestTopic) kmsg.OffsetCommitResponseTopic {
			return offsetCommitError(t, topicDenied)
		})...)
	}
}

func offsetCommitError(t *kmsg.OffsetCommitRequestTopic, code int16) kmsg.OffsetCommitResponseTopic {
	out := kmsg.NewOffsetCommitResponseTopic()
	out.Topic, out.TopicID = t.Topic, t.TopicID
	out.Partitions = response.AnswerAll(t.Partitions,
		func(p *kmsg.OffsetCommitRequestTopicPartition) kmsg.OffsetCommitResponseTopicPartition {
			return kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code}
		})
	return out
}

func (c *Caller) txnOffsetCommitOf(req *kmsg.TxnOffsetCommitRequest, may func(string) bool) func(kmsg.Response) {
	byID := req.Version >= 6
	kept, denied := response.Split(req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool {
		return !c.resolve(byID, &t.Topic, t.TopicID) || may(t.Topic)
	})
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.TxnOffsetCommitResponse)
		r.Topics = append(r.Topics, response.AnswerAll(denied, func(t *kmsg.TxnOffsetCommitRequestTopic) kmsg.TxnOffsetCommitResponseTopic {
			return txnOffsetCommitError(t, topicDenied)
		})...)
	}
}

func txnOffsetCommitError(t *kmsg.TxnOffsetCommitRequestTopic, code int16) kmsg.TxnOffsetCommitResponseTopic {
	out := kmsg.NewTxnOffsetCommitResponseTopic()
	out.Topic, out.TopicID = t.Topic, t.TopicID
	out.Partitions = response.AnswerAll(t.Partitions,
		func(p *kmsg.TxnOffsetCommitRequestTopicPartition) kmsg.TxnOffsetCommitResponseTopicPartition {
			return kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code}
		})
	return out
}

func offsetDeleteOf(req *kmsg.OffsetDeleteRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetDeleteResponse)
		if r.ErrorCode != 0 { // an error for the whole group lists no topics
			return
		}
		r.Topics = append(r.Topics, response.AnswerAll(denied, func(t *kmsg.OffsetDeleteRequestTopic) kmsg.OffsetDeleteResponseTopic {
			out := kmsg.NewOffsetDeleteResponseTopic()
			out.Topic = t.Topic
			out.Partitions = response.AnswerAll(t.Partitions,
				func(p *kmsg.OffsetDeleteRequestTopicPartition) kmsg.OffsetDeleteResponseTopicPartition {
					return kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: topicDenied}
				})
			return out
		})...)
	}
}

func deleteRecordsOf(req *kmsg.DeleteRecordsRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.DeleteRecordsResponse)
		r.Topics = append(r.Topics, response.AnswerAll(denied, func(t *kmsg.DeleteRecordsRequestTopic) kmsg.DeleteRecordsResponseTopic {
			out := kmsg.NewDeleteRecordsResponseTopic()
			out.Topic = t.Topic
			out.Partitions = response.AnswerAll(t.Partitions,
				func(p *kmsg.DeleteRecordsRequestTopicPartition) kmsg.DeleteRecordsResponseTopicPartition {
					return kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: -1, ErrorCode: topicDenied}
				})
			return out
		})...)
	}
}

func describeProducersOf(req *kmsg.DescribeProducersRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.DescribeProducersRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeProducersResponse)
		r.Topics = append(r.Topics,
			response.AnswerAll(denied, func(t *kmsg.DescribeProducersRequestTopic) kmsg.DescribeProducersResponseTopic {
				out := kmsg.NewDescribeProducersResponseTopic()
				out.Topic = t.Topic
				out.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.DescribeProducersResponseTopicPartition {
					return kmsg.DescribeProducersResponseTopicPartition{
						Partition:    *p,
						ErrorCode:    topicDenied,
						ErrorMessage: new(Denial(kerr.TopicAuthorizationFailed)),
					}
				})
				return out
			})...)
	}
}

func offsetForLeaderEpochOf(req *kmsg.OffsetForLeaderEpochRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetForLeaderEpochResponse)
		r.Topics = append(r.Topics,
			response.AnswerAll(denied, func(t *kmsg.OffsetForLeaderEpochRequestTopic) kmsg.OffsetForLeaderEpochResponseTopic {
				out := kmsg.NewOffsetForLeaderEpochResponseTopic()
				out.Topic = t.Topic
				out.Partitions = response.AnswerAll(t.Partitions,
					func(p *kmsg.OffsetForLeaderEpochRequestTopicPartition) kmsg.OffsetForLeaderEpochResponseTopicPartition {
						return kmsg.OffsetForLeaderEpochResponseTopicPartition{
							Partition: p.Partition, ErrorCode: topicDenied, LeaderEpoch: -1, EndOffset: -1,
						}
					})
				return out
			})...)
	}
}

func createPartitionsOf(req *kmsg.CreatePartitionsRequest, may func(string) bool) func(kmsg.Response) {
	kept, denied := response.Split(req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) bool { return may(t.Topic) })
	if denied == nil {
		return nil
	}
	req.Topics = kept
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.CreatePartitionsResponse)
		for _, t := range denied {
			out := kmsg.NewCreatePartitionsResponseTopic()
			out.Topic, out.ErrorCode = t.Topic, topicDenied
			r.Topics = append(r.Topics, out)
		}
	}
}
