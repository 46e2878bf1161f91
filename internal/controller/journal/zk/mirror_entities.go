package zk

import (
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// This file copies the settings of users and brokers from the metadata to their config znodes.
// "Entity" in this file means one of these znodes. kafka-configs --zookeeper writes to the same
// znodes, so the controller reads each one before overwriting it.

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
	// touched contains the config znodes that a tool such as kafka-configs has written. The
	// controller checks their content the next time that it copies the metadata to ZooKeeper.
	touched subtrees
	spared  unannounced
	erased  erasedCredentials
	// appliedUntil records progress: all change notifications created before this time have been
	// applied.
	appliedUntil time.Time

	// doubtful is true if differences between the znodes and the metadata are probably an accident,
	// and not a change made with kafka-configs. The znodes must then be corrected soon. The next
	// comparison of all znodes clears the flag.
	doubtful     bool
	usersCreated int64 // the zxid of the creation of usersPath

	stuck map[requestZnode]bool // the change notifications that could not be applied
	// newAndUnreadable contains config znodes of users and brokers that have no settings in the
	// metadata yet. An ACL keeps the controller from reading these znodes, so their change
	// notifications stay pending until they become readable.
	newAndUnreadable subtrees
	// corrected contains the config znodes that the controller has overwritten because their values
	// may have been forged. Changes to these znodes are ignored for a short time
	// (distrustAfterCorrection), because kafka-configs may have read the forged values and may
	// write them back.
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

// rereadEntities reads the config znodes of users and brokers that an incremental update is about
// to write, because tools may have changed them. It includes any other config znodes that are due
// for a comparison with the metadata. It updates both maps:
//   - old gets the data that the znodes contain now.
//   - want gets the data that they should contain according to the metadata.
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

// leaveOutNewAndUnreadable makes the controller skip some config znodes while it copies the
// metadata to ZooKeeper. A tool has created these znodes for new users or brokers, with an ACL that
// denies the controller read access.
//
// Once a skipped znode becomes readable, its values are normally added to the metadata. But if the
// metadata by now has its own settings for the user or broker, this function marks the znode so
// that its values are ignored.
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

// compareAllEntities decides which config znodes of users and brokers may be overwritten with the
// values from the metadata. It examines the users and brokers from three sources:
//   - the metadata
//   - the znodes below /config
//   - the znodes below baselinesPath, where the controller notes the values that it already knows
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

// compareEntities decides which config znodes of users and brokers may be overwritten with the
// values from the metadata. It must be called before mirrorWrite.follow. The arguments include:
//   - found: the current data of the znodes
//   - want: the data according to the metadata
//   - distrusted: the znodes in which changes by tools are ignored
//
// A tool such as kafka-configs first writes a znode, and then creates a change notification. So a
// changed znode must not be overwritten while its notification may still arrive. compareEntities
// removes it from the found and want maps, unless it is distrusted.
//
// For each remaining znode, compareEntities prepares an update of its baseline, the companion znode
// in which the controller notes the values that it has already seen.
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

// baselineOp returns the ZooKeeper operations that store the wanted values in b. A baseline is a
// companion of a config znode, in which the controller notes the values that it has already seen.
//
// The operations must tolerate a concurrent write to the baseline, because the goroutine that
// handles client requests also adds values to it; see overtaking.record.
func (w *mirrorWrite) baselineOp(b baseline, actual, wanted fingerprints) mirrorOp {
	// The config znode is about to be overwritten. b is the controller's record of that znode's
	// values. Rewrite b even if it seems up to date, so that no old value stays in it.
	if !actual.equal(wanted) {
		return b.rewrite(w.s, wanted)
	}
	// The config znode needs no change, but b, the controller's record of its values, may be
	// outdated. Make the update of b fail if a tool has written the config znode since it was read.
	// Otherwise the update could overwrite newer values in b.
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
