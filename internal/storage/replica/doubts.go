package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
)

// Doubt is an open transaction that may have missed its marker (decision 44). Until it is settled, the leader refuses what could join
// its records to the producer's next transaction. Nothing of this is stored, because the next leader finds the same doubt in its log.
type Doubt struct {
	Partition    *Partition
	Producer     log.ProducerState
	WrittenAs    string // the name under which the coordinator knows the topic
	FirstEpoch   int32  // the leader epoch of its first record, or a later one
	MayBeSkipped bool   // a coordinator may have sent no marker; otherwise that can only be lost with the end of the log
	FromTrash    bool   // the log is known to have been away

	leader    *leader
	raised    time.Time
	settled   atomic.Bool
	warned    atomic.Bool
	mayCommit atomic.Bool
}

// errInDoubt makes a producer try again.
var errInDoubt = errors.Join(ErrNotVerified, kerr.ConcurrentTransactions)

// Settle lets the producer write again. Its transaction still runs, or has got its marker.
func (d *Doubt) Settle() { d.settled.Store(true) }

// AllowCommit lets a commit marker in. The producer's records still wait, so whichever marker comes first ends only the doubted ones.
func (d *Doubt) AllowCommit() { d.mayCommit.Store(true) }

// Age returns how long this leader has had the doubt.
func (d *Doubt) Age() time.Duration { return d.Partition.manager.now().Sub(d.raised) }

// Review settles the doubt if its transaction has got a marker. It reports whether that is still open, under the leader that has the doubt.
func (d *Doubt) Review() (isOpen bool) {
	open, err := OnDisk(d.Partition, func() ([]log.ProducerState, error) {
		return d.leader.log.load().OpenTransactionsBelow(d.Producer.CurrentTxnStartOffset + 1), nil
	})
	if err != nil {
		return false
	}
	if !slices.ContainsFunc(open, func(p log.ProducerState) bool { return p.ProducerID == d.Producer.ProducerID }) {
		d.Settle()
	}
	return !d.isOver()
}

// WarnOfAbort must come before the marker, because nothing names the transaction after a crash behind it.
func (d *Doubt) WarnOfAbort() {
	if d.warned.Swap(true) {
		return
	}
	p := d.Partition
	p.manager.logger.Warn("aborting a transaction whose marker is missing, because no commit is known; if it was committed, only read_uncommitted shows its records",
		"topic", p.topic, "partition", p.index, "producer_id", d.Producer.ProducerID, "producer_epoch", d.Producer.ProducerEpoch,
		"first_offset", d.Producer.CurrentTxnStartOffset, "below_offset", d.leader.start)
}

func (d *Doubt) isOver() bool {
	d.leader.mu.Lock()
	defer d.leader.mu.Unlock()
	return d.settled.Load() || d.leader.resigned
}

// CheckMarker refuses a commit that may be that of a later transaction than the one in doubt.
func (p *Partition) CheckMarker(m log.Marker) error {
	ld, err := p.lead(NoEpoch)
	if err != nil {
		return err
	}
	d := ld.doubtAbout(m.ProducerID)
	if d == nil || !m.Commit || d.mayCommit.Load() || m.TransactionVersion >= 2 && m.ProducerEpoch-1 == d.Producer.ProducerEpoch {
		return nil
	}
	return p.errorf(ErrNotEnoughReplicas) // a coordinator of Apache Kafka repeats the marker after this error too
}

// leadFor returns the leader if it takes transactional records of a producer.
func (p *Partition) leadFor(producerID int64) (*leader, error) {
	ld, err := p.lead(NoEpoch)
	if err == nil && ld.doubtAbout(producerID) != nil {
		return nil, errInDoubt
	}
	return ld, err
}

func (ld *leader) doubtAbout(producerID int64) *Doubt {
	if d := ld.doubts[producerID]; d != nil && !d.settled.Load() {
		return d
	}
	return nil
}

// raise must be called before the leader serves anybody.
func (ld *leader) raise(doubts []*Doubt) {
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
		"check that all partitions of __transaction_state have leaders, and that no recovery has left them out", first.Producer.ProducerID, first.Producer.CurrentTxnStartOffset)
	report(health.Problem{Kind: health.TransactionUnfinished, Subject: p.subject(), Detail: detail, Since: first.raised})
}

// doubtQueue has the doubts of all leaders, except those that are being asked about.
type doubtQueue struct {
	mu      sync.Mutex // a leaf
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

// settleDoubts begins a round unless one is running. So no marker of an earlier round can follow the producer's next records.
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
