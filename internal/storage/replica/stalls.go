package replica

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// stalls detects reassignments that make no progress. A new replica makes progress when its lag is
// lower than ever before. A growing log proves nothing, because with a throttle below the produce
// rate the log grows without ever catching up.
//
// The new replicas on one broker share its throttle, so a single replica may stand still for long.
// They count as stalled only when none of them makes progress.
type stalls struct {
	mu      sync.Mutex
	targets map[int32]*target // targets is keyed by broker id.
	sampled time.Time         // sampled is the time of the last sample. Only Tick accesses it.
}

// sampleInterval is how often the lag of reassigned replicas is measured. It is much shorter than
// the time after which a reassignment is reported as stalled ([health.MoveStalled]).
const sampleInterval = 10 * time.Second

// target tracks a broker that is copying reassigned partitions from this leader. It holds the lag
// of each new replica, and the last time that any of them made progress.
type target struct {
	copies     map[ident.TopicIDPartition]copyLag
	progressed time.Time
}

// copyLag is how many offsets a replica is behind its leader.
type copyLag struct {
	partition  *Partition
	now, least int64
}

// sampleCopies measures the lag of each replica that a reassignment waits for.
func (m *Manager) sampleCopies(now time.Time) {
	image := m.current.Load()
	if image == nil || now.Sub(m.stalls.sampled).Abs() < sampleInterval {
		return
	}
	m.stalls.sampled = now
	lags := map[int32][]copyLag{}
	m.All(func(p *Partition) {
		ld := p.role.Load().leader
		if ld == nil {
			return
		}
		for id, lag := range ld.awaited(image) {
			lags[id] = append(lags[id], copyLag{partition: p, now: lag, least: lag})
		}
	})
	m.stalls.update(lags, now)
}

// awaited returns the lag of each replica that a reassignment of the partition waits for.
func (ld *leader) awaited(image *metadata.Image) map[int32]int64 {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if len(ld.isr) == len(ld.replicas) {
		return nil
	}
	p := image.Partition(ld.p.topic, ld.p.index)
	l := ld.p.Log()
	if p == nil || l == nil || !p.IsReassigning() {
		return nil
	}
	lags := map[int32]int64{}
	for id, r := range ld.remote {
		if !slices.Contains(ld.isr, id) && !slices.Contains(p.Removing, id) {
			lags[id] = l.EndOffset() - max(r.endOffset, l.LocalStartOffset())
		}
	}
	return lags
}

func (s *stalls) update(lags map[int32][]copyLag, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	targets := make(map[int32]*target, len(lags))
	for id, copies := range lags {
		before := s.targets[id]
		if before == nil {
			before = &target{progressed: now}
		}
		t := &target{copies: make(map[ident.TopicIDPartition]copyLag, len(copies)), progressed: before.progressed}
		remaining := 0
		for _, c := range copies {
			if old, known := before.copies[c.partition.key()]; known {
				remaining++
				c.least = min(c.now, old.least)
				if c.now < old.least {
					t.progressed = now
				}
			}
			t.copies[c.partition.key()] = c
		}
		if remaining < len(before.copies) { // A replica has finished catching up.
			t.progressed = now
		}
		targets[id] = t
	}
	s.targets = targets
}

// ReportMoves reports each replica that is still catching up for a reassignment, with the time of
// its last progress. The operator sees it as a stalled move only if that time is long ago.
func (m *Manager) ReportMoves(report health.Report) {
	s := &m.stalls
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, t := range s.targets {
		for _, c := range t.copies {
			report(health.Problem{
				Kind:    health.MoveStalled,
				Subject: fmt.Sprintf("%s-%d to broker %d", c.partition.topic, c.partition.index, id),
				Detail:  fmt.Sprintf("it is %d offsets behind", c.now),
				Since:   t.progressed,
			})
		}
	}
}
