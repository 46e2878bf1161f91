package zk

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
)

// copiedTree is the mirror's state for one tree of znodes: either the topics or the settings.
type copiedTree struct {
	copying mirrorTask
	// written is the image that the tree reflects, or nil if the znodes must be read and compared.
	written *metadata.Image

	// leftOut contains the znodes that the controller cannot update from the metadata, because
	// their ACLs deny the brokers access. Their data may be stale.
	leftOut subtrees
	// completing schedules the next attempt to write the znodes in leftOut.
	completing mirrorTask
}

func newCopiedTree(name string) copiedTree {
	return copiedTree{copying: mirrorTask{name: name}, leftOut: subtrees{}, completing: mirrorTask{name: "some of " + name}}
}

// copyTree updates a tree of znodes so that it matches image. The write callback receives the image
// that the znodes matched before, or nil if that is unknown.
func (m *Mirror) copyTree(t *copiedTree, root ownedRoot, image *metadata.Image, write func(w *mirrorWrite, old *metadata.Image) error) {
	w := m.newWrite(m.under, root)
	// leftOut is the set of znodes whose ACLs forbid the update, and w adds to it. Share the set
	// instead of copying it, so that t keeps the additions even if the update fails.
	w.leftOut = t.leftOut
	old := t.written
	t.written = nil
	if !m.attempt(&t.copying, func() error { return write(w, old) }) {
		return
	}
	t.written = image
	switch {
	case len(t.leftOut) == 0:
		m.forgetFailure(&t.completing)
	case t.completing.pauseEnds == nil:
		paths := childPaths(m.e.c.path("/"), slices.Sorted(maps.Keys(t.leftOut)))
		m.pauseAfter(&t.completing, lockedError(paths))
	}
}

// tryLeftOutAgain makes the mirror retry the znodes whose ACLs excluded the brokers. They must be
// polled, because no watch reports a changed ACL.
func (t *copiedTree) tryLeftOutAgain() {
	t.completing.pauseEnds = nil
	t.forget()
}

func (t *copiedTree) forget() {
	clear(t.leftOut)
	t.written = nil
}
