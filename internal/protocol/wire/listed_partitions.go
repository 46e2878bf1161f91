package wire

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// listedPartitionsTag is a private tagged field of ListGroups. It is empty in the request. In the
// response it has one byte for each partition of __consumer_offsets, which is 1 if the response has
// the groups of that partition. Without it a client cannot tell that a partition has no
// coordinator, because each broker just leaves those groups out.
const listedPartitionsTag = 26610

// AskForListedPartitions asks the broker which partitions its list of groups covers.
func AskForListedPartitions(req *kmsg.ListGroupsRequest) {
	req.UnknownTags.Set(listedPartitionsTag, nil)
}

// SetListedPartitions answers [AskForListedPartitions], and does nothing for other requests. total
// is the number of partitions of __consumer_offsets.
func SetListedPartitions(req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse, total int32, listed []int32) {
	if !tagged.Has(&req.UnknownTags, listedPartitionsTag) {
		return
	}
	value := make([]byte, total)
	for _, partition := range listed {
		if partition < total {
			value[partition] = 1
		}
	}
	resp.UnknownTags.Set(listedPartitionsTag, value)
}

// ListedPartitions says for each partition of __consumer_offsets whether the response has its
// groups. isKnown is false if the broker does not tell, as Apache Kafka does not.
func ListedPartitions(resp *kmsg.ListGroupsResponse) (isListed []bool, isKnown bool) {
	value, isKnown := tagged.Value(&resp.UnknownTags, listedPartitionsTag)
	isListed = make([]bool, len(value))
	for partition, b := range value {
		isListed[partition] = b == 1
	}
	return isListed, isKnown
}
