package zk

import "time"

// Apache Kafka's tool writes twice: first the znode of an entity, then an announcement that lacks the change. A correction of the copy
// between these writes would erase the change. So the mirror spares a znode that differs from its baseline for a while.
const (
	// lateAnnouncementWait is twice the session timeout of Apache Kafka's tool.
	lateAnnouncementWait = time.Minute
	// announcementWait is for urgent corrections: the data may be a stranger's, or the metadata has something newer.
	announcementWait = time.Second
)

// unannounced has the znodes that are spared, by path.
type unannounced map[string]sighting

// sighting is data that the mirror has found in the znode of an entity.
type sighting struct {
	prints fingerprints
	since  time.Time
	urgent bool
}

func (s sighting) deadline() time.Time {
	if s.urgent {
		return s.since.Add(announcementWait)
	}
	return s.since.Add(lateAnnouncementWait)
}

// spares reports whether an announcement may still explain a sighting. All announcements up to appliedUntil have been applied. The time
// counts from the first sighting of the same data, so that repeated comparisons do not put the correction off for ever.
func (u unannounced) spares(p string, latest sighting, appliedUntil time.Time) bool {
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

// overdue returns the znodes whose announcements have not come in time.
func (u unannounced) overdue(appliedUntil time.Time) subtrees {
	paths := subtrees{}
	for p, s := range u {
		if !s.deadline().After(appliedUntil) {
			paths[p] = true
		}
	}
	return paths
}

// nextDeadline returns nil if no znode is spared.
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
