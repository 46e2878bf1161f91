package fetcher

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Each pair of brokers keeps a Fetch request open as a long poll, so the cost of empty responses
// grows with the square of the cluster size. An idle follower therefore allows its leader to hold
// the Fetch beyond MaxWaitMillis, as long as nothing changes in its partitions. This longer limit
// is called the idle wait. It is sent in a tagged field, which Apache Kafka ignores. The idle wait
// delays nothing:
//   - The leader responds at the first change, even if only a high watermark or a log start offset
//     has advanced.
//   - When a partition is added or removed, or the broker epoch changes, the follower sends a
//     second Fetch, which makes the leader answer the first.
//   - No offset lookup queues behind the held Fetch. The follower looks up offsets only in reaction
//     to a response, and it asks for an idle wait only if no response is outstanding.
//   - The follower asks for no idle wait on a connection that must soon reauthenticate.
//   - The follower stays in the ISR, because the leader measures its lag from the next append, and
//     not from its last Fetch.
//   - TCP keepalive detects a lost machine, and the socket timeout detects a leader that hangs.
//
// A stream carries the idle wait in its own field. Its leader answers the waiting fetches when an
// offset lookup or a login arrives.

// idleWaitTag is the tag of the Fetch request field that SetIdleWait sets. The value is a uint16,
// in milliseconds.
const idleWaitTag = 26494

// maxIdleWait limits how long a leader may hold an idle Fetch. It is short enough that the leader
// does not drop the fetch session as unused.
const maxIdleWait = 10 * time.Second

// idleWait returns how long the leader may hold an idle Fetch, or 0 if MaxWaitMillis applies. A
// longer wait is allowed only if replica.fetch.wait.max.ms and replica.fetch.min.bytes have their
// defaults.
func idleWait(c *Config) time.Duration {
	wait := min(maxIdleWait, c.SocketTimeout/3)
	if c.WaitIsDefault && c.MinBytes == 1 && wait > c.Wait {
		return wait
	}
	return 0
}

// SetIdleWait allows the leader to hold a follower's Fetch for up to wait, even beyond
// MaxWaitMillis, while nothing changes in its partitions. wait must be at most a minute.
func SetIdleWait(req *kmsg.FetchRequest, wait time.Duration) {
	req.UnknownTags.Set(idleWaitTag, binary.BigEndian.AppendUint16(nil, uint16(wait.Milliseconds())))
}

// IdleWait returns how long the leader may hold a follower's Fetch while its partitions are idle.
// It returns 0 if the follower did not call SetIdleWait.
func IdleWait(req *kmsg.FetchRequest) (wait time.Duration) {
	value, _ := tagged.Value(&req.UnknownTags, idleWaitTag)
	if len(value) != 2 {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint16(value)) * time.Millisecond
}
