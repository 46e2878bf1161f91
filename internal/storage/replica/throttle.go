package replica

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Throttled lists the partitions of a topic whose replication is throttled on this broker (KIP-73).
// It is parsed from leader.replication.throttled.replicas or
// follower.replication.throttled.replicas.
type Throttled struct {
	All        bool
	Partitions []int32 // Partitions is sorted.
}

// ParseThrottled parses a list of partition:broker, or "*". It ignores entries for other brokers.
func ParseThrottled(list []string, broker int32) (t Throttled) {
	for _, e := range list {
		e = strings.TrimSpace(e)
		if e == "*" {
			return Throttled{All: true}
		}
		p, b, _ := strings.Cut(e, ":")
		partition, perr := strconv.ParseInt(strings.TrimSpace(p), 10, 32)
		id, berr := strconv.ParseInt(strings.TrimSpace(b), 10, 32)
		if perr == nil && berr == nil && int32(id) == broker {
			t.Partitions = append(t.Partitions, int32(partition))
		}
	}
	slices.Sort(t.Partitions)
	return t
}

func (t *Throttled) has(partition int32) bool {
	if t.All {
		return true
	}
	_, found := slices.BinarySearch(t.Partitions, partition)
	return found
}

// Rates are the limits of replication in bytes per second, each for the whole broker.
type Rates struct {
	// Leader and Follower are leader.replication.throttled.rate and
	// follower.replication.throttled.rate.
	Leader, Follower int64
	MoveDirs         int64 // replica.alter.log.dirs.io.max.bytes.per.second

	// Samples is replication.quota.window.num, and DirSamples is
	// alter.log.dirs.replication.quota.window.num.
	Samples, DirSamples int
	// SampleWidth is replication.quota.window.size.seconds, and DirSampleWidth is the same setting
	// for moves between log directories.
	SampleWidth, DirSampleWidth time.Duration
}

// DefaultRates returns Kafka's default: no limit.
func DefaultRates() Rates {
	return Rates{Leader: unlimited, Follower: unlimited, MoveDirs: unlimited,
		Samples: 11, DirSamples: 11, SampleWidth: time.Second, DirSampleWidth: time.Second}
}

// throttles holds a broker's rate limits for replication, and for moves between log directories.
type throttles struct {
	leader, follower, moves throttle
}

// throttle is a quota that several goroutines use.
type throttle struct {
	mu sync.Mutex
	q  quota
}

func (m *Manager) startThrottles() {
	r := m.rates()
	m.throttles.leader.q = newQuota(r.Samples, r.SampleWidth)
	m.throttles.follower.q = newQuota(r.Samples, r.SampleWidth)
	m.throttles.moves.q = newQuota(r.DirSamples, r.DirSampleWidth)
	m.setRates()
}

func (m *Manager) rates() Rates {
	if m.o.Rates == nil {
		return DefaultRates()
	}
	return m.o.Rates()
}

// setRates applies changed limits.
func (m *Manager) setRates() {
	r := m.rates()
	m.throttles.leader.setLimit(r.Leader)
	m.throttles.follower.setLimit(r.Follower)
	m.throttles.moves.setLimit(r.MoveDirs)
}

func (t *throttle) setLimit(limit int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.q.setLimit(limit)
}

func (t *throttle) record(bytes int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.q.set {
		t.q.record(bytes, now)
	}
}

func (t *throttle) wait(now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.q.wait(now)
}

func (t *throttle) isBelow(bytesPerSecond float64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.q.set && t.q.limit < bytesPerSecond
}

func (t *throttle) exceeded(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.q.set && t.q.exceeded(now)
}

// throttlesRead reports whether the leader must hold back a follower's fetch. It must if the
// partition is throttled, the rate limit is reached, and the follower is out of sync. An in-sync
// follower never waits, so that a low limit does not shrink the ISR. Its bytes still count toward
// the limit.
func (ld *leader) throttlesRead(follower int32) bool {
	p := ld.p
	if c := p.config.Load(); c == nil || !c.LeaderThrottled.has(p.index) {
		return false
	}
	if t := &p.manager.throttles.leader; !t.exceeded(p.manager.now()) {
		return false
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return !slices.Contains(ld.isr, follower)
}

// Throttles reports whether this replica is the leader, and would hold back a follower's fetch now.
func (p *Partition) Throttles(follower int32) bool {
	ld := p.role.Load().leader
	return ld != nil && ld.throttlesRead(follower)
}

// countSent charges the bytes read for a follower to the leader's replication quota, if the
// partition is throttled. It charges at the read, so that the limit also holds within one response.
func (p *Partition) countSent(bytes int) {
	if c := p.config.Load(); bytes != 0 && c != nil && c.LeaderThrottled.has(p.index) {
		p.manager.throttles.leader.record(bytes, p.manager.now())
	}
}

// RefundRead takes back the charge for bytes that were read for a follower, but are not sent.
func (p *Partition) RefundRead(bytes int) { p.countSent(-bytes) }

// maxThrottlePause caps the pause of a throttled follower or move, so that a raised limit soon
// takes effect.
const maxThrottlePause = time.Second

// throttled returns how long the replication throttle delays the follower's next fetch. Only a
// lagging follower is delayed.
func (f *follower) throttled(lagging bool) time.Duration {
	c := f.p.config.Load()
	if !lagging || c == nil || !c.FollowerThrottled.has(f.p.index) {
		return 0
	}
	return min(f.p.manager.throttles.follower.wait(f.p.manager.now()), maxThrottlePause)
}

// windowsPerSecond is how many full windows of a stream a throttle must allow in a second for the
// stream to send ahead. A follower can pause only after a window is on its way.
const windowsPerSecond = 2

// isTightlyThrottled reports whether a lagging follower has so low a rate that it must ask for each
// response, as in Kafka.
func (f *follower) isTightlyThrottled() bool {
	c := f.p.config.Load()
	if c == nil || !c.FollowerThrottled.has(f.p.index) || f.p.inISR.Load() {
		return false
	}
	m := f.p.manager
	return m.throttles.follower.isBelow(windowsPerSecond * float64(m.fetching().MaxBytes))
}

// countFetched counts bytes that a throttled replica has fetched.
func (f *follower) countFetched(bytes int) {
	if c := f.p.config.Load(); bytes > 0 && c != nil && c.FollowerThrottled.has(f.p.index) {
		f.p.manager.throttles.follower.record(bytes, f.p.manager.now())
	}
}
