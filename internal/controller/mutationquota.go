package controller

import (
	"strings"
	"time"

	"gregor/internal/network/quota"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// mutationQuota enforces controller_mutation_rate (KIP-599) for one request. That quota limits how
// fast a client may create or delete partitions. The zero value has no limit.
type mutationQuota struct {
	buckets *quota.Buckets // nil if no client has a mutation quota
	limits  quota.Limits
	window  quota.Window
	client  quota.Client
	// strict is true if changes above the quota are refused. It is false for old request versions,
	// whose clients do not know THROTTLING_QUOTA_EXCEEDED.
	strict bool
	now    time.Time
	// wait is the throttle time for the response.
	wait time.Duration
}

// mutationQuota returns the controller mutation quota that applies to a request. strictSince is the
// first version of the request that supports the error THROTTLING_QUOTA_EXCEEDED.
func (m *machine) mutationQuota(e env, from Caller, version, strictSince int16) *mutationQuota {
	if len(m.hard.mutationLimits) == 0 {
		return &mutationQuota{}
	}
	_, user, _ := strings.Cut(from.Principal, ":")
	return &mutationQuota{
		buckets: &m.soft.mutations, limits: m.hard.mutationLimits,
		window: quota.Window{
			Samples: e.config.Int("controller.quota.window.num"),
			Width:   time.Duration(e.config.Int("controller.quota.window.size.seconds")) * time.Second,
		},
		client: quota.Client{User: user, ID: from.ClientID}, strict: version >= strictSince, now: time.UnixMilli(e.nowMs),
	}
}

// take charges the quota for the partitions of one topic. If it returns an error, the change of
// that topic must be refused.
func (q *mutationQuota) take(partitions int) *apiError {
	if q.buckets == nil {
		return nil
	}
	wait, ok := q.buckets.Take(q.limits, q.window, q.client, partitions, q.strict, q.now)
	q.wait = max(q.wait, wait)
	if !ok {
		return standardError(kerr.ThrottlingQuotaExceeded)
	}
	return nil
}

// withThrottle sets the throttle time in the reply of d.
func (q *mutationQuota) withThrottle(d decision) decision {
	if resp, ok := d.reply.(kmsg.SetThrottleResponse); ok && q.wait > 0 {
		resp.SetThrottle(int32(q.wait.Milliseconds()))
	}
	return d
}
