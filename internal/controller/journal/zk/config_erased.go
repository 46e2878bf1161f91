package zk

import (
	"maps"
	"time"
)

// erasedCredentials says when the mirror has removed credentials from the copy. Apache Kafka's tool may have read one of them just
// before, and writes it back together with its own change. No tool makes the same credential again, because the salt is random.
type erasedCredentials map[erasedCredential]time.Time

type erasedCredential struct{ path, fingerprint string }

// note comes before the mirror changes a znode.
func (e erasedCredentials) note(p string, before, after fingerprints, now time.Time) {
	for _, key := range scramNames {
		if old, had := before[key]; had && old != after[key] {
			e[erasedCredential{p, old}] = now
		}
	}
}

// expire forgets the credentials that no tool can have in its memory any more.
func (e erasedCredentials) expire(appliedUntil time.Time) {
	maps.DeleteFunc(e, func(_ erasedCredential, at time.Time) bool { return appliedUntil.Sub(at) > lateAnnouncementWait })
}

// removeFrom returns a change without the erased credentials. A change that has nothing else stays as it is: somebody restores a backup.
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
