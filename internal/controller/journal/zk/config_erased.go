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

// expire forgets the SCRAM credentials that were removed from their znodes long ago. By now, a
// kafka-configs run that read one before its removal has ended, and cannot write it back.
func (e erasedCredentials) expire(appliedUntil time.Time) {
	maps.DeleteFunc(e, func(_ erasedCredential, at time.Time) bool { return appliedUntil.Sub(at) > lateAnnouncementWait })
}

// removeFrom filters a config change that a tool has written to ZooKeeper. It drops the SCRAM
// credentials that the controller had just removed, and that the tool has written back by accident.
// If the change contains nothing else, it is kept: it must be deliberate, as in the restore of a
// backup.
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
