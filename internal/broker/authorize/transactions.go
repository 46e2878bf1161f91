package authorize

import (
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnAddedPartitions authorizes AddPartitionsToTxn. It requires Write on the transactional id and on
// each topic. If any permission is missing, no partition is added. Versions from 4 are sent only by
// brokers, and require ClusterAction instead.
func OnAddedPartitions(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.AddPartitionsToTxnRequest)
	if req.Version > response.LastProducerVersion {
		return OnCluster(toAct)(c, r)
	}
	if !c.May(toWrite, transactionals, req.TransactionalID) {
		return refusal(req, kerr.TransactionalIDAuthorizationFailed), nil
	}
	denied := map[string]bool{}
	for _, t := range req.Topics {
		if !denied[t.Topic] && !c.May(toWrite, topics, t.Topic) {
			denied[t.Topic] = true
		}
	}
	if len(denied) == 0 {
		return nil, nil
	}
	image := c.Node.Image()
	return addPartitionsError(req, func(topic string, partition int32) *kerr.Error {
		switch {
		case denied[topic], ident.IsInternal(topic):
			return kerr.TopicAuthorizationFailed
		case image.Partition(topic, partition) == nil:
			return kerr.UnknownTopicOrPartition
		}
		return kerr.OperationNotAttempted
	}), nil
}

func addPartitionsError(req *kmsg.AddPartitionsToTxnRequest, of func(topic string, partition int32) *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	resp.Topics = response.AnswerAll(req.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) kmsg.AddPartitionsToTxnResponseTopic {
		out := kmsg.NewAddPartitionsToTxnResponseTopic()
		out.Topic = t.Topic
		out.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.AddPartitionsToTxnResponseTopicPartition {
			return kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: *p, ErrorCode: of(t.Topic, *p).Code}
		})
		return out
	})
	return resp
}

// OnTransactions authorizes DescribeTransactions. It requires Describe on each transactional id.
// The response leaves out the topics that the client may not describe.
func OnTransactions(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.DescribeTransactionsRequest)
	kept, denied := response.Split(req.TransactionalIDs, func(id *string) bool { return c.May(toDescribe, transactionals, *id) })
	req.TransactionalIDs = kept
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeTransactionsResponse)
		for i := range r.TransactionStates {
			s := &r.TransactionStates[i]
			s.Topics = slices.DeleteFunc(s.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
				return !c.Sees(toDescribe, topics, t.Topic)
			})
		}
		for _, id := range denied {
			out := kmsg.NewDescribeTransactionsResponseTransactionState()
			out.TransactionalID, out.ErrorCode = id, kerr.TransactionalIDAuthorizationFailed.Code
			r.TransactionStates = append(r.TransactionStates, out)
		}
	}
}

// OnListedTransactions leaves out the transactional ids that the client may not describe.
func OnListedTransactions(c *Caller, _ kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListTransactionsResponse)
		r.TransactionStates = slices.DeleteFunc(r.TransactionStates, func(s kmsg.ListTransactionsResponseTransactionState) bool {
			return !c.Sees(toDescribe, transactionals, s.TransactionalID)
		})
	}
}
