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
	mirrorReaders = 4   // requests in flight; requests of the journal are sent in between
	manyLocked    = 100 // items; see giveWay
)

// mirrorWrite writes the topics or the settings once. It groups operations into multis.
type mirrorWrite struct {
	m     *Mirror
	f     *fence
	s     *session
	ctx   context.Context
	batch opBatch
	root  ownedRoot // above the znodes

	versions  map[string]int32    // of the znodes that were read, and that tools write too
	leftOut   subtrees            // locked znodes; nothing is written there
	slowItems int                 // see giveWay
	baselines map[string]mirrorOp // by the paths of entities; each is written together with its entity
}

func (m *Mirror) newWrite(f *fence, root ownedRoot) *mirrorWrite {
	return &mirrorWrite{m: m, f: f, s: f.s, ctx: m.ctx, root: root, versions: map[string]int32{}, leftOut: subtrees{}, baselines: map[string]mirrorOp{}}
}

// version keeps a correction from erasing what a tool has written since the znode was read.
func (w *mirrorWrite) version(p string) int32 {
	if version, read := w.versions[p]; read {
		return version
	}
	return anyVersion
}

// write adds an operation, after those for the baseline of its znode, which may check the version of that znode.
func (w *mirrorWrite) write(p string, op any, dataBytes int) error {
	baseline := w.baselines[p]
	delete(w.baselines, p)
	return w.add(mirrorOp{p, append(baseline.ops, op), dataBytes + baseline.bytes})
}

func (w *mirrorWrite) add(o mirrorOp) error {
	if len(o.ops) == 0 {
		return nil
	}
	w.batch.add(o)
	if !w.batch.isFull() {
		return nil
	}
	return w.flush()
}

// flush writes the collected operations. If the result is unknown it does not retry: the next step reads the existing
// znodes.
func (w *mirrorWrite) flush() error { return w.send(w.batch.take()) }

func (w *mirrorWrite) send(batch []mirrorOp) error {
	batch = slices.DeleteFunc(batch, func(o mirrorOp) bool { return w.leftOut.contains(o.path) })
	if len(batch) == 0 {
		return nil
	}
	if err := w.root.verify(w.ctx, w.s); err != nil { // the users' keys must not go into a stranger's znodes
		return err
	}
	_, err := w.s.try(w.ctx, append(ops{w.f.check()}, joinOps(batch)...))
	toolWasFaster := errors.Is(err, gozk.ErrBadVersion) || errors.Is(err, gozk.ErrNodeExists)
	if !isStuck(err) && !toolWasFaster {
		return err
	}
	if err := w.f.verify(w.ctx); err != nil {
		return err
	}
	if half := len(batch) / 2; half > 0 { // ZooKeeper refuses a multi as a whole
		if err := w.send(batch[:half]); err != nil {
			return err
		}
		return w.send(batch[half:])
	}
	return w.skipRefused(batch[0].path, err)
}

// skipRefused lets the copy go on without a znode, if that is possible.
func (w *mirrorWrite) skipRefused(p string, refusal error) error {
	switch {
	case isStuck(refusal):
		if err := w.leaveOut(p); err != nil {
			return err
		}
		return w.giveWay()
	case isEntity(p):
		w.m.entities.touched[p] = true
		w.m.signal()
		return nil
	case errors.Is(refusal, gozk.ErrBadVersion):
		w.m.signal()
		return errChangesWaiting
	}
	return refusal
}

// giveWay follows each locked item, which has taken several requests. After many of them it ends the attempt if an announcement waits.
// The next attempt skips these items, so the copy still comes to an end.
func (w *mirrorWrite) giveWay() error {
	w.slowItems++
	if w.slowItems > manyLocked && len(w.m.changes) > 0 {
		return errChangesWaiting
	}
	return nil
}

// leaveOut stops copying the item to which a locked znode belongs.
func (w *mirrorWrite) leaveOut(p string) error {
	if err := w.s.distrust(w.ctx, p); err != nil {
		return err
	}
	w.leftOut[itemOf(p)] = true
	return nil
}

// leaveOutIfStuck calls leaveOut if the error concerns only that znode. It returns all other errors.
func (w *mirrorWrite) leaveOutIfStuck(p string, err error) error {
	if isStuck(err) {
		return w.leaveOut(p)
	}
	return err
}

func (w *mirrorWrite) create(p string, data []byte) error {
	return w.write(p, w.s.create(p, data, 0), len(data))
}

func (w *mirrorWrite) set(p string, data []byte) error {
	return w.write(p, w.s.set(p, data, w.version(p)), len(data))
}

func (w *mirrorWrite) delete(p string) error { return w.write(p, w.s.delete(p, w.version(p)), 0) }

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
