package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker repairs a damaged range of a log by overwriting it with the records of another in-sync
// replica. It fetches them like a consumer that may read from followers (KIP-392). This lets a
// leader fetch from a follower, returns only committed records, and affects neither the high
// watermark nor the ISR. If no replica can help, the broker tries the remote store.
//
// The records of the other replicas may not match the damaged range, for example after a
// compaction. The broker then replicates the whole partition again. Its replica must first leave
// the ISR and give up the leadership, so the broker reports the replica's log directory as lost
// (KIP-858). If no other replica is in sync, the broker instead keeps the damaged log, and serves
// its intact records.

// repairs is the state of the goroutine that repairs logs, which runs while something is damaged.
type repairs struct {
	mu         sync.Mutex
	running    bool
	inProgress map[ident.TopicIDPartition]*repairState
	// broken contains the replicas whose logs could not be opened because they are damaged.
	broken partitionSet
	// closed contains the replicas whose logs could not be opened because of a temporary error.
	closed partitionSet
}

// partitionSet is a set of replicas that is safe for concurrent use.
type partitionSet struct{ members sync.Map }

func (s *partitionSet) add(p *Partition)    { s.members.Store(p, nil) }
func (s *partitionSet) remove(p *Partition) { s.members.Delete(p) }

func (s *partitionSet) sorted() (list []*Partition) {
	for p := range s.members.Range {
		list = append(list, p.(*Partition))
	}
	slices.SortFunc(list, (*Partition).compare)
	return list
}

type repairState struct {
	lastLogged string    // the last error that was logged
	until      time.Time // until is the earliest time of the next attempt.
	leaving    bool      // leaving is set once the log has been reported as lost.
	// repairedRanges counts the damaged ranges repaired so far in a log that has failed to open.
	repairedRanges int
}

// logOnce logs a failed repair, unless the previous attempt failed with the same error.
func (r *repairState) logOnce(m *Manager, p *Partition, d log.Damage, err error) {
	if text := err.Error(); text != r.lastLogged {
		r.lastLogged = text
		m.logger.Error("cannot repair damaged records; trying again",
			"topic", p.topic, "partition", p.index, "file", d.File, "offset", d.Offset, "error", text)
	}
}

const (
	repairBytes   = 1 << 20  // repairBytes is the size of a repair's first fetch.
	maxRepair     = 64 << 20 // maxRepair is the largest range that is repaired in place.
	repairPause   = time.Second
	repairTimeout = 30 * time.Second

	remoteRepairWaitMs = 2000
)

// startRepairs starts the repair goroutine if a log is damaged or must be reopened.
func (m *Manager) startRepairs() {
	if m.o.Inline {
		return
	}
	damaged := m.o.Connect != nil && len(m.o.Dirs.Damaged()) > 0
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	if !m.repairs.running && (damaged || len(m.repairs.broken.sorted())+len(m.repairs.closed.sorted()) > 0) {
		m.repairs.running = m.ticker.run(m.repair)
	}
}

func (m *Manager) repair() {
	for m.repairStep(m.ticker.ctx) {
		if !clock.Sleep(m.ticker.ctx, repairPause/4) {
			return
		}
	}
	m.repairs.mu.Lock()
	m.repairs.running, m.repairs.inProgress = false, nil
	m.repairs.mu.Unlock()
}

// repairStep makes one attempt for each log that is damaged or must be reopened, and reports
// whether there was any such log.
func (m *Manager) repairStep(ctx context.Context) (more bool) {
	closed := m.repairs.closed.sorted()
	for _, p := range closed {
		unlessHung(&p.repairing, func() { m.openAgain(ctx, p) }, p.watchdog())
	}
	if m.o.Connect == nil {
		return len(closed) > 0
	}
	logs := m.o.Dirs.Damaged()
	for _, l := range logs {
		if p, err := m.Partition(l.Topic(), l.Partition()); err == nil && p.log.Load() == l {
			unlessHung(&p.repairing, func() { m.repairPartition(ctx, p, l) }, p.watchdog())
		}
	}
	broken := m.repairs.broken.sorted()
	for _, p := range broken {
		unlessHung(&p.repairing, func() { m.repairClosed(ctx, p) }, p.watchdog())
	}
	return len(logs)+len(broken)+len(closed) > 0
}

// repairOf returns the state of a partition's repair, and whether the backoff before the next
// attempt has ended.
func (m *Manager) repairOf(p *Partition) (r *repairState, now bool) {
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	if m.repairs.inProgress == nil {
		m.repairs.inProgress = make(map[ident.TopicIDPartition]*repairState)
	}
	r = m.repairs.inProgress[p.key()]
	if r == nil {
		r = &repairState{}
		m.repairs.inProgress[p.key()] = r
	}
	if m.now().Before(r.until) {
		return r, false
	}
	r.until = m.now().Add(repairPause)
	return r, true
}

func (m *Manager) repairPartition(ctx context.Context, p *Partition, l *log.Log) {
	r, now := m.repairOf(p)
	if !now {
		return
	}
	if r.leaving {
		m.copyAgain(p, l)
		return
	}
	l.VerifyDamage()
	for _, d := range l.Damages() {
		err := m.repairDamage(ctx, p, d, func(records []byte) (bool, error) { return l.Repair(d, records) })
		if err != nil && m.o.Tier != nil && d.Offset < l.Copied() {
			tierErr := m.repairFromTier(ctx, p, l, d)
			if tierErr == nil {
				continue
			}
			err = errors.Join(err, tierErr)
		}
		if err == nil || ctx.Err() != nil {
			continue
		}
		r.logOnce(m, p, d, err)
		if errors.Is(err, log.ErrNoFit) {
			m.giveUp(p, r)
		}
		return
	}
}

// sources returns the brokers that may have the damaged records: first the leader, then those in
// sync. It skips brokers whose log directory has failed.
func (m *Manager) sources(p *Partition) (ids []int32, mp *metadata.Partition) {
	mp = m.metadataOf(p)
	if mp == nil {
		return nil, nil
	}
	image := m.current.Load()
	for _, id := range append([]int32{mp.Leader}, mp.ISR...) {
		if b := image.Broker(id); id != m.o.NodeID && b != nil && !b.Fenced && b.IsOnlineDir(mp.Dir(id)) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids, mp
}

// repairDamage fetches a damaged range from another replica, and calls fill(records) to write it.
// It tries one replica after another until that succeeds. The error wraps log.ErrNoFit if a
// replica's records did not fit the range.
func (m *Manager) repairDamage(ctx context.Context, p *Partition, d log.Damage, fill func(records []byte) (more bool, err error)) error {
	ids, mp := m.sources(p)
	if len(ids) == 0 {
		return errors.New("no other replica is in sync")
	}
	var errs []error
	for _, id := range ids {
		err := m.repairFrom(ctx, id, p, d, fill)
		if err == nil {
			m.logger.Warn("damaged records copied from another replica", "topic", p.topic, "partition", p.index, "file", d.File,
				"offset", d.Offset, "end_offset", d.EndOffset, "from", id, "leader", mp.Leader)
			return nil
		}
		errs = append(errs, fmt.Errorf("broker %d: %w", id, err))
	}
	return errors.Join(errs...)
}

func (m *Manager) repairFrom(ctx context.Context, broker int32, p *Partition, d log.Damage, fill func([]byte) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	remote, err := m.o.Connect(ctx, broker)
	if err != nil {
		return err
	}
	defer remote.Close()
	var records []byte
	for next, bytes := d.Offset, int32(repairBytes); len(records) <= maxRepair; {
		got, err := fetchRange(ctx, remote, p, next, bytes)
		if err != nil {
			return err
		}
		whole := wholeBatches(got.records)
		// If the next batch did not fit, retry with twice the fetch size.
		if len(whole) == 0 && next < got.highWatermark && bytes < maxRepair {
			bytes *= 2
			continue
		}
		records = append(records, whole...)
		more, err := fill(records)
		if err != nil || !more {
			return err
		}
		// A response ends at a segment boundary of the other replica, so a short response does not
		// mean that no records follow.
		next = endOf(whole, next)
		if len(whole) == 0 || next >= got.highWatermark {
			return fmt.Errorf("%w: only %d bytes from offset %d on", errShort, len(records), d.Offset)
		}
	}
	return fmt.Errorf("%w: more than %d bytes", log.ErrNoFit, maxRepair)
}

// errShort means that the records fetched from another replica for a repair are usable, but cover
// only the beginning of the damaged range. The rest is not committed there yet, so a later attempt
// may succeed.
var errShort = errors.New("not enough records are committed")

// endOf returns the offset that follows the last complete batch. If there is no such batch, it
// returns the given offset.
func endOf(batches []byte, offset int64) int64 {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			break
		}
		offset, batches = b.NextOffset(), rest
	}
	return offset
}

// fetchRange fetches records from another broker as a consumer would. The records are copied out of
// the response buffer, so the caller may keep them.
func fetchRange(ctx context.Context, conn fetcher.Conn, p *Partition, offset int64, bytes int32) (*fetchedRange, error) {
	req := request.NewFetch(request.Topic{Name: p.topic, ID: p.id}, bytes, request.FetchFrom(p.index, NoEpoch, offset, bytes))
	if p.isTiered() { // The other broker may have to download the records.
		req.MaxWaitMillis = remoteRepairWaitMs
		req.MinBytes = 1
	}
	return request.Await(ctx, func(done func(*fetchedRange, error)) {
		conn.SendFetch(req, func(resp *kmsg.FetchResponse, release func(), err error) {
			if release != nil {
				defer release()
			}
			switch {
			case err != nil:
				done(nil, err)
			case resp.ErrorCode != 0:
				done(nil, kerr.ErrorForCode(resp.ErrorCode))
			case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
				done(nil, errProtocol)
			default:
				got := &resp.Topics[0].Partitions[0]
				done(&fetchedRange{slices.Clone(got.RecordBatches), got.HighWatermark}, kerr.ErrorForCode(got.ErrorCode))
			}
		})
	})
}

type fetchedRange struct {
	records       []byte
	highWatermark int64
}

// hasOtherCompleteReplica reports whether another replica has all acknowledged records: one in
// sync, or an eligible leader replica.
func (m *Manager) hasOtherCompleteReplica(ids []int32, mp *metadata.Partition) bool {
	return mp != nil && slices.ContainsFunc(ids, func(id int32) bool { return mp.InISR(id) || slices.Contains(mp.ELR, id) })
}

// isLeaderOrElectable reports whether this replica leads, is in sync, or may be elected.
func (m *Manager) isLeaderOrElectable(mp *metadata.Partition) bool {
	return mp.Leader == m.o.NodeID || mp.InISR(m.o.NodeID) || slices.Contains(mp.ELR, m.o.NodeID)
}

// giveUp removes the replica from the ISR and the leadership, if another replica has all records.
func (m *Manager) giveUp(p *Partition, r *repairState) {
	ids, mp := m.sources(p)
	if !m.reportsDirs() || !m.hasOtherCompleteReplica(ids, mp) {
		return
	}
	m.logger.Error("copying a damaged replica again from another one", "topic", p.topic, "partition", p.index)
	m.leave(p, r)
}

// leave takes the replica offline, and tells the controller that its log is lost.
func (m *Manager) leave(p *Partition, r *repairState) {
	defer m.lockReplica(p)()
	r.leaving = true
	p.leaving.Store(true)
	// Stop fetching, or the leader would add the replica to the ISR again.
	if now := p.role.Load(); now.follower != nil {
		p.resign(m, &role{leaderID: now.leaderID, leaderEpoch: now.leaderEpoch, offline: true})
		p.wakeClients()
	}
	m.placements.report(p.key(), metadata.DirLost)
}

// copyAgain replaces a damaged log with an empty one, to be fetched from the leader again. It does
// so only once the replica does not lead, is not in sync, and cannot be elected.
func (m *Manager) copyAgain(p *Partition, l *log.Log) {
	defer m.lockReplica(p)()
	ids, mp := m.sources(p)
	if mp == nil || p.log.Load() != l || p.role.Load().gone || !metadata.IsLostDir(mp.Dir(m.o.NodeID)) {
		// Try again later. The metadata must first mark this replica's directory as lost, so that
		// the leader knows that the log is gone.
		return
	}
	// Replace the damaged log only if another replica has all records and this replica cannot be
	// elected. Check at the last moment, because the other replicas may have failed since the
	// repair began. The damaged log would then be the best one left.
	switch whole, needed := m.hasOtherCompleteReplica(ids, mp), m.isLeaderOrElectable(mp); {
	case whole && !needed:
		m.recreate(p, mp)
	case needed && !whole && mp.Leader == metadata.NoLeader:
		m.logger.Warn("damaged replica serves again: all others have failed", "topic", p.topic, "partition", p.index)
		m.backInService(p, mp)
	}
}

// recreate replaces a replica's log with an empty log, which fetches then fill. The caller holds
// lockReplica.
//
// The old log is deleted if it is known to match the leader's, because the leader then has all its
// records. If the two were never compared, the old log may have records that the leader lacks, so
// it is kept in a separate directory.
func (m *Manager) recreate(p *Partition, mp *metadata.Partition) {
	old := p.log.Load()
	m.offline(p)
	var err error
	if old == nil || old.Unconfirmed() {
		err = m.o.Dirs.SetAside(p.name(), "the log was damaged, and the replica was copied again from another one")
	} else if m.mayHaveLastCopies(old) {
		err = m.deleteOnceCopied(p.name())
	} else {
		err = m.o.Dirs.Delete(p.name())
	}
	if err != nil {
		p.noteOffline(err)
		m.logger.Error("cannot delete a damaged log; the replica is offline", "topic", p.topic, "partition", p.index, "error", err.Error())
		m.repairs.closed.add(p)
		return
	}
	fresh, err := m.o.Dirs.Create(p.topic, p.id, p.index, metadata.DirUnassigned, p.config.Load().Log)
	if err != nil {
		p.noteOffline(err)
		m.logger.Error("cannot create a damaged replica again; it is offline", "topic", p.topic, "partition", p.index, "error", err.Error())
		m.repairs.closed.add(p)
		return
	}
	p.useLog(fresh)
	m.backInService(p, mp)
}

// backInService makes a replica a leader or follower again after a repair. The caller holds
// lockReplica.
func (m *Manager) backInService(p *Partition, mp *metadata.Partition) {
	m.endRepair(p)
	m.place(p, mp)
	p.become(m, mp)
}

// endRepair forgets that a replica was being repaired, and that it was reported as lost.
func (m *Manager) endRepair(p *Partition) {
	p.leaving.Store(false)
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	delete(m.repairs.inProgress, p.key())
}
