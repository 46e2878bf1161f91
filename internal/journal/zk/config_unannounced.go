package zk

import (
	"bytes"
	"errors"
	"path"
	"time"
)

// errChangesWaiting ends a step that has read znodes which a tool has just written. They must be applied, not corrected.
var errChangesWaiting = errors.New("there are new changes below " + changesPath)

// announcementWait is how long the mirror gives Apache Kafka's tool between its two writes: the znode of an entity, and the announcement.
const announcementWait = time.Second

// sighting is data that the mirror has found in the znode of an entity.
type sighting struct {
	data       []byte
	spareUntil time.Time // zero if the announcement has come
}

// checkNoChanges comes before the mirror corrects the znodes that it has found below configsPath. It returns errChangesWaiting if the
// watch has fired; ZooKeeper reports a change before it shows its result. It waits only if a correction could erase a tool's change.
func (m *Mirror) checkNoChanges(found, want map[string][]byte) error {
	if len(m.changes) > 0 {
		return errChangesWaiting
	}
	wait := m.timeToSpare(found, want)
	if m.changes == nil || wait == 0 {
		return nil
	}
	select {
	case <-m.changes:
		m.changes = nil
		m.signal()
		return errChangesWaiting
	case <-time.After(wait):
		return nil
	case <-m.ctx.Done():
		return ErrClosed
	}
}

// timeToSpare returns for how long an announcement may still explain the znode of a user or a broker that differs from the metadata.
// The time counts from the first sighting, so that a stream of other announcements does not put the correction off for ever.
func (m *Mirror) timeToSpare(found, want map[string][]byte) (longest time.Duration) {
	now := time.Now()
	compare := func(p string) {
		if sameJSON(found[p], want[p]) {
			return
		}
		if first, seen := m.sighted[p]; !seen || !bytes.Equal(first.data, found[p]) {
			m.sighted[p] = sighting{found[p], now.Add(announcementWait)}
		}
		longest = max(longest, m.sighted[p].spareUntil.Sub(now))
	}
	for p := range found {
		if parent := path.Dir(p); parent == usersPath || parent == brokerConfigsPath {
			compare(p)
		}
	}
	for p := range want { // the tool deletes the znode of a user together with the last credential
		if _, there := found[p]; !there && path.Dir(p) == usersPath {
			compare(p)
		}
	}
	return longest
}
