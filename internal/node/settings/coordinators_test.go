package settings

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

func TestCoordinatorsFollowTheBatchSizeOfTheirTopics(t *testing.T) {
	f := newGroupsFixture(t)
	groups := GroupCoordinator(f.live, f.Groups)
	transactions := TransactionCoordinator(f.live, f.Image)
	shares := ShareCoordinator(f.live, f.Image)
	ofBroker := f.live.Load().Int("message.max.bytes")
	for topic, limit := range map[string]func() int{
		ident.OffsetsTopic:      func() int { return groups().OffsetsTopicMaxBatchSize },
		ident.TransactionsTopic: func() int { return transactions().MaxBatchBytes },
		ident.ShareStateTopic:   func() int { return shares().MaxBatchBytes },
	} {
		for _, c := range []struct {
			value *string
			want  int
		}{{new("5000000"), 5_000_000}, {new(" 2000 "), 2000}, {nil, ofBroker}} {
			f.publish(&metadata.ConfigRecord{
				ResourceType: int8(metadata.TopicConfig), ResourceName: topic, Name: "max.message.bytes", Value: c.value,
			})
			if got := limit(); got != c.want {
				t.Errorf("%s: the limit is %d bytes, want %d", topic, got, c.want)
			}
		}
	}
}
