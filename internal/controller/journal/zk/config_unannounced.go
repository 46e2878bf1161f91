package zk

import "time"

// Apache Kafka's kafka-configs writes twice: first the znode of a user or a broker, then an
// announcement that only names this znode. If the mirror corrected the znode between these writes,
// the change would be lost. So when the mirror finds unexpected data, it waits for an announcement
// before it corrects the znode.
const (
	// lateAnnouncementWait is how long the mirror normally waits for a change notification before
	// it overwrites unexpected data. It is twice the session timeout of Apache Kafka's
	// kafka-configs.
	lateAnnouncementWait = time.Minute
	// announcementWait replaces lateAnnouncementWait if the correction is urgent: the data may come
	// from an unauthorized client, or the metadata has a newer value.
	announcementWait = time.Second
)

// unannounced contains, by path, the znodes with unexpected data that the mirror does not correct
// yet, because an announcement may follow.
type unannounced map[string]unexpectedData

// unexpectedData records the values that another ZooKeeper client wrote to the znode of a user or a
// broker, and when the mirror first saw them.
type unexpectedData struct {
	prints fingerprints
	since  time.Time
	urgent bool
}

func (s unexpectedData) deadline() time.Time {
	if s.urgent {
		return s.since.Add(announcementWait)
	}
	return s.since.Add(lateAnnouncementWait)
}

// spares records unexpected data in the znode p, and reports whether the mirror must keep waiting
// for an announcement. All announcements before appliedUntil have been applied. The wait starts
// when the same data was first seen, so that repeated comparisons do not postpone the correction
// forever.
func (u unannounced) spares(p string, latest unexpectedData, appliedUntil time.Time) bool {
	first, seen := u[p]
	if seen && first.prints.equal(latest.prints) {
		latest.since = first.since
	}
	latest.urgent = latest.urgent || first.urgent
	if !latest.deadline().After(appliedUntil) {
		delete(u, p)
		return false
	}
	u[p] = latest
	return true
}

// overdue returns the znodes with unexpected data for which no change notification has arrived in
// time.
func (u unannounced) overdue(appliedUntil time.Time) subtrees {
	paths := subtrees{}
	for p, s := range u {
		if !s.deadline().After(appliedUntil) {
			paths[p] = true
		}
	}
	return paths
}

// nextDeadline returns a timer channel that fires when the next wait for an announcement ends, or
// nil if there is no such wait.
func (u unannounced) nextDeadline() <-chan time.Time {
	if len(u) == 0 {
		return nil
	}
	wait := lateAnnouncementWait
	for _, s := range u {
		wait = min(wait, time.Until(s.deadline()))
	}
	return time.After(wait)
}

func (u unannounced) hasUrgent() bool {
	for _, s := range u {
		if s.urgent {
			return true
		}
	}
	return false
}
