package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	gozk "github.com/go-zookeeper/zk"
)

const (
	mirrorOps     = 500       // operations in a multi, approximately
	mirrorBytes   = 256 << 10 // maximum size of a multi
	mirrorReaders = 4         // requests in flight; requests of the journal are sent in between
	manyLocked    = 100       // the search for more locked items takes long, so it gives way to other work
)

// mirrorWrite writes the topics or the settings once. It groups operations into multis.
type mirrorWrite struct {
	m     *Mirror
	f     *fence
	s     *session
	ctx   context.Context
	ops   []mirrorOp
	bytes int
	root  ownedRoot // above the znodes
	wrote bool      // a multi may have had an effect

	versions map[string]int32 // of the znodes that were read, and that tools write too
	leftOut  subtrees         // locked znodes; nothing is written there
}

// mirrorOp is an operation with the path of its znode.
type mirrorOp struct {
	path string
	op   any
}

func (m *Mirror) newWrite(f *fence, root ownedRoot) *mirrorWrite {
	return &mirrorWrite{m: m, f: f, s: f.s, ctx: m.ctx, root: root, versions: map[string]int32{}, leftOut: subtrees{}}
}

// version keeps a correction from erasing what a tool has written since the znode was read.
func (w *mirrorWrite) version(p string) int32 {
	if version, read := w.versions[p]; read {
		return version
	}
	return anyVersion
}

func (w *mirrorWrite) add(p string, op any, dataBytes int) error {
	w.ops = append(w.ops, mirrorOp{p, op})
	w.bytes += len(p) + dataBytes + 100
	if len(w.ops) < mirrorOps && w.bytes < mirrorBytes {
		return nil
	}
	return w.flush()
}

// flush writes the collected operations. If the result is unknown it does not retry: the next step reads the existing
// znodes.
func (w *mirrorWrite) flush() error {
	batch := w.ops
	w.ops = nil
	w.bytes = 0
	return w.send(batch)
}

func (w *mirrorWrite) send(batch []mirrorOp) error {
	batch = slices.DeleteFunc(batch, func(o mirrorOp) bool { return w.leftOut.contains(o.path) })
	if len(batch) == 0 {
		return nil
	}
	if err := w.root.verify(w.ctx, w.s); err != nil { // the users' keys must not go into a stranger's znodes
		return err
	}
	multi := ops{w.f.check()}
	for _, o := range batch {
		multi = append(multi, o.op)
	}
	_, err := w.s.try(w.ctx, multi)
	if err == nil || !answered(err) {
		w.wrote = true
	}
	if !isStuck(err) && !errors.Is(err, gozk.ErrBadVersion) {
		return err
	}
	if err := w.f.verify(w.ctx); err != nil {
		return err
	}
	if isStuck(err) {
		return w.sendAroundLocked(batch)
	}
	w.m.signal()
	return errChangesWaiting
}

// sendAroundLocked halves a batch that ZooKeeper has refused, until it has found the items that must be left out.
func (w *mirrorWrite) sendAroundLocked(batch []mirrorOp) error {
	if half := len(batch) / 2; half > 0 {
		if err := w.send(batch[:half]); err != nil {
			return err
		}
		return w.send(batch[half:])
	}
	if err := w.leaveOut(batch[0].path); err != nil {
		return err
	}
	if len(w.leftOut) > manyLocked && w.m.hasUrgentWork() {
		return errChangesWaiting
	}
	return nil
}

// leaveOut stops copying the item to which a locked znode belongs.
func (w *mirrorWrite) leaveOut(p string) error {
	w.leftOut[itemOf(p)] = true
	return w.s.distrust(w.ctx, p)
}

// leaveOutIfStuck calls leaveOut if the error concerns only that znode. It returns all other errors.
func (w *mirrorWrite) leaveOutIfStuck(p string, err error) error {
	if isStuck(err) {
		return w.leaveOut(p)
	}
	return err
}

func (w *mirrorWrite) create(p string, data []byte) error {
	return w.add(p, w.s.create(p, data, 0), len(data))
}

func (w *mirrorWrite) set(p string, data []byte) error {
	return w.add(p, w.s.set(p, data, w.version(p)), len(data))
}

func (w *mirrorWrite) delete(p string) error { return w.add(p, w.s.delete(p, w.version(p)), 0) }

// sameJSON reports whether two JSON texts have the same value.
func sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	p, _ := json.Marshal(x)
	q, _ := json.Marshal(y)
	return bytes.Equal(p, q)
}

// deleteTree deletes a znode and everything below it.
func (w *mirrorWrite) deleteTree(p string) error {
	names, err := w.s.children(w.ctx, p)
	if err != nil {
		return w.leaveOutIfStuck(p, err)
	}
	for _, name := range names {
		if err := w.deleteTree(path.Join(p, name)); err != nil {
			return fmt.Errorf("znode %s: %w", p, err)
		}
	}
	return w.delete(p)
}
