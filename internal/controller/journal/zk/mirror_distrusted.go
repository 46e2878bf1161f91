package zk

import (
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// reclaimDistrusted comes before the distrusted znodes are compared with the metadata. In a protected cluster it replaces their ACLs,
// and leaves those out of the copy that are still locked. In an open cluster the ACLs stay, because new ones would open the znodes.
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
	for locked := range c.lockedTrees() { // the walk has marked them
		w.leftOut[itemOf(locked)] = true
	}
	return w.giveWay()
}

// distrustAfterCorrection is how long a marker stays at least. Apache Kafka's tool may have read a stranger's values just before the
// correction, and writes them back.
const distrustAfterCorrection = 3 * time.Second

// correction says when a distrusted znode was first corrected.
type correction struct {
	markerVersion int32
	at            time.Time
}

// trustAgain deletes the markers of the znodes that were corrected long enough ago; noticeDamage repeats the comparison until then. It
// first completes the copy, because only then is it known which znodes are still locked.
func (w *mirrorWrite) trustAgain(distrusted subtrees) error {
	if err := w.flush(); err != nil {
		return err
	}
	e := &w.m.entities
	earlier := e.corrected
	e.corrected = map[string]correction{}
	for p := range e.touched { // a tool was faster than the correction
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
