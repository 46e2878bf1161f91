package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Doubt is an open transaction whose commit or abort marker may be missing from this log, for
// example after an unclean election (docs/decisions/0044).
//
// Without the marker, the old records would become part of the producer's next transaction. So
// until it knows the outcome, the leader refuses the producer's transactional records and commit
// markers.
//
// A Doubt exists only in memory, because the next leader finds the same open transaction in its own
// log.
type Doubt struct {
	Partition *Partition
	Producer  producer.State
	// WrittenAs is the topic's name as the transaction coordinator knows it. It differs from the
	// current name if the topic was restored from the trash under a new name.
	WrittenAs string
	// FirstEpoch is the leader epoch of the transaction's first record. If the log no longer knows
	// that record's epoch, FirstEpoch is a later epoch.
	FirstEpoch int32
	// MayBeSkipped is set if the coordinator may have ended the transaction without sending a
	// marker to this partition. Otherwise the marker can be missing only because the end of the log
	// was lost.
	MayBeSkipped bool
	// FromTrash is set if the topic is known to have been deleted, and later restored from the
	// trash, while the transaction was open.
	FromTrash bool

	leader    *leader
	raised    time.Time
	settled   atomic.Bool
	warned    atomic.Bool
	mayCommit atomic.Bool
}

// errInDoubt is the retriable error that a producer gets while the leader checks whether the log
// has missed the marker of that producer's open transaction; see Doubt.
var errInDoubt = errors.Join(ErrNotVerified, kerr.ConcurrentTransactions)

// Settle lets the producer write again, after the leader has blocked it because a transaction
// marker might be missing. Call it when the transaction is known to be still running, or has
// received its marker.
func (d *Doubt) Settle() { d.settled.Store(true) }

// AllowCommit makes the leader accept a commit marker for the open transaction that d describes,
// whose original marker may have been lost. The leader still refuses new records from the producer,
// so the marker cannot commit records of a later transaction.
func (d *Doubt) AllowCommit() { d.mayCommit.Store(true) }

// Age returns how long this leader has been waiting to learn the outcome of the transaction.
func (d *Doubt) Age() time.Duration { return d.Partition.manager.now().Sub(d.raised) }

// Review checks whether the log now has a marker for the transaction that d describes. If so, it
// lets the producer write again. It returns true if the transaction's outcome is still unknown and
// this broker still leads the partition. If the disk hangs, it returns false.
func (d *Doubt) Review() (isOpen bool) {
	open, err := OnDisk(d.Partition, func() ([]producer.State, error) {
		return d.leader.log.Load().OpenTransactionsBelow(d.Producer.CurrentTxnStartOffset + 1), nil
	})
	if err != nil {
		return false
	}
	if !slices.ContainsFunc(open, func(p producer.State) bool { return p.ProducerID == d.Producer.ProducerID }) {
		d.Settle()
	}
	return !d.isOver()
}

// WarnOfAbort logs, once, that the transaction is about to be aborted. Call it before writing the
// abort marker. In the opposite order, a crash could leave the transaction aborted without any
// warning.
func (d *Doubt) WarnOfAbort() {
	if d.warned.Swap(true) {
		return
	}
	p := d.Partition
	p.manager.logger.Warn(
		"aborting a transaction whose marker is missing, because no commit is known; if it was committed, only read_uncommitted shows its records",
		"topic", p.topic, "partition", p.index, "producer_id", d.Producer.ProducerID, "producer_epoch", d.Producer.ProducerEpoch,
		"first_offset", d.Producer.CurrentTxnStartOffset, "below_offset", d.leader.start)
}

func (d *Doubt) isOver() bool {
	d.leader.mu.Lock()
	defer d.leader.mu.Unlock()
	return d.settled.Load() || d.leader.resigned
}

// CheckMarker refuses a commit marker that could commit the wrong records. If the log has missed
// the marker of an aborted transaction, that transaction still looks open. The commit marker of the
// producer's next transaction would then commit the aborted records too.
func (p *Partition) CheckMarker(m log.Marker) error {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return err
	}
	d := ld.doubtAbout(m.ProducerID)
	if d == nil || !m.Commit || d.mayCommit.Load() || m.TransactionVersion >= 2 && m.ProducerEpoch-1 == d.Producer.ProducerEpoch {
		return nil
	}
	// This error makes the transaction coordinator retry the marker, even if it runs Apache Kafka.
	return p.errorf(ErrNotEnoughReplicas)
}

// leadFor returns the partition's leader state for a write by the given producer, or an error if
// this broker is not the leader. It returns errInDoubt while the producer has an open transaction
// whose commit or abort marker may have been lost.
func (p *Partition) leadFor(producerID int64) (*leader, error) {
	ld, err := p.leaderIn(NoEpoch)
	if err != nil {
		return nil, err
	}
	if ld.doubtAbout(producerID) != nil {
		return nil, errInDoubt
	}
	return ld, ld.checkNotMirrored()
}

func (ld *leader) doubtAbout(producerID int64) *Doubt {
	if d := ld.doubts[producerID]; d != nil && !d.settled.Load() {
		return d
	}
	return nil
}

// raiseDoubts records a new leader's open transactions that may have missed their markers, and
// queues them to be checked with their coordinators. It must be called before the leader serves
// requests, because ld.doubts is read without a lock.
func (ld *leader) raiseDoubts(doubts []*Doubt) {
	if len(doubts) == 0 {
		return
	}
	ld.doubts = map[int64]*Doubt{}
	for _, d := range doubts {
		d.leader = ld
		d.raised = ld.p.manager.now()
		ld.doubts[d.Producer.ProducerID] = d
	}
	m := ld.p.manager
	m.logger.Debug("open transactions may have missed their markers; their producers wait until the coordinators have answered",
		"topic", ld.p.topic, "partition", ld.p.index, "transactions", len(doubts))
	m.doubts.add(doubts)
	m.wake()
}

func (p *Partition) reportDoubts(report health.Report) {
	r := p.role.Load()
	if r.leader == nil || r.waits() != nil {
		return
	}
	var first *Doubt
	for _, d := range r.leader.doubts {
		if !d.settled.Load() && (first == nil || d.Producer.CurrentTxnStartOffset < first.Producer.CurrentTxnStartOffset) {
			first = d
		}
	}
	if first == nil {
		return
	}
	detail := fmt.Sprintf("the transaction of producer %d at offset %d may have missed its marker, and waits for its coordinator; "+
		"check that all partitions of __transaction_state have leaders, and that no recovery has left them out",
		first.Producer.ProducerID, first.Producer.CurrentTxnStartOffset)
	report(health.Problem{Kind: health.TransactionUnfinished, Subject: p.subject(), Detail: detail, Since: first.raised})
}

// doubtQueue holds the transactions that may have missed their markers, from all partitions that
// this broker leads, until settleDoubts checks them with their coordinators.
type doubtQueue struct {
	mu      sync.Mutex // No other lock is taken while mu is held.
	waiting []*Doubt
	asking  atomic.Bool
}

func (q *doubtQueue) add(doubts []*Doubt) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, doubts...)
}

func (q *doubtQueue) take() []*Doubt {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.waiting
	q.waiting = nil
	return taken
}

// settleDoubts asks the transaction coordinators for the outcomes of the transactions that may have
// missed their markers.
//
// It does nothing while the previous inquiry is still running. Otherwise one inquiry could unblock
// a producer, and a late marker from the other could then end that producer's next transaction.
func (m *Manager) settleDoubts() {
	q := &m.doubts
	if m.o.SettleDoubts == nil || q.asking.Load() {
		return
	}
	doubts := slices.DeleteFunc(q.take(), (*Doubt).isOver)
	if len(doubts) == 0 {
		return
	}
	q.asking.Store(true)
	m.o.SettleDoubts(doubts, func() {
		q.add(doubts)
		q.asking.Store(false)
	})
}
