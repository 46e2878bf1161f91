package zk

import (
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// reclaimDistrusted resets the ACLs of znodes to which the brokers were once denied access. Call it
// before comparing these znodes with the metadata. A znode whose ACL cannot be reset is left out of
// the comparison.
//
// If the cluster does not use ZooKeeper ACLs, nothing is reset, because a reset would open the
// znodes to everybody.
func (w *mirrorWrite) reclaimDistrusted(distrusted subtrees) error {
	if len(distrusted) == 0 {
		return nil
	}
	owners, err := w.s.findOwners(w.ctx)
	if err != nil {
		return err
	}
	for p := range distrusted {
		if w.leftOut.contains(p) {
			continue
		}
		if owners != nil {
			if err := w.resetACLs(p, owners); err != nil {
				return err
			}
		}
		marker, err := w.s.get(w.ctx, markerPath(p))
		if err != nil {
			return err
		}
		w.versions[markerPath(p)] = marker.stat.Version
	}
	return nil
}

func (w *mirrorWrite) resetACLs(p string, owners []gozk.ACL) error {
	c := &aclChange{s: w.s, ctx: w.ctx, owners: owners, hasLog: true, replace: true}
	if err := c.walk(p); err != nil {
		return err
	}
	if c.Changed > 0 || len(c.Deleted) > 0 {
		w.m.log.Info("reset the ACLs of a znode that was locked", "znode", w.s.c.path(p))
	}
	if len(c.Locked) == 0 {
		return nil
	}
	// Stop writing metadata to the znodes whose ACLs could not be reset. c.walk has already marked
	// their data as untrusted.
	for locked := range c.lockedTrees() {
		w.leftOut[itemOf(locked)] = true
	}
	return w.yieldIfSlow()
}

// distrustAfterCorrection is the minimum time for which a znode stays untrusted after the
// controller has corrected it.
//
// If a znode's ACL has locked the brokers out, its values may be forged, so the controller
// overwrites them from the metadata. The delay is needed because kafka-configs may have read the
// forged values just before, and may still write them back.
const distrustAfterCorrection = 3 * time.Second

// correction records when an untrusted znode was first overwritten with the correct data from the
// metadata. A znode is untrusted if its ACL has locked the brokers out at some time.
type correction struct {
	markerVersion int32
	at            time.Time
}

// trustAgain deletes the markers that flag znodes as untrusted, once they are no longer needed.
//
// A znode gets a marker if its ACL locks the brokers out, because its data may then be forged.
// While the marker exists, the controller keeps overwriting the data with the values from the
// metadata. The marker is deleted distrustAfterCorrection after the first overwrite.
//
// trustAgain first flushes all pending writes, because only their results show which znodes still
// lock the brokers out.
func (w *mirrorWrite) trustAgain(distrusted subtrees) error {
	if err := w.flush(); err != nil {
		return err
	}
	e := &w.m.entities
	earlier := e.corrected
	e.corrected = map[string]correction{}
	// A tool wrote these znodes while the controller was correcting them, so they must stay
	// untrusted. Exclude them from the loop below, which restores the trust.
	for p := range e.touched {
		delete(distrusted, p)
		delete(distrusted, kindOf(p))
	}
	for p := range distrusted {
		if w.leftOut.contains(p) {
			continue
		}
		first, corrected := earlier[p]
		if version := w.version(markerPath(p)); !corrected || first.markerVersion != version {
			first = correction{version, time.Now()}
		}
		if e.appliedUntil.Sub(first.at) < distrustAfterCorrection {
			e.corrected[p] = first
		} else if err := w.deleteTree(markerPath(p)); err != nil {
			return err
		}
	}
	return nil
}
