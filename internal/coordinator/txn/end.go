package txn

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator"
)

// epochBump is the transaction version from which every commit and abort raises the producer epoch
// (KIP-890).
const epochBump = 2

// outcome says how a transaction has ended.
type outcome int

const (
	outcomeCommitted outcome = iota
	outcomeAborted           // the producer asked for the abort
	outcomeTimedOut
	outcomeFenced // another producer has taken its transactional id
)

var outcomeNames = [...]string{"committed", "aborted", "timed_out", "fenced"}

// endTxn commits or aborts a transaction. Once the PrepareCommit or PrepareAbort record is
// committed, the client is answered and the markers are sent.
func (m *Machine) endTxn(to coordinator.Token, e *endTxn) {
	t := m.txns[e.id]
	verdict := t.checkEnd(e)
	switch {
	case verdict.err != nil:
		m.out.ReplyNow(to, endReply{err: verdict.err, producer: Producer{noProducerID, noProducerEpoch}})
	case verdict.repeated:
		// This is a retry, and the transaction has already ended. The record that completed it may
		// still be uncommitted, so hold the reply until it is committed.
		m.out.Reply(to, endReply{producer: Producer{t.producerID, t.epoch}})
	case e.version >= epochBump && exhausted(t.epoch) && e.newID < 0:
		m.out.ReplyNow(to, needsID{})
	default:
		m.out.Reply(to, endReply{producer: m.end(t, e.commit, e.version, e.newID)})
	}
}

// verdict is the result of checking an EndTxn request. The request is either refused (err), or
// recognized as a retry (repeated). The zero value means that the transaction is to be ended.
type verdict struct {
	err      *kerr.Error
	repeated bool
}

func (t *transaction) checkEnd(e *endTxn) verdict {
	switch {
	case t == nil:
		return verdict{err: kerr.InvalidProducerIDMapping}
	case e.version >= epochBump:
		return t.checkEndV2(e.producer, e.commit)
	}
	return t.checkEndV1(e.producer, e.commit)
}

// checkEndV1 checks an EndTxn of transaction version 1. The epoch does not change between
// transactions, so a retry cannot be distinguished from a request to end a transaction that has not
// started.
func (t *transaction) checkEndV1(p Producer, commit bool) verdict {
	switch {
	case p.ID != t.producerID:
		return verdict{err: kerr.InvalidProducerIDMapping}
	case p.Epoch != t.epoch:
		return verdict{err: kerr.ProducerFenced}
	case t.state == Ongoing:
		return verdict{}
	case t.state == completeOf(commit):
		return verdict{repeated: true}
	case t.state == prepareOf(commit):
		return verdict{err: kerr.ConcurrentTransactions}
	}
	return verdict{err: kerr.InvalidTxnState}
}

// checkEndV2 checks an EndTxn of transaction version 2. Ending a transaction raises the epoch, so a
// retry is recognized by its previous epoch.
func (t *transaction) checkEndV2(p Producer, commit bool) verdict {
	bumped := p.Epoch == t.epoch-1
	rotated := t.previousID == p.ID && p.Epoch == math.MaxInt16-1 && t.epoch == 0
	var known bool
	switch t.state {
	case PrepareCommit, PrepareAbort:
		known = bumped
	case CompleteCommit, CompleteAbort:
		known = bumped || rotated || p.Epoch == t.epoch
	default:
		known = p.Epoch == t.epoch
	}
	repeated := bumped || rotated
	switch {
	case p.ID != t.producerID && !rotated:
		return verdict{err: kerr.InvalidProducerIDMapping}
	case !known:
		return verdict{err: kerr.ProducerFenced}
	case t.state == Ongoing:
		return verdict{}
	case t.state == prepareOf(commit):
		return verdict{err: kerr.ConcurrentTransactions}
	case t.state == completeOf(commit) && repeated:
		return verdict{repeated: true}
	case commit, repeated, t.state.preparing():
		return verdict{err: kerr.InvalidTxnState}
	}
	return verdict{} // abort of a transaction without partitions
}

func prepareOf(commit bool) State {
	if commit {
		return PrepareCommit
	}
	return PrepareAbort
}

func completeOf(commit bool) State {
	if commit {
		return CompleteCommit
	}
	return CompleteAbort
}

// end writes the PrepareCommit or PrepareAbort record, and returns the producer id and epoch for
// the next transaction. newID is the producer id to switch to if the epochs are used up, or -1 if
// none was allocated.
func (m *Machine) end(t *transaction, commit bool, version int16, newID int64) Producer {
	s := t.become(prepareOf(commit), m.now.WallMs)
	s.version = version
	if t.state != Ongoing {
		s.startMs = m.now.WallMs
	}
	next := Producer{t.producerID, t.epoch}
	if version >= epochBump {
		if s.epoch < math.MaxInt16 {
			s.epoch++
			t.lastEpoch = t.epoch
		}
		if commit {
			s.history = t.history.withCommitOf(t.epoch)
		}
		next.Epoch = s.epoch
		if exhausted(t.epoch) && newID >= 0 {
			s.nextID = newID
			next = Producer{newID, 0}
		}
	}
	if commit {
		m.countEnd(outcomeCommitted)
	} else {
		m.countEnd(outcomeAborted)
	}
	m.prepare(t, &s)
	return next
}

// fence aborts a transaction and fences its producer. It is used, for example, when the transaction
// times out or another producer takes over the transactional id.
func (m *Machine) fence(t *transaction) {
	version := m.config().TransactionVersion
	s := t.become(PrepareAbort, m.now.WallMs)
	s.version = 0
	t.lastEpoch = noProducerEpoch
	if version >= epochBump {
		s.version, t.lastEpoch = version, t.epoch
	}
	// Raise the producer epoch in the same record as the abort. Otherwise the producer could go on
	// writing, and commit only the second half of its transaction. The coordinator refuses the old
	// epoch from now on. Each partition refuses it once the abort marker arrives.
	//
	// Clients are never given the epoch math.MaxInt16, so a client's epoch can always be raised.
	if s.epoch < math.MaxInt16 {
		s.epoch++
	}
	m.prepare(t, &s)
}

// prepare writes a PrepareCommit or PrepareAbort record, and queues the markers. A transaction
// without partitions is completed at once.
func (m *Machine) prepare(t *transaction, s *stored) {
	m.store(t.id, s)
	if len(s.partitions) > 0 {
		t.sent = s.markers(t.id)
		// Send delays the markers until the record above is committed. Otherwise a partition could
		// get a commit marker, and a failover could then lose the record. The next coordinator
		// would find the transaction open, and abort it in the other partitions at its timeout.
		//
		// Losing the markers in a failover is harmless, because the next coordinator sends them
		// again.
		m.out.Send(t.sent)
		return
	}
	done := (&transaction{id: t.id, stored: *s}).completed(m.now.WallMs)
	m.store(t.id, &done)
}

// markers returns the markers to write for a transaction in state PrepareCommit or PrepareAbort.
func (s *stored) markers(id string) *Markers {
	return &Markers{
		TransactionalID: id, Producer: Producer{s.producerID, s.epoch}, Commit: s.state == PrepareCommit,
		TransactionVersion: s.version, Partitions: s.partitions,
	}
}

// complete ends a transaction whose markers are written.
func (m *Machine) complete(to coordinator.Token, e *markersWritten) {
	// The event "markers written" can arrive twice, because its sender retries. A late duplicate
	// must not complete the producer's next transaction, whose markers may not be written yet. In
	// transaction version 1 the markers of both transactions can be equal, so compare the pointers
	// and not the contents.
	if t := m.txns[e.markers.TransactionalID]; t != nil && t.state.preparing() && t.sent == e.markers {
		s := t.completed(m.now.WallMs)
		s.history = s.history.withMarkersOf(&t.stored, e.positions)
		t.sent = nil
		m.store(t.id, &s)
		m.release(t, Producer{s.producerID, s.epoch})
	}
	m.out.Reply(to, nil)
}

func (t *transaction) completed(now int64) stored {
	s := t.become(completeOf(t.state == PrepareCommit), now)
	s.partitions, s.nextID = nil, noProducerID
	if t.nextID >= 0 && t.version >= epochBump {
		s.producerID, s.epoch = t.nextID, 0
		s.history = history{}
	}
	return s
}
