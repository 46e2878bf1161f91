package zk

import (
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/metadata"
)

// The znodes of users and brokers are called entities here. Tools write them too, so the mirror reads each one before it writes it.

// entityParents are the parents of the znodes that kafka-configs --zookeeper changes.
var entityParents = []string{usersPath, brokerConfigsPath}

func isEntity(p string) bool { return slices.Contains(entityParents, path.Dir(p)) }

func entitiesAmong(sets ...map[string][]byte) subtrees {
	entities := subtrees{}
	for _, znodes := range sets {
		for p := range znodes {
			if isEntity(p) {
				entities[p] = true
			}
		}
	}
	return entities
}

// copiedEntities is what the mirror of one leader knows about the entities.
type copiedEntities struct {
	touched      subtrees // a tool has written them, so the next copy compares them
	spared       unannounced
	erased       erasedCredentials
	appliedUntil time.Time // all earlier announcements have been applied

	doubtful     bool  // until the next comparison of all: what differs from its baseline is probably no tool's change
	usersCreated int64 // the zxid of the creation of usersPath

	stuck            map[request]bool      // the announcements that could not be applied
	newAndUnreadable subtrees              // the metadata lacks them; their announcements wait until the brokers may read the znodes
	corrected        map[string]correction // the distrusted ones; see trustAgain
}

func newCopiedEntities() copiedEntities {
	return copiedEntities{touched: subtrees{}, spared: unannounced{}, erased: erasedCredentials{}, stuck: map[request]bool{}, newAndUnreadable: subtrees{}}
}

// rereadEntities prepares a change of the copy from one set of znodes to another. It replaces the entities among the old znodes with
// what ZooKeeper has, and adds those that are due for a comparison to both sets.
func (w *mirrorWrite) rereadEntities(image *metadata.Image, old, want map[string][]byte) (entities subtrees, err error) {
	e := &w.m.entities
	entities = entitiesAmong(old, want)
	maps.Copy(entities, e.touched)
	maps.Copy(entities, e.spared.overdue(e.appliedUntil))
	for p := range entities {
		delete(old, p)
		if data, exists := w.m.clients.dataOf(p); exists {
			want[p] = data
		} else if path.Dir(p) == brokerConfigsPath && settingsOf(image, p) != nil {
			want[p] = configJSON(settingsOf(image, p))
		}
	}
	if err := w.leaveOutNewAndUnreadable(want); err != nil {
		return nil, err
	}
	_, err = w.read(slices.Collect(maps.Keys(entities)), old)
	return entities, err
}

// leaveOutNewAndUnreadable keeps the announcements of such znodes valid, unless the metadata has got something newer.
func (w *mirrorWrite) leaveOutNewAndUnreadable(want map[string][]byte) error {
	for p := range w.m.entities.newAndUnreadable {
		w.leftOut[p] = true
		if want[p] == nil {
			continue
		}
		if err := w.leaveOut(p); err != nil {
			return err
		}
	}
	return nil
}

// compareAllEntities is compareEntities for the whole copy.
func (w *mirrorWrite) compareAllEntities(distrusted subtrees, found, want map[string][]byte) error {
	e := &w.m.entities
	usersCreated, err := w.s.createdZxid(w.ctx, usersPath)
	if err != nil {
		return err
	}
	if usersCreated != e.usersCreated { // no tool deletes the parent, so the users are missing by a slip
		e.usersCreated = usersCreated
		e.doubtful = true
	}
	entities, err := w.s.listFlatNames(w.ctx, baselinesPath)
	if err != nil {
		return err
	}
	maps.Copy(entities, entitiesAmong(found, want))
	maps.DeleteFunc(e.spared, func(p string, _ sighting) bool { return !entities[p] })
	if err := w.compareEntities(entities, distrusted, found, want); err != nil {
		return err
	}
	e.doubtful = false
	return nil
}

// compareEntities comes before follow. It removes the znodes with unannounced changes from both sets, and prepares the
// baselines of the others. No announcement would count for a distrusted znode, so none of those is spared.
func (w *mirrorWrite) compareEntities(entities, distrusted subtrees, found, want map[string][]byte) error {
	if w.m.store.Write == nil {
		return nil
	}
	e := &w.m.entities
	clear(e.touched)
	paths := slices.Collect(maps.Keys(entities))
	baselines := make([]baseline, len(paths))
	if err := parallel(len(paths), mirrorReaders, func(i int) (err error) {
		baselines[i], err = w.s.readBaseline(w.ctx, paths[i])
		return err
	}); err != nil {
		return err
	}
	now := time.Now()
	for _, b := range baselines {
		p := b.path
		if w.leftOut.contains(p) {
			delete(e.spared, p)
			continue
		}
		actual := fingerprintsAt(found, p)
		wanted := fingerprintsAt(want, p)
		byTool := !actual.equal(b.prints) && !actual.equal(wanted) && !distrusted.contains(p) && w.toolMayLeave(p, found)
		urgent := e.doubtful || !wanted.equal(b.prints)
		if byTool && e.spared.spares(p, sighting{actual, now, urgent}, e.appliedUntil) {
			delete(found, p)
			delete(want, p)
			continue
		}
		delete(e.spared, p)
		e.erased.note(p, actual, wanted, now)
		w.baselines[p] = w.baselineOp(b, actual, wanted)
	}
	return nil
}

// baselineOp returns what goes with the copy of an entity. Meanwhile an overtaking request may put a tool's values into the baseline.
func (w *mirrorWrite) baselineOp(b baseline, actual, wanted fingerprints) mirrorOp {
	if !actual.equal(wanted) { // those values leave the znode, so they must not stay in the baseline
		return b.rewrite(w.s, wanted)
	}
	// The znode was read before the baseline. If a tool has written it since, the baseline may be right.
	o := b.update(w.s, wanted)
	switch {
	case len(o.ops) == 0:
	case actual != nil:
		o.ops = append(o.ops, w.s.check(b.path, w.version(b.path)))
	default: // ZooKeeper has no other check that a znode is missing
		o.ops = append(o.ops, w.s.create(b.path, nil, 0), w.s.delete(b.path, anyVersion))
	}
	return o
}

// toolMayLeave reports whether Apache Kafka's tool can leave an entity as it was found. The tool deletes the znode of a user together
// with the last credential, unless the znode has children.
func (w *mirrorWrite) toolMayLeave(p string, found map[string][]byte) bool {
	data, exists := found[p]
	if !exists {
		return path.Dir(p) == usersPath && w.m.clients[p+"/clients"] == nil
	}
	_, err := parseConfig(data)
	return err == nil
}
