package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// listedPartitionsTag is a private tagged field of ListGroups. It is empty in the request. In the
// response it has one byte for each partition of __consumer_offsets, which is 1 if the response has
// the groups of that partition. Without it a client cannot tell that a partition has no
// coordinator, because each broker just leaves those groups out. ListTransactions has the same
// field, for __transaction_state.
const listedPartitionsTag = 26610

// AskForListedPartitions asks the broker which partitions its list of groups covers.
func AskForListedPartitions(req *kmsg.ListGroupsRequest) {
	req.UnknownTags.Set(listedPartitionsTag, nil)
}

// SetListedPartitions answers [AskForListedPartitions], and does nothing for other requests. total
// is the number of partitions of __consumer_offsets.
func SetListedPartitions(req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse, total int32, listed []int32) {
	setListed(&req.UnknownTags, &resp.UnknownTags, total, listed)
}

func setListed(question, answer *kmsg.Tags, total int32, listed []int32) {
	if !tagged.Has(question, listedPartitionsTag) {
		return
	}
	value := make([]byte, total)
	for _, partition := range listed {
		if partition < total {
			value[partition] = 1
		}
	}
	answer.Set(listedPartitionsTag, value)
}

// ListedPartitions says for each partition of __consumer_offsets whether the response has its
// groups. isKnown is false if the broker does not tell, as Apache Kafka does not.
func ListedPartitions(resp *kmsg.ListGroupsResponse) (isListed []bool, isKnown bool) {
	return listedIn(&resp.UnknownTags)
}

func listedIn(answer *kmsg.Tags) (isListed []bool, isKnown bool) {
	value, isKnown := tagged.Value(answer, listedPartitionsTag)
	isListed = make([]bool, len(value))
	for partition, b := range value {
		isListed[partition] = b == 1
	}
	return isListed, isKnown
}

// AskForListedTxnPartitions is like [AskForListedPartitions], for a list of transactions.
func AskForListedTxnPartitions(req *kmsg.ListTransactionsRequest) {
	req.UnknownTags.Set(listedPartitionsTag, nil)
}

// SetListedTxnPartitions is like [SetListedPartitions], for __transaction_state.
func SetListedTxnPartitions(req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse, total int32, listed []int32) {
	setListed(&req.UnknownTags, &resp.UnknownTags, total, listed)
}

// ListedTxnPartitions is like [ListedPartitions], for __transaction_state. While that topic does
// not exist, isListed is empty.
func ListedTxnPartitions(resp *kmsg.ListTransactionsResponse) (isListed []bool, isKnown bool) {
	return listedIn(&resp.UnknownTags)
}
