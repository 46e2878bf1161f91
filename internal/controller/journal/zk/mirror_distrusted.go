package zk

import (
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// reclaimDistrusted handles the znodes whose ACLs have excluded the brokers for a while. It runs
// before their data is compared with the metadata. If the cluster uses ACLs, it resets their ACLs,
// and skips the znodes where that fails. In a cluster without ACLs it leaves them unchanged,
// because a reset would open the znodes to everybody.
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
	// Stop mirroring the znodes whose ACLs could not be reset. c.walk has already marked them as
	// distrusted.
	for locked := range c.lockedTrees() {
		w.leftOut[itemOf(locked)] = true
	}
	return w.yieldIfSlow()
}

// distrustAfterCorrection applies to a znode whose ACL had excluded the brokers, and whose data has
// just been rewritten from the metadata. The znode is not trusted for at least this long. Apache
// Kafka's kafka-configs may have read forged values just before the rewrite, and may still write
// them back.
const distrustAfterCorrection = 3 * time.Second

// correction records when the mirror first restored the data of a znode whose ACL had excluded the
// brokers.
type correction struct {
	markerVersion int32
	at            time.Time
}

// trustAgain ends the special treatment of znodes whose ACLs once excluded the brokers. Each such
// znode has a marker znode, and is repeatedly compared with the metadata while the marker exists.
// trustAgain deletes the marker if the data was corrected at least distrustAfterCorrection ago.
//
// It first flushes all pending writes, because only their results show which znodes still exclude
// the brokers.
func (w *mirrorWrite) trustAgain(distrusted subtrees) error {
	if err := w.flush(); err != nil {
		return err
	}
	e := &w.m.entities
	earlier := e.corrected
	e.corrected = map[string]correction{}
	// A tool wrote these znodes concurrently, so their correction has failed.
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
