package txn

import (
	"maps"
	"slices"

	"gregor/internal/clock"
)

// maxPerStep limits how many transactions one decision of a round handles.
const maxPerStep = 500

// changedNow restarts the timeouts that a new state of a transaction restarts.
func (t *transaction) changedNow(next *stored, monotonicMs int64) {
	t.updatedMs = monotonicMs
	if next.state == Ongoing && t.state != Ongoing {
		t.startedMs = monotonicMs
	}
}

// loadedAt continues the timeouts that an earlier coordinator has started. Only the wall clock tells how long they have run. A
// timestamp in the future counts as now, so that a clock that was set back keeps no transaction open.
func (t *transaction) loadedAt(now clock.Time) {
	t.startedMs = now.MonotonicOf(min(t.startMs, now.WallMs))
	t.updatedMs = now.MonotonicOf(min(t.updateMs, now.WallMs))
}

// abortTimedOut aborts transactions that have been open for longer than their timeout. It may take several decisions.
func (m *Machine) abortTimedOut() {
	m.out.Divisible = true
	for _, id := range slices.Sorted(maps.Keys(m.ongoing)) {
		t := m.ongoing[id]
		if t.startedMs+int64(t.timeoutMs) >= m.now.MonotonicMs {
			continue
		}
		if len(m.out.Records) >= maxPerStep {
			return // and continue at once
		}
		m.logger.Info("aborting a transaction that has timed out", "transactional_id", id, "producer_id", t.producerID, "epoch", t.epoch,
			"timeoutMs", t.timeoutMs, "partitions", len(t.partitions))
		m.fence(t)
	}
	m.abortAt = m.now.MonotonicMs + m.config().AbortIntervalMs
}

// expiry is a round over all ids that looks for unused ones.
type expiry struct {
	at        int64
	remaining []string // ids that the current round has not looked at yet
}

// expireUnused deletes ids that no producer has used for transactional.id.expiration.ms. It may take several
// decisions.
func (m *Machine) expireUnused() {
	m.out.Divisible = true
	if len(m.expire.remaining) == 0 {
		m.expire.remaining = slices.Sorted(maps.Keys(m.txns))
	}
	oldest := m.now.MonotonicMs - m.config().IDExpirationMs
	for len(m.expire.remaining) > 0 && len(m.out.Records) < maxPerStep {
		id := m.expire.remaining[0]
		m.expire.remaining = m.expire.remaining[1:]
		if t := m.txns[id]; t != nil && t.state.mayExpire() && t.updatedMs <= oldest {
			m.logger.Debug("transactional id expired", "transactional_id", id)
			m.out.Append(tombstone(id))
		}
	}
	if len(m.expire.remaining) == 0 {
		m.expire.at = m.now.MonotonicMs + m.config().ExpireIntervalMs
	}
}
