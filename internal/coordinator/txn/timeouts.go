package txn

import (
	"slices"

	"gregor/internal/base/clock"
)

// maxPerStep limits how many transactions a periodic check handles before the event loop may handle
// other events.
const maxPerStep = 500

// changedNow must be called just before t changes to the given state. It restarts the expiration
// timer of the transactional id. If the change begins a transaction, it also starts the transaction
// timeout.
func (t *transaction) changedNow(next *stored, monotonicMs int64) {
	t.updatedMs = monotonicMs
	if next.state == Ongoing && t.state != Ongoing {
		t.startedMs = monotonicMs
	}
}

// loadedAt converts the stored timestamps of a loaded transaction to the monotonic clock, so that
// its timeouts continue after a failover. A timestamp in the future counts as now. Otherwise
// setting the clock back would delay the timeouts.
func (t *transaction) loadedAt(now clock.Time) {
	t.startedMs = now.MonotonicOf(min(t.startMs, now.WallMs))
	t.updatedMs = now.MonotonicOf(min(t.updateMs, now.WallMs))
}

// round is one pass of a periodic check over the transactional ids. The ids are handled in batches,
// so that requests can be served in between.
type round struct {
	// remaining lists the transactional ids that the running check has yet to handle.
	remaining []string
}

// step calls handle(t) for the next maxPerStep transactions of the round, and reports whether the
// round is finished. A round covers the transactions for which due(t) was true when it began. Each
// is tested again just before it is handled, because it may have changed.
func (r *round) step(all map[string]*transaction, due func(*transaction) bool, handle func(*transaction)) (ended bool) {
	if len(r.remaining) == 0 {
		for id, t := range all {
			if due(t) {
				r.remaining = append(r.remaining, id)
			}
		}
		slices.Sort(r.remaining)
	}
	n := min(len(r.remaining), maxPerStep)
	for _, id := range r.remaining[:n] {
		if t := all[id]; t != nil && due(t) {
			handle(t)
		}
	}
	r.remaining = r.remaining[n:]
	if len(r.remaining) > 0 {
		return false
	}
	r.remaining = nil
	return true
}

// abortTimedOut aborts the transactions that have exceeded their timeout, or that block the restore
// of a deleted topic. Each call handles at most maxPerStep transactions.
func (m *Machine) abortTimedOut() {
	m.out.Divisible = true
	timedOut := func(t *transaction) bool { return t.startedMs+int64(t.timeoutMs) < m.now.MonotonicMs }
	due := func(t *transaction) bool { return timedOut(t) || m.holdsUpRestore(t.producerID, t.partitions) }
	abort := func(t *transaction) {
		text := "aborting a transaction that has timed out"
		if !timedOut(t) {
			text = "aborting a transaction, because a topic to which it has written was deleted, and is restored under another name"
		}
		m.logger.Info(text, "transactional_id", t.id, "producer_id", t.producerID, "epoch", t.epoch,
			"timeoutMs", t.timeoutMs, "partitions", len(t.partitions))
		m.countEnd(outcomeTimedOut)
		m.fence(t)
	}
	if m.aborting.step(m.ongoing, due, abort) {
		m.abortAt = m.now.MonotonicMs + m.config().AbortIntervalMs
	}
}

// expiry is the state of the periodic check that deletes unused transactional ids.
type expiry struct {
	at int64
	round
}

// expireUnused deletes the transactional ids that no producer has used for
// transactional.id.expiration.ms. Each call handles at most maxPerStep ids.
func (m *Machine) expireUnused() {
	m.out.Divisible = true
	oldest := m.now.MonotonicMs - m.config().IDExpirationMs
	unused := func(t *transaction) bool { return t.state.mayExpire() && t.updatedMs <= oldest }
	remove := func(t *transaction) {
		m.logger.Debug("transactional id expired", "transactional_id", t.id)
		m.out.Append(tombstone(t.id))
	}
	if m.expire.step(m.txns, unused, remove) {
		m.expire.at = m.now.MonotonicMs + m.config().ExpireIntervalMs
	}
}
