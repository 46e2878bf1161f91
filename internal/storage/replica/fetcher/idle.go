package fetcher

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Each pair of brokers keeps a long poll open, so the cost of empty responses grows with the square
// of the cluster size. A follower without changes therefore grants its leader an idle wait:
// permission to hold the poll beyond its maximum wait while nothing changes in its partitions. The
// permission is a tagged field, which Apache Kafka and older versions of gregor ignore. The idle
// wait delays nothing:
//
//   - The leader responds at the first change, even if only a high watermark or a log start has
//     moved.
//   - When a partition is added or removed, or the broker epoch changes, the follower sends a
//     second fetch, which ends the poll.
//   - Offset lookups would wait behind the poll. But only responses cause them, and no response is
//     outstanding when the poll is sent.
//   - A connection that must soon reauthenticate withdraws the permission.
//   - The follower stays in the ISR, because the leader measures its lag from the next append, and
//     not from its last fetch.
//   - TCP keepalive detects a lost machine, and the socket timeout detects a leader that hangs.

// idleWaitTag is the tagged field of a Fetch request with the idle wait: a uint16 of milliseconds.
const idleWaitTag = 26494

// maxIdleWait limits how long a leader may hold an idle Fetch. It is well below the time after
// which a leader drops an unused session.
const maxIdleWait = 10 * time.Second

// allowIdleWait lets the leader hold an idle Fetch beyond its MaxWaitMillis, if the configuration
// allows that.
func allowIdleWait(req *kmsg.FetchRequest, c *Config) {
	wait := min(maxIdleWait, c.SocketTimeout/3)
	if c.WaitIsDefault && c.MinBytes == 1 && wait > c.Wait {
		SetIdleWait(req, wait)
	}
}

// SetIdleWait allows the leader to hold a follower's Fetch for up to wait, even beyond
// MaxWaitMillis, while nothing changes in its partitions. wait must be at most a minute.
func SetIdleWait(req *kmsg.FetchRequest, wait time.Duration) {
	req.UnknownTags.Set(idleWaitTag, binary.BigEndian.AppendUint16(nil, uint16(wait.Milliseconds())))
}

// IdleWait returns how long the follower allows its Fetch to be held while nothing changes, or 0;
// see SetIdleWait.
func IdleWait(req *kmsg.FetchRequest) (wait time.Duration) {
	value, _ := tagged.Value(&req.UnknownTags, idleWaitTag)
	if len(value) != 2 {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint16(value)) * time.Millisecond
}
