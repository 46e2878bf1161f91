package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A lost replica gets an empty log as soon as the metadata says that another broker leads. But after a power failure that leader may
// be dead too, and come back without its disk as well. If the empty log then counted as a log, it would be the most complete one, and
// the partition would begin again although both disks may only be unmounted.
//
// So a new log counts as lost until a leader has answered a fetch, and the metadata keeps its old directory until then, which says the
// same after a restart. After that it is reported as unfinished until it has reached the leader's high watermark.

// The values of Partition.refill.
const (
	refillNone int32 = iota
	refillUnanswered
	refillRunning
)

// awaitsLeader reports whether a log replaces a lost one, and no leader has answered yet. The replica is locked.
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

// noteAnswer is called for each answer of the leader that has no error. A diverging epoch counts too: it may be the last answer until
// new records arrive, and min.insync.replicas may refuse those until this replica has joined the ISR.
func (p *Partition) noteAnswer(l *log.Log) {
	if p.refill.CompareAndSwap(refillUnanswered, refillRunning) {
		m := p.manager
		m.placements.tellLater(p.key(), m.o.Dirs.DirOf(l))
		m.wake()
	}
}

// noteAppended is noteAnswer for a leader that has all records of this log, after the records of its answer were appended.
func (p *Partition) noteAppended(l *log.Log, highWatermark int64) {
	if p.refill.Load() == refillNone {
		return
	}
	p.noteAnswer(l)
	if l.EndOffset() >= highWatermark {
		p.refill.Store(refillNone)
	}
}
