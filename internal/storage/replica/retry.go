package replica

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/storage/log"
)

// A replica can be offline although its disk works, because the disk was full or no file descriptor
// was free when the log was created, opened or truncated. Opening the log is then retried once a
// second. If the first retry fails and another replica is in sync, the leadership moves to that
// replica.

// openAgain retries opening the log of an offline replica.
func (m *Manager) openAgain(ctx context.Context, p *Partition) {
	r, now := m.repairOf(p)
	if !now || ctx.Err() != nil {
		return
	}
	// Do not reopen the log of a removed replica. A log with the same name may now belong to a
	// newer topic.
	if p.role.Load().gone {
		m.repairs.closed.remove(p)
		return
	}
	var err error
	// The replica is offline either because its log has failed, or because the log could not be
	// created. Only a failed log must be reopened.
	if m.o.Dirs.Broken(p.topic, p.index) != nil {
		_, err = m.o.Dirs.Reopen(p.topic, p.index)
	}
	if err == nil {
		err = m.bringOnline(p)
	}
	if errors.Is(err, log.ErrCorrupt) {
		m.repairs.closed.remove(p)
		m.repairs.broken.add(p)
	} else if err != nil {
		m.stillOffline(p, r, err)
	}
}

// bringOnline tries to open the log of an offline replica, and to make the replica a leader or
// follower again.
func (m *Manager) bringOnline(p *Partition) error {
	defer m.lockReplica(p)()
	mp := m.metadataOf(p)
	if mp != nil && p.role.Load().failedToLead {
		p.become(m, mp) // The next attempt notices a success.
		// The disks of other replicas may have room.
		if cause := *p.offlineCause.Load(); p.role.Load().failedToLead && errors.Is(cause, log.ErrNoSpace) {
			return cause
		}
		return nil
	}
	if mp == nil || p.role.Load().gone || !slices.Contains(mp.Replicas, m.o.NodeID) {
		m.repairs.closed.remove(p)
		return nil
	}
	if p.log.Load() != nil {
		m.repairs.closed.remove(p)
		// A change of the metadata may have opened the log between the last attempt and the report
		// that the replica is lost.
		if p.leaving.Load() {
			m.backInService(p, mp)
		}
		return nil
	}
	defer m.reviewLosses()
	l, err := m.findLog(p, mp)
	// The log is gone for good, so stop retrying. Report the loss to the controller, and wait until
	// the partition's metadata changes.
	if errors.Is(err, ErrLogLost) {
		m.repairs.closed.remove(p)
		p.become(m, mp)
		return nil
	}
	if err == nil {
		err = l.FlushRecovered()
	}
	if err != nil {
		return err
	}
	p.useLog(l)
	m.repairs.closed.remove(p)
	m.logger.Info("partition online again", "topic", p.topic, "partition", p.index, "log_end", l.EndOffset())
	m.backInService(p, mp)
	return nil
}

// stillOffline handles a failed attempt to open a log. If another replica has all acknowledged
// records, this broker reports its own replica as lost, so that the controller moves the
// leadership.
func (m *Manager) stillOffline(p *Partition, r *repairState, cause error) {
	p.noteOffline(cause)
	if text := cause.Error(); text != r.lastLogged && !errors.Is(cause, log.ErrNoSpace) {
		r.lastLogged = text
		m.logger.Warn("partition still offline; trying again every second", "topic", p.topic, "partition", p.index, "error", text)
	}
	ids, mp := m.sources(p)
	if !r.leaving && m.reportsDirs() && m.hasOtherCompleteReplica(ids, mp) && m.isLeaderOrElectable(mp) {
		m.leave(p, r)
	}
}
