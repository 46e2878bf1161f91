package zk

import (
	"maps"
	"strings"

	"gregor/internal/metadata"
)

// reclaimDistrusted comes before the distrusted znodes are compared with the metadata. In a protected cluster it replaces their ACLs,
// and leaves those out of the copy that are still locked. In an open cluster the ACLs stay, because new ones would open the znodes.
func (w *mirrorWrite) reclaimDistrusted(distrusted subtrees) error {
	if len(distrusted) == 0 {
		return nil
	}
	for p := range distrusted {
		marker, err := w.s.get(w.ctx, markerPath(p))
		if err != nil {
			return err
		}
		w.versions[markerPath(p)] = marker.stat.Version
	}
	owners, err := w.s.findOwners(w.ctx)
	if err != nil || owners == nil {
		return err
	}
	c := &aclChange{s: w.s, ctx: w.ctx, owners: owners, hasLog: true, replace: true}
	for p := range distrusted {
		if err := c.walk(p); err != nil {
			return err
		}
	}
	if c.Changed > 0 || len(c.Deleted) > 0 {
		w.m.log.Info("reset the ACLs of znodes of users or brokers that were locked", "changed", c.Changed, "replaced", Examples(c.Deleted))
	}
	for _, full := range c.Locked {
		if err := w.leaveOut(strings.TrimPrefix(full, w.s.c.chroot)); err != nil {
			return err
		}
	}
	return nil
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

// noticeMarkers has the settings compared again if a tool has marked a znode that the mirror still writes to.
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
	if m.copiedOrMarked == nil || m.configsCopy.written != nil {
		m.copiedOrMarked = image
		return
	}
	if m.applying.pauseEnds == nil {
		return // the copy follows soon
	}
	for p := range changedEntities(m.copiedOrMarked, image) {
		if m.under.s.distrust(m.ctx, p) != nil {
			return // the problem is reported already, and the next step tries again
		}
	}
	m.copiedOrMarked = image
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
