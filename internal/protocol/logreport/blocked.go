package logreport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// blockedTag is the tagged field of BrokerHeartbeat by which a broker says that one of its
// listeners refuses new connections. Controllers of Apache Kafka ignore it.
const blockedTag = 26512

// SetListenerBlocked marks a heartbeat as that of a broker with a blocked listener.
func SetListenerBlocked(tags *kmsg.Tags) { tags.Set(blockedTag, []byte{1}) }

// ListenerBlocked reports whether [SetListenerBlocked] has marked a heartbeat.
func ListenerBlocked(tags *kmsg.Tags) bool {
	_, found := tagged.Value(tags, blockedTag)
	return found
}
