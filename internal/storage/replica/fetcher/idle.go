package fetcher

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// Each pair of brokers has a long poll, so empty responses cost a cluster the square of its size. A follower that has nothing to tell
// therefore allows its leader an idle wait: to keep the poll beyond its maximum wait for as long as nothing changes in its partitions.
// The permission is a tagged field, which Apache Kafka and older versions skip. Nothing is delayed by it:
//
//   - The leader answers at the first change, also if that is only a high watermark or a log start.
//   - A follower with news sends a second fetch, which ends the first: for a partition that comes or goes, and for a new broker epoch.
//   - Other requests would wait behind the poll. But questions (ask.go) arise only from responses, and none is outstanding when
//     the poll is sent. A connection that must soon log in again withdraws the permission.
//   - The follower stays in the ISR, because its lag counts from the next append, not from its last fetch (leader.lagFrom).
//   - TCP's probes notice a lost machine (peer.NoticeLoss), and the socket timeout a leader that hangs.

// idleWaitTag is the tagged field of a Fetch request with the idle wait: a uint16 of milliseconds.
const idleWaitTag = 26494

// maxIdleWait is well below the time after which a leader drops an unused session.
const maxIdleWait = 10 * time.Second

// allowIdleWait adds the idle wait to a request, if the configuration allows one.
func allowIdleWait(req *kmsg.FetchRequest, c *Config) {
	wait := min(maxIdleWait, c.SocketTimeout/3)
	if c.WaitIsDefault && c.MinBytes == 1 && wait > c.Wait {
		SetIdleWait(req, wait)
	}
}

// SetIdleWait allows the leader to keep a follower's request for this time, at most a minute, while nothing changes.
func SetIdleWait(req *kmsg.FetchRequest, wait time.Duration) {
	req.UnknownTags.Set(idleWaitTag, binary.BigEndian.AppendUint16(nil, uint16(wait.Milliseconds())))
}

// IdleWait returns what SetIdleWait has set, or 0.
func IdleWait(req *kmsg.FetchRequest) (wait time.Duration) {
	value, _ := tagged.Value(&req.UnknownTags, idleWaitTag)
	if len(value) != 2 {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint16(value)) * time.Millisecond
}
