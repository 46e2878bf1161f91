package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A replica that has lost its log gets a new, empty log as soon as another broker is the leader.
// But after a power failure that leader may be dead too, and may also return without its disk. If
// the controller took the empty log for a normal one, it would elect this replica. The partition
// would restart empty, although both disks may only be unmounted.
//
// So the broker reports the new log in two stages:
//   - As lost, until a leader has answered a fetch. Meanwhile the metadata keeps the old log
//     directory, so that the loss is still known after a restart.
//   - As unfinished, until it has reached the leader's high watermark.

// The values of Partition.refill: the stages of filling a log that replaces a lost log.
const (
	refillNone int32 = iota
	refillUnanswered
	refillRunning
)

// awaitsLeader reports whether l is an empty replacement for a lost log that still waits for its
// first fetch response from a leader. It also updates p.refill. The caller holds lockReplica.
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

// noteAnswer records that the leader has answered a fetch without an error, so that a replacement
// log no longer counts as lost. A response with a diverging epoch counts too. It may be the last
// response until new records arrive, and min.insync.replicas may block new records until this
// replica has joined the ISR.
func (p *Partition) noteAnswer(l *log.Log) {
	if p.refill.CompareAndSwap(refillUnanswered, refillRunning) {
		m := p.manager
		m.placements.queue(p.key(), m.o.Dirs.DirOf(l))
		m.wake()
	}
}

// noteAppended tracks the progress of a log that replaces a lost log. It records that the leader
// has answered, and marks the log as complete once it has reached the leader's high watermark. Call
// it after appending the records of a fetch response that has no diverging epoch.
func (p *Partition) noteAppended(l *log.Log, highWatermark int64) {
	if p.refill.Load() == refillNone {
		return
	}
	p.noteAnswer(l)
	if l.EndOffset() >= highWatermark {
		p.refill.Store(refillNone)
	}
}
