package zk

import (
	"maps"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
)

// erasedCredentials holds the SCRAM credentials that the controller has removed from users' znodes,
// with the time of each removal.
//
// Apache Kafka's kafka-configs reads a znode, modifies the data, and writes it back. If a removal
// happens in between, the tool brings the credential back by accident. So the controller ignores a
// credential that is in this map. Setting the same password again still works, because it gets a
// new random salt.
type erasedCredentials map[erasedCredential]time.Time

type erasedCredential struct{ path, fingerprint string }

// note records the SCRAM credentials that the controller is about to remove from the znode p. It
// finds them by comparing the fingerprints of the znode's old and new values.
func (e erasedCredentials) note(p string, before, after fingerprints, now time.Time) {
	for _, key := range zkdata.ScramNames {
		if old, had := before[key]; had && old != after[key] {
			e[erasedCredential{p, old}] = now
		}
	}
}

// expire forgets the SCRAM credentials that were deleted long ago. They were remembered in case a
// concurrent kafka-configs wrote them back by accident, and any such command has ended by now.
func (e erasedCredentials) expire(appliedUntil time.Time) {
	maps.DeleteFunc(e, func(_ erasedCredential, at time.Time) bool { return appliedUntil.Sub(at) > lateAnnouncementWait })
}

// removeFrom drops recently deleted SCRAM credentials from a change that kafka-configs has written
// to ZooKeeper. The tool rewrites the whole znode, so it can bring a deleted credential back by
// accident while it changes something else.
//
// If the change does nothing but bring credentials back, it is returned unmodified. The operator
// must have intended it, for example to restore a backup.
func (e erasedCredentials) removeFrom(change configChange) configChange {
	fresh := maps.Clone(change.Set)
	maps.DeleteFunc(fresh, func(_, value string) bool {
		_, erased := e[erasedCredential{change.path(), fingerprint(value)}]
		return erased
	})
	if len(fresh)+len(change.Delete) > 0 {
		change.Set = fresh
	}
	return change
}
