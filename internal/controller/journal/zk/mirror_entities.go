package zk

import (
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// This file copies the settings of users and brokers from the metadata to their znodes, which it
// calls entities. kafka-configs --zookeeper writes these znodes too, so the controller reads each
// of them before overwriting it.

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

// copiedEntities is what the controller tracks while it copies the settings of users and brokers
// from the metadata to their znodes. It is reset at each controller election.
type copiedEntities struct {
	// touched contains the znodes that a tool has written. They are compared with the metadata the
	// next time that the controller updates the znodes.
	touched subtrees
	spared  unannounced
	erased  erasedCredentials
	// appliedUntil is a time such that all change notifications created before it have been
	// applied.
	appliedUntil time.Time

	// doubtful is true if differences between the znodes and the metadata are probably an accident,
	// and not a change made with kafka-configs. The znodes must then be corrected soon. The next
	// comparison of all znodes clears the flag.
	doubtful     bool
	usersCreated int64 // the zxid of the creation of usersPath

	stuck map[requestZnode]bool // the change notifications that could not be applied
	// newAndUnreadable contains the znodes that the controller may not read, of users and brokers
	// that have no settings in the metadata yet. Their change notifications stay pending until the
	// znodes become readable.
	newAndUnreadable subtrees
	// corrected contains znodes whose ACL once locked the brokers out, and whose data has since
	// been rewritten from the metadata. Values in them are still not accepted, until trustAgain
	// lifts that restriction.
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

// rereadEntities reads the znodes of users and brokers again before an incremental update, because
// tools may have changed them.
//
// The map old has the data that the znodes are believed to contain, and is corrected from
// ZooKeeper. The map want has the data to write. Other users and brokers that are due to be
// compared with the metadata are added to both maps.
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

// leaveOutNewAndUnreadable keeps this update from writing the znodes of new users and brokers that
// the controller may not read.
//
// The change notification for such a znode stays pending, so its values can still be accepted
// later. But if the metadata now has settings for the same user or broker, the znode is marked as
// distrusted, which means that no values are accepted from it.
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

// compareAllEntities decides for all users and brokers whether their znodes may be overwritten with
// the values from the metadata. It covers those that have a znode, settings in the metadata, or a
// record of known values below baselinesPath.
func (w *mirrorWrite) compareAllEntities(distrusted subtrees, found, want map[string][]byte) error {
	e := &w.m.entities
	usersCreated, err := w.s.createdZxid(w.ctx, usersPath)
	if err != nil {
		return err
	}
	// No tool deletes /config/users itself. So if that znode was deleted and created again, the
	// users below it were lost by accident, and their znodes must be restored soon.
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

// compareEntities decides which znodes of users and brokers may be overwritten with the values from
// the metadata. The map found has their actual data, and the map want has the desired data.
//
// A znode is left alone if a tool has changed it and the tool's change notification may still
// arrive. Such a znode is removed from both maps. This does not apply to the znodes in distrusted,
// whose values would not be accepted anyway.
//
// For all other znodes, compareEntities also prepares to update the baseline, which is the
// controller's record of the znode's values. It must be called before mirrorWrite.follow.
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

// baselineOp returns the ZooKeeper operations that store the wanted values in b. A baseline records
// which values in the znode of a user or broker the controller already knows.
//
// The operations must tolerate a concurrent write to b. While it handles a client request,
// overtaking.record may add values that a tool has written to the znode.
func (w *mirrorWrite) baselineOp(b baseline, actual, wanted fingerprints) mirrorOp {
	// The znode is about to be overwritten. Always rewrite b too, the controller's record of the
	// znode's values, so that it keeps none of the old values.
	if !actual.equal(wanted) {
		return b.rewrite(w.s, wanted)
	}
	// The znode needs no change, but b, the controller's record of the znode's values, may differ.
	// The znode was read first. If a tool has written it since, b may be the newer of the two. So
	// update b only on the condition that the znode is unchanged.
	o := b.update(w.s, wanted)
	switch {
	case len(o.ops) == 0:
	case actual != nil:
		o.ops = append(o.ops, w.s.check(b.path, w.version(b.path)))
	// ZooKeeper has no operation that asserts within a multi that a znode is absent. Creating the
	// znode and deleting it again has that effect.
	default:
		o.ops = append(o.ops, w.s.create(b.path, nil, 0), w.s.delete(b.path, anyVersion))
	}
	return o
}

// mayBeToolResult reports whether Apache Kafka's kafka-configs could have left the znode p as it
// was found:
//   - If the znode exists, it must contain valid JSON.
//   - If it is missing, it must be the znode of a user, and have no children. The tool deletes such
//     a znode when it removes the user's last credential.
func (w *mirrorWrite) mayBeToolResult(p string, found map[string][]byte) bool {
	data, exists := found[p]
	if !exists {
		return path.Dir(p) == usersPath && w.m.clients[p+"/clients"] == nil
	}
	_, err := zkdata.ParseConfig(data)
	return err == nil
}
