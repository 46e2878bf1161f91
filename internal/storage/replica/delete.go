package replica

import (
	"context"
	"time"

	"gregor/internal/storage/log"
)

// DeleteRecords raises the log start offset to the given offset, or to the high watermark if that
// is -1. It calls the callback once with the low watermark, which is the lowest log start of the
// live replicas. The call comes when the low watermark has reached the offset, or with
// context.DeadlineExceeded after the timeout, and not before this broker has saved the offset.
// DeleteRecords itself waits for no sync, so that one request can handle many partitions.
func (p *Partition) DeleteRecords(before int64, timeout time.Duration, done func(lowWatermark int64, err error)) {
	ld, err := p.leaderIn(NoEpoch)
	if err == nil {
		err = ld.checkWritable()
	}
	if err != nil {
		done(-1, err)
		return
	}
	if c := p.config.Load().Log; c.CleanupCompact && !c.CleanupDelete {
		done(-1, p.errorf(ErrPolicy))
		return
	}
	hw := ld.log.Load().HighWatermark()
	if before == -1 {
		before = hw
	}
	// Only committed records may be deleted. Offsets above the high watermark may be truncated and
	// reused by the next leader, and a log start among them would hide that leader's records.
	if before < 0 || before > hw {
		done(-1, p.errorf(log.ErrOffsetOutOfRange))
		return
	}
	ld, err = OnDisk(p, func() (*leader, error) { return p.raiseStart(before, NoEpoch, (*log.Log).RaiseStart) })
	if err != nil {
		done(-1, err)
		return
	}
	l := ld.log.Load()
	if notify := p.manager.o.OnTieredDeletion; notify != nil && p.hasTier() {
		l.AfterStartSaved(func(error) { notify() })
	}
	deadline := time.Now().Add(timeout)
	ld.awaitStart(before, timeout, func(low int64, err error) {
		if err != nil {
			done(low, err)
			return
		}
		p.manager.awaitSavedStart(l, deadline, func(err error) { done(low, err) })
	})
}

// awaitSavedStart is like [log.Log.AfterStartSaved], but calls done with context.DeadlineExceeded
// if the disk hangs. A request's timeout is meant for the followers and may be 0, so the disk gets
// at least Options.DiskTimeout.
func (m *Manager) awaitSavedStart(l *log.Log, deadline time.Time, done func(error)) {
	saved := make(chan error, 1)
	l.AfterStartSaved(func(err error) { saved <- err })
	if len(saved) > 0 {
		done(<-saved)
		return
	}
	go func() {
		select {
		case err := <-saved:
			done(err)
		case <-time.After(max(time.Until(deadline), m.o.DiskTimeout)):
			done(context.DeadlineExceeded)
		case <-m.ticker.ctx.Done():
			done(log.ErrClosed)
		}
	}()
}

// raiseStart raises the log start offset with the given method of the log, provided that this
// replica still leads in epoch. It returns the replica's leader state.
func (p *Partition) raiseStart(offset int64, epoch int32, raise func(*log.Log, int64) (int64, error)) (*leader, error) {
	if err := p.checkDisk(); err != nil {
		return nil, err
	}
	// Hold roleMu across the leadership check and the deletion. That prevents two races:
	//   - The replica is moving to another log directory. The move could find its copy up to date
	//     just before the deletion, and then switch to that copy, which still has the deleted
	//     records.
	//   - The replica becomes a follower after the check. It would get a higher log start offset
	//     than its new leader has.
	p.roleMu.RLock()
	ld, err := p.leaderIn(epoch)
	if err == nil {
		_, err = raise(ld.log.Load(), offset)
	}
	p.roleMu.RUnlock()
	if err != nil {
		return nil, err
	}
	// Without a wake-up, the followers and consumers of an idle partition would not learn the new
	// log start.
	p.wakeAll()
	return ld, nil
}

// awaitStart calls done when the log of every live replica starts at offset or later, or when the
// timeout expires.
func (ld *leader) awaitStart(offset int64, timeout time.Duration, done func(int64, error)) {
	ld.mu.Lock()
	low := ld.lowWatermark()
	if low >= offset || ld.resigned {
		ld.mu.Unlock()
		done(low, nil)
		return
	}
	var timer *time.Timer
	id := ld.deletions.add(offset, func(err error) {
		timer.Stop()
		ld.mu.Lock()
		low := ld.lowWatermark()
		ld.mu.Unlock()
		done(low, err)
	})
	timer = time.AfterFunc(timeout, func() {
		ld.mu.Lock()
		mine := ld.deletions.remove(id)
		low := ld.lowWatermark()
		ld.mu.Unlock()
		if mine {
			done(low, context.DeadlineExceeded)
		}
	})
	ld.mu.Unlock()
}

// settleDeletions finds the DeleteRecords requests that all live replicas have applied, and adds
// them to todo.deleted to be answered. ld.mu is held.
func (ld *leader) settleDeletions(todo *effects) {
	if ld.deletions.len() > 0 {
		todo.deleted = ld.deletions.upTo(ld.lowWatermark())
	}
}

// lowWatermark returns the lowest log start offset of the replicas. It ignores fenced brokers, so
// that, as in Kafka, DeleteRecords does not wait for a broker that is down. ld.mu is held.
func (ld *leader) lowWatermark() int64 {
	low := ld.log.Load().StartOffset()
	for id, r := range ld.remote {
		if b := ld.p.manager.broker(id); b == nil || !b.Fenced {
			low = min(low, r.startOffset)
		}
	}
	return low
}
