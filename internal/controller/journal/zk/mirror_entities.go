package zk

import (
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// The znodes of users and brokers are called entities here. Tools write them too, so the mirror
// reads each entity before writing it.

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

// copiedEntities is the mirror's state about the znodes of users and brokers. It is reset at each
// election.
type copiedEntities struct {
	// touched contains the znodes that a tool has written, which the next pass must compare with
	// the metadata.
	touched subtrees
	spared  unannounced
	erased  erasedCredentials
	// appliedUntil is a time such that all change notifications created before it have been
	// applied.
	appliedUntil time.Time

	// doubtful is true if unexpected data in the znodes probably does not come from kafka-configs,
	// and so must be corrected soon. It is cleared when all znodes are next compared with the
	// metadata.
	doubtful     bool
	usersCreated int64 // the zxid of the creation of usersPath

	stuck map[requestZnode]bool // the announcements that could not be applied
	// newAndUnreadable contains the unreadable znodes of users and brokers that have no settings in
	// the metadata yet. Their announcements stay pending until the brokers may read the znodes.
	newAndUnreadable subtrees
	// corrected contains the znodes whose data was restored after a wrong ACL, but that are still
	// listed below distrustedPath. See trustAgain.
	corrected map[string]correction
}

func newCopiedEntities() copiedEntities {
	return copiedEntities{
		touched:          subtrees{},
		spared:           unannounced{},
		erased:           erasedCredentials{},
		stuck:            map[requestZnode]bool{},
		newAndUnreadable: subtrees{},
	}
}

// rereadEntities prepares an incremental update from the znodes in old to the znodes in want. Tools
// may have changed the znodes of users and brokers, so it replaces their data in old with the data
// in ZooKeeper. It also adds the users and brokers that are due for a comparison to both maps.
func (w *mirrorWrite) rereadEntities(image *metadata.Image, old, want map[string][]byte) (entities subtrees, err error) {
	e := &w.m.entities
	entities = entitiesAmong(old, want)
	maps.Copy(entities, e.touched)
	maps.Copy(entities, e.spared.overdue(e.appliedUntil))
	for p := range entities {
		delete(old, p)
		if data, exists := w.m.clients.DataOf(p); exists {
			want[p] = data
		} else if path.Dir(p) == brokerConfigsPath && settingsOf(image, p) != nil {
			want[p] = zkdata.ConfigJSON(settingsOf(image, p))
		}
	}
	if err := w.leaveOutNewAndUnreadable(want); err != nil {
		return nil, err
	}
	_, err = w.read(slices.Collect(maps.Keys(entities)), old)
	return entities, err
}

// leaveOutNewAndUnreadable excludes the unreadable znodes of new users and brokers from mirroring.
// Their announcements stay valid, unless the metadata now has settings for the same znode. In that
// case the znode is marked as distrusted.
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

// compareAllEntities calls compareEntities for all users and brokers that have a znode, a baseline
// or settings.
func (w *mirrorWrite) compareAllEntities(distrusted subtrees, found, want map[string][]byte) error {
	e := &w.m.entities
	usersCreated, err := w.s.createdZxid(w.ctx, usersPath)
	if err != nil {
		return err
	}
	// No tool deletes /config/users itself. If it was created again, missing users are an accident,
	// and must be restored soon.
	if usersCreated != e.usersCreated {
		e.usersCreated = usersCreated
		e.doubtful = true
	}
	entities, err := w.s.listFlatNames(w.ctx, baselinesPath)
	if err != nil {
		return err
	}
	maps.Copy(entities, entitiesAmong(found, want))
	maps.DeleteFunc(e.spared, func(p string, _ unexpectedData) bool { return !entities[p] })
	if err := w.compareEntities(entities, distrusted, found, want); err != nil {
		return err
	}
	e.doubtful = false
	return nil
}

// compareEntities decides which znodes of users and brokers the mirror may overwrite. found and
// want contain their actual and desired data. A znode that a tool has changed, and whose change
// notification may still arrive, is removed from both maps. For all other znodes, compareEntities
// prepares the update of the baseline. A distrusted znode is always overwritten, because its data
// would not be accepted anyway. The caller must call compareEntities before mirrorWrite.follow.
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
		byTool := !actual.equal(b.prints) && !actual.equal(wanted) && !distrusted.contains(p) && w.mayBeToolResult(p, found)
		urgent := e.doubtful || !wanted.equal(b.prints)
		if byTool && e.spared.spares(p, unexpectedData{actual, now, urgent}, e.appliedUntil) {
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

// baselineOp returns the operations that set the baseline b to wanted. They must be correct even if
// a client request concurrently adds a tool's values to the baseline (see overtaking.record).
func (w *mirrorWrite) baselineOp(b baseline, actual, wanted fingerprints) mirrorOp {
	// If the znode is about to be overwritten, always write the baseline too, so that it keeps none
	// of the old values.
	if !actual.equal(wanted) {
		return b.rewrite(w.s, wanted)
	}
	// The znode was read before the baseline. If a tool has written the znode in between, the
	// baseline may be right. So update the baseline only if the znode is unchanged.
	o := b.update(w.s, wanted)
	switch {
	case len(o.ops) == 0:
	case actual != nil:
		o.ops = append(o.ops, w.s.check(b.path, w.version(b.path)))
	// Creating and deleting a znode is the only way to check in a multi that it does not exist.
	default:
		o.ops = append(o.ops, w.s.create(b.path, nil, 0), w.s.delete(b.path, anyVersion))
	}
	return o
}

// mayBeToolResult reports whether the state of the znode p could be the result of Apache Kafka's
// kafka-configs. That tool writes valid JSON, and deletes the znode of a user together with the
// last credential, unless the znode has children.
func (w *mirrorWrite) mayBeToolResult(p string, found map[string][]byte) bool {
	data, exists := found[p]
	if !exists {
		return path.Dir(p) == usersPath && w.m.clients[p+"/clients"] == nil
	}
	_, err := zkdata.ParseConfig(data)
	return err == nil
}
