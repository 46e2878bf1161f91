package zk

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
)

// copiedTree is what the mirror knows about the copy of the topics, or about that of the settings.
type copiedTree struct {
	copying mirrorTask
	written *metadata.Image // the content of the tree; nil: unknown, must be read

	leftOut    subtrees   // locked znodes, which may differ from written
	completing mirrorTask // pauses while znodes are left out; then the tree is read again
}

func newCopiedTree(name string) copiedTree {
	return copiedTree{copying: mirrorTask{name: name}, leftOut: subtrees{}, completing: mirrorTask{name: "some of " + name}}
}

// copyTree brings a tree up to an image. write gets the earlier content, or nil.
func (m *Mirror) copyTree(t *copiedTree, root ownedRoot, image *metadata.Image, write func(w *mirrorWrite, old *metadata.Image) error) {
	w := m.newWrite(m.under, root)
	w.leftOut = t.leftOut // what an attempt finds stays known, even if the attempt fails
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

// tryLeftOutAgain follows the pause of completing. No watch tells of a changed ACL.
func (t *copiedTree) tryLeftOutAgain() {
	t.completing.pauseEnds = nil
	t.forget()
}

func (t *copiedTree) forget() {
	clear(t.leftOut)
	t.written = nil
}
