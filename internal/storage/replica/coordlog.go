package replica

import (
	"sync/atomic"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// leadership is a period in which this replica was the leader, and never a follower. It consists of
// one leader epoch, or of several if Options.SpansEpochs allows it.
//
// A coordinator need not reload its state from the log during this period. Only a follower
// truncates its log or appends another broker's records, so a reload would give the same state.
//
// Another broker may have led briefly without this replica noticing. Even then no reload is needed,
// because the other broker will truncate the records that it wrote:
//
//   - If this replica stayed in the ISR, it never fetched these records, so they were not
//     committed.
//   - Otherwise this replica has won an unclean election, so its log is authoritative.
type leadership struct {
	newest atomic.Pointer[leader]
}

// CoordinatorLog gives a coordinator access to its partition of an internal topic, such as
// __consumer_offsets. It accepts appends only until this broker loses the leadership.
type CoordinatorLog struct {
	p *Partition
	// leadership is nil if this broker was not the leader when the CoordinatorLog was created.
	leadership *leadership
	firstEpoch int32
}

// CoordinatorLog returns a view of the log that accepts appends until this broker's current
// leadership ends.
func (p *Partition) CoordinatorLog() CoordinatorLog {
	ld := p.role.Load().leader
	if ld == nil {
		return CoordinatorLog{p: p}
	}
	return CoordinatorLog{p: p, leadership: ld.leadership, firstEpoch: ld.epoch}
}

// append writes to the log with the same ISR requirement as acks=all. After ErrStorage, the
// coordinator must give up the batch and load the log again.
//
// leaderEpoch is the epoch in which the coordinator took over the partition. If the epoch has risen
// since, and this broker has stayed the leader, append uses the newest epoch.
func (c CoordinatorLog) append(leaderEpoch int32, a appendArgs) (lastOffset int64, err error) {
	if err := c.p.checkDisk(); err != nil {
		return 0, err
	}
	return OnDisk(c.p, func() (int64, error) {
		c.p.epochMu.RLock()
		defer c.p.epochMu.RUnlock()
		if c.leadership != nil && leaderEpoch == c.firstEpoch {
			leaderEpoch = c.leadership.newest.Load().epoch
		}
		info, err := c.p.append(AcksAll, leaderEpoch, a)
		return info.LastOffset, err
	})
}

// Append appends batches in the given leader epoch, and returns the offset of the last record.
func (c CoordinatorLog) Append(leaderEpoch int32, batch []byte) (lastOffset int64, err error) {
	return c.AppendGuarded(leaderEpoch, batch, producer.Unverified)
}

// AppendGuarded is like Append, but checks that transactional batches belong to a transaction that
// was verified with its coordinator. The guard argument is the proof, from [Manager.Verify].
// producer.Unverified skips the check.
func (c CoordinatorLog) AppendGuarded(leaderEpoch int32, batch []byte, guard producer.Guard) (lastOffset int64, err error) {
	return c.append(leaderEpoch, appendArgs{records: batch, origin: log.Coordinator, guard: guard})
}

// AppendMarker ends a producer's transaction in this partition.
func (c CoordinatorLog) AppendMarker(leaderEpoch int32, m log.Marker) (lastOffset int64, err error) {
	return c.append(leaderEpoch, appendArgs{marker: &m})
}

// Committed returns the high watermark. The value freezes when this broker stops leading. As a
// follower, the broker may replace the coordinator's uncommitted records with the new leader's. A
// later high watermark would therefore not prove that the coordinator's records were committed.
func (c CoordinatorLog) Committed() int64 {
	if c.leadership == nil {
		return 0
	}
	return c.leadership.newest.Load().highWatermark()
}

// OnCommitted sets a function that is called with each new high watermark while this broker leads;
// nil removes it.
func (c CoordinatorLog) OnCommitted(f func(offset int64)) {
	c.p.waiters.mu.Lock()
	defer c.p.waiters.mu.Unlock()
	c.p.waiters.onCommitted = f
}

// Read returns whole batches, starting at the given offset. It may read beyond the high watermark,
// and returns nothing at the log end offset.
func (c CoordinatorLog) Read(from int64, maxBytes int) ([]byte, error) {
	return OnDisk(c.p, func() ([]byte, error) {
		batches, err := c.read(from, maxBytes)
		if c.p.awaitSwitch(err) {
			return c.read(from, maxBytes)
		}
		return batches, err
	})
}

func (c CoordinatorLog) read(from int64, maxBytes int) ([]byte, error) {
	l := c.p.log.Load()
	if l == nil {
		return nil, c.p.errorf(ErrStorage)
	}
	end := l.EndOffset()
	if from >= end {
		return nil, nil
	}
	s, err := l.Read(from, end, maxBytes, true)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.Bytes()
}

// StartOffset returns the log start offset, or 0 if the log is not open.
func (c CoordinatorLog) StartOffset() int64 {
	if l := c.p.log.Load(); l != nil {
		return l.StartOffset()
	}
	return 0
}

// EndOffset returns the log end offset, or 0 if the log is not open.
func (c CoordinatorLog) EndOffset() int64 {
	if l := c.p.log.Load(); l != nil {
		return l.EndOffset()
	}
	return 0
}
