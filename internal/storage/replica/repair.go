package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A damaged range of a log is overwritten with the records of another in-sync replica. The request is like that of a consumer
// that may read from followers (KIP-392), so a leader can also ask a follower, and gets only committed records. Neither the
// high watermark nor the ISR changes. If that fails, the remote tier may have a copy: see repair_tier.go.
//
// If no other replica has matching records, for example after a compaction, the whole replica is copied again. Before that it
// must leave the ISR and the leadership: the controller is told that its log directory is lost (KIP-858), but only while
// another replica is in sync. Otherwise the log continues to serve the intact records.

// repairs is the state of the goroutine that repairs logs, which runs while something is damaged.
type repairs struct {
	mu         sync.Mutex
	running    bool
	inProgress map[ident.TopicIDPartition]*repairState
	broken     map[*Partition]struct{} // replicas with a damaged log that could not be opened: see repair_closed.go
	closed     map[*Partition]struct{} // replicas whose logs could not be opened because of a temporary error: see retry.go
}

type repairState struct {
	lastLogged     string    // the last error that was logged
	until          time.Time // not before
	leaving        bool      // the controller was told that the replica is lost
	repairedRanges int       // repaired ranges of a log that could not be opened
}

// logOnce logs an error unless it was the last one.
func (r *repairState) logOnce(m *Manager, p *Partition, d log.Damage, err error) {
	if text := err.Error(); text != r.lastLogged {
		r.lastLogged = text
		m.logger.Error("cannot repair damaged records; trying again", "topic", p.topic, "partition", p.index, "file", d.File, "offset", d.Offset, "error", text)
	}
}

const (
	repairBytes   = 1 << 20  // size of the first request
	maxRepair     = 64 << 20 // for a larger range the whole replica is copied
	repairPause   = time.Second
	repairTimeout = 30 * time.Second

	remoteRepairWaitMs = 2000
)

// startRepairs starts the goroutine if something is damaged.
func (m *Manager) startRepairs() {
	if m.o.Inline {
		return
	}
	damaged := m.o.Connect != nil && len(m.o.Dirs.Damaged()) > 0
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	if !m.repairs.running && (damaged || len(m.repairs.broken) > 0 || len(m.repairs.closed) > 0) {
		m.repairs.running = m.ticker.run(m.repair)
	}
}

func (m *Manager) repair() {
	for m.repairStep(m.ticker.ctx) {
		select {
		case <-m.ticker.ctx.Done():
			return
		case <-time.After(repairPause / 4):
		}
	}
	m.repairs.mu.Lock()
	m.repairs.running, m.repairs.inProgress = false, nil
	m.repairs.mu.Unlock()
}

// repairStep does one step for everything that is damaged, and reports whether there was something.
func (m *Manager) repairStep(ctx context.Context) (more bool) {
	closed := m.toOpen()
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
	broken := m.brokenPartitions()
	for _, p := range broken {
		unlessHung(&p.repairing, func() { m.repairClosed(ctx, p) }, p.watchdog())
	}
	return len(logs)+len(broken)+len(closed) > 0
}

// repairOf returns the state of a partition's repair, and whether its pause is over.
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

// sources returns the brokers that may have the damaged records: first the leader, then those in sync. It skips brokers whose
// log directory has failed.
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

// repairDamage asks one replica after the other for records that fill writes over the range. The error wraps log.ErrNoFit if no
// answer matches.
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
		got, highWatermark, err := askRange(ctx, remote, p, next, bytes)
		if err != nil {
			return err
		}
		whole := wholeBatches(got)
		if len(whole) == 0 && next < highWatermark && bytes < maxRepair { // the next batch is larger
			bytes *= 2
			continue
		}
		records = append(records, whole...)
		more, err := fill(records)
		if err != nil || !more {
			return err
		}
		// An answer also ends at the end of a segment of the other replica.
		next = endOf(whole, next)
		if len(whole) == 0 || next >= highWatermark {
			return fmt.Errorf("%w: only %d bytes from offset %d on", errShort, len(records), d.Offset)
		}
	}
	return fmt.Errorf("%w: more than %d bytes", log.ErrNoFit, maxRepair)
}

// errShort: the records of another replica match, but do not reach the end of the range. It may get more, or not match after
// all.
var errShort = errors.New("not enough records are committed")

// endOf returns the offset after the last of some batches.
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

// askRange reads records of a partition from another broker, as a client, with the high watermark there.
func askRange(ctx context.Context, remote fetcher.Conn, p *Partition, offset int64, bytes int32) (records []byte, highWatermark int64, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID = -1, -1
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 0, 0, bytes, -1
	if p.isTiered() { // the other broker may have to download the records
		req.MaxWaitMillis = remoteRepairWaitMs
		req.MinBytes = 1
	}
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = p.topic, p.id
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.index, offset, bytes
	part.CurrentLeaderEpoch, part.LastFetchedEpoch, part.LogStartOffset = NoEpoch, NoEpoch, -1
	t.Partitions = append(t.Partitions, part)
	req.Topics = append(req.Topics, t)
	type answer struct {
		records       []byte
		highWatermark int64
		err           error
	}
	answers := make(chan answer, 1)
	remote.SendFetch(req, func(resp *kmsg.FetchResponse, release func(), err error) {
		if release != nil {
			defer release()
		}
		var a answer
		switch {
		case err != nil:
			a.err = err
		case resp.ErrorCode != 0:
			a.err = kerr.ErrorForCode(resp.ErrorCode)
		case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
			a.err = errProtocol
		default:
			got := &resp.Topics[0].Partitions[0]
			a.err = kerr.ErrorForCode(got.ErrorCode)
			if a.err == nil {
				a.records, a.highWatermark = slices.Clone(got.RecordBatches), got.HighWatermark
			}
		}
		answers <- a
	})
	select {
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	case a := <-answers:
		return a.records, a.highWatermark, a.err
	}
}

// hasOtherCompleteReplica reports whether another replica has all acknowledged records: one in sync, or an eligible leader replica.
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
	if m.o.AssignDirs == nil || !m.current.Load().HasDirectories() || !m.hasOtherCompleteReplica(ids, mp) {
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
	if now := p.role.Load(); now.follower != nil { // it must not come back into the ISR by its fetches
		p.resign(m, &role{leaderID: now.leaderID, leaderEpoch: now.leaderEpoch, offline: true})
		p.wakeClients()
	}
	m.placements.tell(p.key(), m.current.Load().LostDir())
}

// copyAgain creates the replica again when it does not lead, is not in sync, and cannot be elected.
func (m *Manager) copyAgain(p *Partition, l *log.Log) {
	defer m.lockReplica(p)()
	ids, mp := m.sources(p)
	if mp == nil || p.log.Load() != l || p.role.Load().gone || !metadata.IsLostDir(mp.Dir(m.o.NodeID)) {
		return // not yet: first the leader must learn that this replica has lost its log
	}
	switch whole, needed := m.hasOtherCompleteReplica(ids, mp), m.isLeaderOrElectable(mp); {
	case whole && !needed:
		m.recreate(p, mp)
	case needed && !whole && mp.Leader == metadata.NoLeader:
		m.logger.Warn("damaged replica serves again: all others have failed", "topic", p.topic, "partition", p.index)
		m.backInService(p, mp)
	}
}

// recreate replaces a replica's log with an empty one, which is then filled by fetches. The replica is locked.
//
// The old log is deleted if it has followed the leader, which then has all its records. A log that could not be opened was never
// compared with the leader's, and may have records that an election has lost. It is set aside.
func (m *Manager) recreate(p *Partition, mp *metadata.Partition) {
	old := p.log.Load()
	m.offline(p)
	var err error
	if old == nil || old.Unconfirmed() {
		err = m.o.Dirs.SetAside(p.name(), "the log was damaged, and the replica was copied again from another one")
	} else if m.mayHaveLastCopies(old) {
		err = m.deleteAfterLook(p.name())
	} else {
		err = m.o.Dirs.Delete(p.name())
	}
	if err != nil {
		p.noteOffline(err)
		m.logger.Error("cannot delete a damaged log; the replica is offline", "topic", p.topic, "partition", p.index, "error", err.Error())
		m.openLater(p)
		return
	}
	fresh, err := m.o.Dirs.Create(p.topic, p.id, p.index, metadata.DirUnassigned, p.config.Load().Log)
	if err != nil {
		p.noteOffline(err)
		m.logger.Error("cannot create a damaged replica again; it is offline", "topic", p.topic, "partition", p.index, "error", err.Error())
		m.openLater(p)
		return
	}
	p.use(fresh)
	m.backInService(p, mp)
}

// backInService gives a replica its role again. The replica is locked.
func (m *Manager) backInService(p *Partition, mp *metadata.Partition) {
	p.leaving.Store(false)
	m.place(p, mp)
	p.become(m, mp)
	m.repairs.mu.Lock()
	defer m.repairs.mu.Unlock()
	delete(m.repairs.inProgress, p.key())
}
