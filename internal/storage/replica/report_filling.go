package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A replica that has lost its log gets a new, empty log as soon as another broker is the leader.
// The controller must know that this log is incomplete. Suppose that the leader then loses its log
// too, and the controller elects the empty replica. The partition would lose all records, although
// the two missing disks may merely be unmounted.
//
// So the broker reports the new log to the controller in two stages:
//   - The log is "lost" until a leader has answered a fetch. During this stage the metadata keeps
//     the replica's old log directory, so that the broker still knows of the loss after a restart.
//   - The log is then "unfinished" until it has reached the leader's high watermark.

// The values of Partition.refill: the stages of filling a log that replaces a lost log.
const (
	refillNone int32 = iota
	refillUnanswered
	refillRunning
)

// awaitsLeader reports whether this replica has lost its log, and no leader has answered a fetch
// for the new, empty log l yet. It also updates p.refill. The caller holds lockReplica.
func (m *Manager) awaitsLeader(p *Partition, l *log.Log, mp *metadata.Partition) bool {
	replaces := l.EndOffset() == 0 && !isOriginal(p, mp, l) && (metadata.IsLostDir(mp.Dir(m.o.NodeID)) || m.inAbsentDir(mp))
	switch {
	case mp.Leader == m.o.NodeID:
		p.refill.Store(refillNone)
	case mp.Leader != metadata.NoLeader && replaces && p.refilled != l:
		p.refilled = l
		p.refill.Store(refillUnanswered)
	}
	return p.refill.Load() == refillUnanswered
}

// noteAnswer is for a follower that has lost its log and is fetching it again. It records that the
// leader has answered a fetch without an error. From then on, the log is no longer reported as
// lost.
//
// A response with a diverging epoch counts too, because a further response may never come. The
// leader may send nothing until it has new records, and min.insync.replicas may block new records
// until this follower has joined the ISR.
func (p *Partition) noteAnswer(l *log.Log) {
	if p.refill.CompareAndSwap(refillUnanswered, refillRunning) {
		m := p.manager
		m.placements.queue(p.key(), m.o.Dirs.DirOf(l))
		m.wake()
	}
}

// noteAppended tracks the progress of a follower that has lost its log and is fetching it again. It
// records that the leader has answered. Once the new log has reached the leader's high watermark,
// it marks the log as complete. Call it after appending the records of a fetch response that has no
// diverging epoch.
func (p *Partition) noteAppended(l *log.Log, highWatermark int64) {
	if p.refill.Load() == refillNone {
		return
	}
	p.noteAnswer(l)
	if l.EndOffset() >= highWatermark {
		p.refill.Store(refillNone)
	}
}
