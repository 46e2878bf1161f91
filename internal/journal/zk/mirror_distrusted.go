package zk

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

// reclaimDistrusted comes before the distrusted znodes are compared with the metadata. In a protected cluster it replaces their ACLs,
// and leaves those out of the copy that are still locked. In an open cluster the ACLs stay, because new ones would open the znodes.
func (w *mirrorWrite) reclaimDistrusted(distrusted subtrees) error {
	w.knowsDistrusted = true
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
		w.m.log.Info("reset the ACLs of a znode that was locked or outdated", "znode", w.s.c.path(p))
	}
	if len(c.Locked) == 0 {
		return nil
	}
	for _, full := range c.Locked { // the walk has marked them
		w.leftOut[itemOf(strings.TrimPrefix(full, w.s.c.chroot))] = true
	}
	return w.giveWay()
}

// leaveOutDistrusted comes before each write, because a tool or the protector may have created a marker since the last comparison.
func (w *mirrorWrite) leaveOutDistrusted(p string) error {
	if w.knowsDistrusted || !isReadBack(p) {
		return nil
	}
	distrusted, err := w.s.readDistrusted(w.ctx)
	maps.Copy(w.leftOut, distrusted)
	w.knowsDistrusted = true
	return err
}

// trustAgain deletes the markers of the znodes that have been corrected. It first completes the copy, because only then is it known
// which znodes are still locked.
func (w *mirrorWrite) trustAgain(distrusted subtrees) error {
	if err := w.flush(); err != nil {
		return err
	}
	for p := range distrusted {
		if w.leftOut.contains(p) {
			continue
		}
		if err := w.deleteTree(markerPath(p)); err != nil {
			return err
		}
	}
	return nil
}

// noticeMarkers has the settings compared again if somebody else has created a marker.
func (m *Mirror) noticeMarkers(f *fence) error {
	distrusted, err := f.s.readDistrusted(m.ctx)
	for p := range distrusted {
		if !m.configsCopy.leftOut.contains(p) {
			m.configsCopy.written = nil
		}
	}
	return err
}

// distrustOutdated follows each attempt to copy the settings. The copy stands still while announcements cannot be applied, and Apache
// Kafka's tool would later bring back what is deleted meanwhile.
func (m *Mirror) distrustOutdated(image *metadata.Image) {
	var outdated []string
	failure := m.applying.failure
	switch {
	case m.configsCopy.written != nil:
	case m.applying.pauseEnds == nil:
		return // the copy follows soon
	case m.copiedOrMarked != nil:
		outdated = slices.Collect(maps.Keys(changedEntities(m.copiedOrMarked, image)))
	case isStuck(failure) || errors.Is(failure, errLocked) || errors.Is(failure, errRootLocked):
		// An earlier controller may have ended before it had marked everything.
		found, err := m.under.s.readEntities(m.ctx)
		if err != nil {
			return
		}
		outdated = differingEntities(found, configZnodes(image, clientZnodes{}))
	default:
		return // the first users of a cluster differ from the metadata too, and a passing failure must not drop them
	}
	err := parallel(len(outdated), aclRequests, func(i int) error { return m.under.s.distrust(m.ctx, outdated[i]) })
	if err == nil { // otherwise the next step tries again; a problem is reported already
		m.copiedOrMarked = image
	}
}

// changedEntities returns the znodes of the users whose credentials differ between two images, and of the brokers whose settings do.
func changedEntities(from, to *metadata.Image) subtrees {
	changed := subtrees{}
	for old, now := range to.ScramCredentialsSince(from) {
		for _, s := range appendCredential(appendCredential(nil, old), now) {
			changed[s.path] = true
		}
	}
	for _, image := range []*metadata.Image{from, to} {
		for r := range image.Configs() {
			if r.Kind == metadata.BrokerConfig && !maps.Equal(from.Config(r.Kind, r.Name), to.Config(r.Kind, r.Name)) {
				p, _ := configPath(r) // each broker has a znode
				changed[p] = true
			}
		}
	}
	return changed
}
