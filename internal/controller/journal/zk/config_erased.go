package zk

import (
	"maps"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
)

// erasedCredentials records when the controller removed each SCRAM credential from its user's
// znode.
//
// Apache Kafka's kafka-configs may have read the credential just before, and then writes it back
// together with its own change. This map lets the controller recognize and ignore such a
// credential. A really new credential never matches, because its salt is random.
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
// to ZooKeeper. The tool rewrites the whole znode, so it can bring such credentials back by
// accident. A change that consists only of deleted credentials is left as it is. It must be
// deliberate, such as the restore of a backup.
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
