package logreport

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// unreachedTag is the tagged field of BrokerHeartbeat with the ids of the leaders to which a
// follower cannot connect. Controllers of Apache Kafka ignore it.
const unreachedTag = 26510

// SetUnreachedLeaders adds the ids of the leaders that this broker cannot reach to the tags of a
// heartbeat.
func SetUnreachedLeaders(tags *kmsg.Tags, brokers []int32) {
	var value []byte
	for _, id := range brokers {
		value = binary.BigEndian.AppendUint32(value, uint32(id))
	}
	if len(value) > 0 {
		tags.Set(unreachedTag, value)
	}
}

// UnreachedLeaders returns the brokers that were passed to [SetUnreachedLeaders].
func UnreachedLeaders(tags *kmsg.Tags) (brokers []int32) {
	value, _ := tagged.Value(tags, unreachedTag)
	for ; len(value) >= 4; value = value[4:] {
		brokers = append(brokers, int32(binary.BigEndian.Uint32(value)))
	}
	return brokers
}
