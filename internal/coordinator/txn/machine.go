package txn

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Machine is the transaction coordinator of one partition of __transaction_state. It implements
// [coordinator.Machine].
//
// After a failover, the machine learns from the log which transactions are open or being ended. A
// producer's previous epoch (lastEpoch) is kept only in memory, and is lost.
//
// The machine does not track the delivery of markers. It sends all markers of a transaction when
// the decision to end it is committed, and again after an election.
type Machine struct {
	config func() Config
	logger *slog.Logger
	// countEnd counts the end of a transaction for the metrics. No decision depends on it.
	countEnd func(outcome)
	// holdsUpRestore reports whether a producer's transaction has written to a deleted topic that
	// is now being restored under another name. That topic gets no leader until the transaction
	// ends.
	holdsUpRestore func(producerID int64, partitions []ident.TopicPartition) bool
	// presentStint detects that a partition has disappeared from the metadata and come back, and so
	// may have missed transaction markers. It returns a checksum of the topic id, and the leader
	// epoch since which the partition has been present.
	presentStint func(ident.TopicPartition) Stint

	txns      map[string]*transaction
	spellings coordinator.Spellings
	ongoing   map[string]*transaction // transactions in state Ongoing
	abortAt   int64                   // time of the next check for timed-out transactions; 0 while loading
	aborting  round
	expire    expiry
	waiters   waiters

	now clock.Time                  // time at which the current or last event was handled
	out *coordinator.Effects[Reply] // set only while an event or timer is handled
}

// NewMachine returns the state machine of an empty partition. config returns the current
// configuration. logger may be nil.
func NewMachine(config func() Config, logger *slog.Logger) *Machine {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &Machine{
		config: config, logger: logger, countEnd: func(outcome) {}, holdsUpRestore: noTrash{}.HoldsUpRestore, presentStint: unknownStint,
		txns: map[string]*transaction{}, ongoing: map[string]*transaction{}, spellings: coordinator.Spellings{},
	}
}

// Apply applies a record of the log. It skips an unreadable record, because failing the load would
// make all transactional ids of the partition unavailable.
func (m *Machine) Apply(_ int64, r coordinator.Record) {
	id, s, err := decode(r.Key, r.Value)
	if err != nil {
		level := slog.LevelError
		if errors.Is(err, errUnknownKey) {
			level = slog.LevelWarn
		}
		m.logger.Log(context.Background(), level, "skipping an unreadable record of "+ident.TransactionsTopic, "error", err)
		return
	}
	if s == nil {
		delete(m.txns, id)
		delete(m.ongoing, id)
		return
	}
	t := m.txns[id]
	if t == nil {
		t = &transaction{id: id, lastEpoch: noProducerEpoch}
		m.txns[id] = t
	}
	if m.abortAt != 0 { // loading is over, so this coordinator has just written the record
		t.changedNow(s, m.now.MonotonicMs)
	}
	t.stored = *s
	t.readHeaders(r.Headers)
	if s.state == Ongoing {
		m.ongoing[id] = t
	} else {
		delete(m.ongoing, id)
	}
}

// Mark does nothing, because no transaction markers are written to __transaction_state.
func (m *Machine) Mark(int64, coordinator.Marker) {}

// Committed does nothing. The code that runs this machine already holds back each reply until its
// records are committed.
func (m *Machine) Committed(int64) {}

// Elected sends the markers of transactions whose end was decided but not completed.
func (m *Machine) Elected(now clock.Time, out *coordinator.Effects[Reply]) {
	c := m.config()
	m.abortAt, m.expire.at = now.MonotonicMs+c.AbortIntervalMs, now.MonotonicMs+c.ExpireIntervalMs
	for _, id := range slices.Sorted(maps.Keys(m.txns)) {
		t := m.txns[id]
		t.loadedAt(now)
		m.spellings.Note(id)
		if t.state.preparing() {
			// The log does not record which markers the previous coordinator has delivered, so send
			// all of them. A duplicate marker cannot end a later transaction by mistake, because
			// the producer cannot start one until this transaction is complete.
			t.sent = t.markers(id)
			out.Send(t.sent)
		}
	}
}

// Deadline returns when Tick must be called next: for a request that waits for markers, or for the
// periodic checks for timed-out transactions and unused ids.
func (m *Machine) Deadline() (int64, bool) {
	at := min(m.abortAt, m.expire.at)
	switch {
	case len(m.waiters.ready) > 0:
		at = m.now.MonotonicMs
	case len(m.waiters.queue) > 0:
		at = min(at, m.waiters.queue[0].dueMs)
	}
	return at, m.abortAt != 0
}

// Tick does one piece of work that is due. It handles a request that has waited for markers, aborts
// timed-out transactions, or deletes unused transactional ids.
func (m *Machine) Tick(now clock.Time, out *coordinator.Effects[Reply]) {
	m.now, m.out = now, out
	if w := m.waiters.takeDue(now.MonotonicMs); w != nil {
		m.decide(w.to, w.event)
	} else if m.abortAt <= now.MonotonicMs {
		m.abortTimedOut()
	} else {
		m.expireUnused()
	}
	m.out = nil
}

// Decide handles a request.
func (m *Machine) Decide(t coordinator.Token, e Event, now clock.Time, out *coordinator.Effects[Reply]) {
	m.now, m.out = now, out
	switch e := e.(type) {
	case *initProducer:
		e.id = m.storedID(e.id)
	case *addPartitions:
		e.id = m.storedID(e.id)
	case *endTxn:
		e.id = m.storedID(e.id)
	}
	if !m.postpone(t, e) {
		m.decide(t, e)
	}
	m.out = nil
}

// storedID returns the id under which the machine keeps the transactional id of a request.
func (m *Machine) storedID(id string) string { return m.spellings.Resolve(id, m.hasID) }

func (m *Machine) hasID(id string) bool { return m.txns[id] != nil }

func (m *Machine) decide(t coordinator.Token, e Event) {
	switch e := e.(type) {
	case *initProducer:
		m.initProducer(t, e)
	case *addPartitions:
		m.addPartitions(t, e)
	case *endTxn:
		m.endTxn(t, e)
	case *markersWritten:
		m.complete(t, e)
	case *describe:
		m.describe(t, e)
	case *list:
		m.list(t, e)
	case *askRulings:
		m.rule(t, e)
	case *countOpen:
		m.countOpen(t)
	default:
		panic("txn: unexpected event")
	}
}

// store appends a record that sets the state of the transactional id to s.
func (m *Machine) store(id string, s *stored) {
	m.out.Append(m.withHeaders(recordOf(id, s, m.config().TransactionVersion), s))
}
