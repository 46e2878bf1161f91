package zk

import (
	"bytes"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/metadata"
)

// errChangesWaiting ends a step that has read znodes which a tool has just written. They must be applied, not corrected.
var errChangesWaiting = errors.New("there are new changes below " + changesPath)

// Apache Kafka's tool writes twice: first the znode of an entity, then an announcement that lacks the change. A correction of the copy
// between these writes would erase the change.

// announcementWait is how long the mirror waits for an announcement if the data may also be outdated. Such data must not stay: the tool
// would announce it with the next change of the entity, and so bring a deleted credential back.
const announcementWait = time.Second

// lateAnnouncementWait is for data that cannot be outdated, and holds nothing up. It is twice the session timeout of Apache Kafka's tool.
const lateAnnouncementWait = time.Minute

// unannounced tells the znodes that the tool may have written from those that are outdated.
type unannounced struct {
	lastComplete *metadata.Image     // the copy without what tools have written since; nil: unknown
	usersCreated int64               // the zxid of the creation of usersPath
	sighted      map[string]sighting // by path, until the copy is correct
	spared       map[string]sighting // by path; see spare
	sparingEnds  <-chan time.Time
}

// noteComplete is called when the settings of an image have been copied.
func (u *unannounced) noteComplete(image *metadata.Image) {
	u.lastComplete = image
	for p := range u.sighted { // announced or corrected, so the same data would be a new write
		delete(u.spared, p)
	}
	clear(u.sighted)
}

// sighting is data that the mirror has found in the znode of an entity.
type sighting struct {
	data       []byte
	spareUntil time.Time // zero if the announcement has come
}

// firstSighting returns the earlier sighting of a znode if its data is still the same, and otherwise the latest one.
func firstSighting(earlier map[string]sighting, p string, latest sighting) sighting {
	if first, seen := earlier[p]; seen && bytes.Equal(first.data, latest.data) {
		return first
	}
	return latest
}

// entityParents are the parents of the znodes that kafka-configs --zookeeper changes.
var entityParents = []string{usersPath, brokerConfigsPath}

// toolMayChange reports whether a znode is that of a user or a broker.
func toolMayChange(p string) bool { return slices.Contains(entityParents, path.Dir(p)) }

// differingEntities returns the znodes that differ from the metadata, and that the tool may have written or deleted.
func differingEntities(found, want map[string][]byte) []string {
	paths := slices.Collect(maps.Keys(found))
	for p := range want { // the tool deletes the znode of a user together with the last credential, unless it has children
		_, there := found[p]
		_, hasChildren := want[p+"/clients"]
		if !there && !hasChildren && path.Dir(p) == usersPath {
			paths = append(paths, p)
		}
	}
	return slices.DeleteFunc(paths, func(p string) bool { return !toolMayChange(p) || sameJSON(found[p], want[p]) })
}

// spare changes want, so that a znode stays as it is if it was correct before somebody else wrote it. The copy is compared
// again when lateAnnouncementWait has passed. was is the copy as the mirror has left it. It returns the paths that still differ.
func (u *unannounced) spare(differing []string, found, want, was map[string][]byte) []string {
	now := time.Now()
	earlier := u.spared
	u.spared = map[string]sighting{}
	u.sparingEnds = nil
	shortest := lateAnnouncementWait
	for _, p := range differing {
		before := was[p]
		if s, seen := u.sighted[p]; seen {
			before = s.data
		}
		if _, err := parseConfig(found[p]); err != nil || !sameJSON(before, want[p]) {
			continue
		}
		u.spared[p] = firstSighting(earlier, p, sighting{found[p], now.Add(lateAnnouncementWait)})
		wait := u.spared[p].spareUntil.Sub(now)
		if wait <= 0 {
			continue
		}
		shortest = min(shortest, wait)
		u.sparingEnds = time.After(shortest)
		if data, there := found[p]; there {
			want[p] = data
		} else {
			delete(want, p)
		}
	}
	return slices.DeleteFunc(differing, func(p string) bool { return sameJSON(found[p], want[p]) })
}

// checkNoChanges comes before the mirror corrects the znodes that it has found below configsPath. It returns errChangesWaiting if the
// watch has fired; ZooKeeper reports a change before it shows its result. It waits only if a correction could erase a tool's change.
func (m *Mirror) checkNoChanges(differing []string, found map[string][]byte) error {
	if len(m.changes) > 0 {
		return errChangesWaiting
	}
	wait := m.unannounced.timeToSpare(differing, found)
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
func (u *unannounced) timeToSpare(differing []string, found map[string][]byte) (longest time.Duration) {
	now := time.Now()
	for _, p := range differing {
		u.sighted[p] = firstSighting(u.sighted, p, sighting{found[p], now.Add(announcementWait)})
		longest = max(longest, u.sighted[p].spareUntil.Sub(now))
	}
	return longest
}
