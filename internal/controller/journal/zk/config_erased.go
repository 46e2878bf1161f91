package zk

import (
	"maps"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
)

// erasedCredentials records when the mirror removed each credential from the znode of its user.
// Apache Kafka's kafka-configs may have read the credential just before, and then writes it back
// together with its own change. A new credential never equals a removed credential, because the
// salt is random.
type erasedCredentials map[erasedCredential]time.Time

type erasedCredential struct{ path, fingerprint string }

// note records the credentials that the mirror is about to remove from the znode p. before and
// after describe the znode's old and new data.
func (e erasedCredentials) note(p string, before, after fingerprints, now time.Time) {
	for _, key := range zkdata.ScramNames {
		if old, had := before[key]; had && old != after[key] {
			e[erasedCredential{p, old}] = now
		}
	}
}

// expire forgets the credentials that were removed so long ago that no running tool can have read
// them.
func (e erasedCredentials) expire(appliedUntil time.Time) {
	maps.DeleteFunc(e, func(_ erasedCredential, at time.Time) bool { return appliedUntil.Sub(at) > lateAnnouncementWait })
}

// removeFrom returns change without the erased credentials. A change that consists only of such
// credentials is returned unchanged, because it must be deliberate, as in the restore of a backup.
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
