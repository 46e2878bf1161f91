package zk

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
)

// copiedTree tracks the copying of the cluster metadata to one tree of znodes. There is one
// copiedTree for the topics and one for the settings.
type copiedTree struct {
	copying mirrorTask
	// written is the metadata image that was last copied to the znodes, or nil if their content is
	// unknown.
	written *metadata.Image

	// leftOut contains the znodes that the controller cannot update from the metadata, because
	// their ACLs deny the brokers access. Their data may be stale.
	leftOut subtrees
	// completing schedules a retry for the znodes whose ACLs have denied the write.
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

// tryLeftOutAgain schedules another attempt to write the znodes whose ACLs have denied access. They
// must be polled, because ZooKeeper's watches do not report ACL changes.
func (t *copiedTree) tryLeftOutAgain() {
	t.completing.pauseEnds = nil
	t.forget()
}

func (t *copiedTree) forget() {
	clear(t.leftOut)
	t.written = nil
}
