package scan

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
)

// quietQuotaWait is how long a quota may hold one fetch back before the user is told.
const quietQuotaWait = 15 * time.Second

var errQuota = errors.New("a quota holds the records back. If none arrive, raise consumer_byte_rate: " +
	"Apache Kafka never sends a batch that is larger than about ten seconds of the quota")

// quota waits as long as leaders demand (KIP-219). A fetch that is sent sooner gets no answer in
// that time, so its leader would seem to be down.
type quota struct {
	mutedUntil map[int32]time.Time // by leader
	report     func(error)
	isReported bool
}

func (q *quota) isMuted(leader int32) bool {
	until := q.mutedUntil[leader]
	return !until.IsZero() && time.Now().Before(until)
}

// await waits until a leader takes fetches again. since is when the scan first needed the fetch.
func (q *quota) await(ctx context.Context, leader int32, since time.Time) error {
	if !q.isMuted(leader) {
		return nil
	}
	if !q.isReported && q.mutedUntil[leader].Sub(since) > quietQuotaWait {
		q.isReported = true
		q.report(errQuota)
	}
	clock.Sleep(ctx, time.Until(q.mutedUntil[leader]))
	return ctx.Err()
}
