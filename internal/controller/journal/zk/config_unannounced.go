package zk

import "time"

// Apache Kafka's kafka-configs writes twice: first the znode of a user or a broker, then a change
// notification (an "announcement") that only names this znode. If the controller reset the znode to
// match the metadata between these writes, the change would be lost. So when it finds unexpected
// data, it first waits for the notification.
const (
	// lateAnnouncementWait is how long the controller normally waits for a change notification
	// before it overwrites unexpected data in a config znode. It is twice the session timeout of
	// Apache Kafka's kafka-configs.
	lateAnnouncementWait = time.Minute
	// announcementWait replaces lateAnnouncementWait if the znode must be overwritten soon: its
	// data may come from an unauthorized client, or the metadata has a newer value.
	announcementWait = time.Second
)

// unannounced contains, by path, the config znodes whose data differs from the metadata. They are
// not overwritten yet, because kafka-configs --zookeeper may have written them, and its change
// notification may still come.
type unannounced map[string]unexpectedData

// unexpectedData records the values that another ZooKeeper client wrote to the config znode of a
// user or a broker, and when the controller first saw them.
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

// spares reports whether the controller must wait before it overwrites the config znode p, whose
// data differs from the metadata. kafka-configs --zookeeper may have written the data, and its
// change notification may still come.
//
// The deadline for the notification counts from the first call that saw this data, so repeated
// calls do not extend it. The wait ends when appliedUntil, the time up to which all notifications
// are applied, reaches the deadline.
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

// overdue returns the config znodes whose change notification has missed its deadline. appliedUntil
// is the time up to which all notifications have been applied.
func (u unannounced) overdue(appliedUntil time.Time) subtrees {
	paths := subtrees{}
	for p, s := range u {
		if !s.deadline().After(appliedUntil) {
			paths[p] = true
		}
	}
	return paths
}

// nextDeadline returns a channel that fires at the earliest deadline in u, when the controller
// stops waiting for that znode's change notification. It returns nil if u is empty.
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
