package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"

	gozk "github.com/go-zookeeper/zk"
)

const (
	// mirrorReaders limits the concurrent ZooKeeper reads of the Mirror, so that they do not delay
	// the requests for the metadata log.
	mirrorReaders = 4
	// manyLocked is how many unwritable znodes the Mirror handles before it gives way to a waiting
	// config change notification. Each such znode costs several extra requests; see yieldIfSlow.
	manyLocked = 100
)

// mirrorWrite is one attempt to write the topics or the settings to Kafka's znodes. It batches the
// writes into ZooKeeper multi requests.
type mirrorWrite struct {
	m     *Mirror
	f     *fence
	s     *session
	ctx   context.Context
	batch opBatch
	// root, if set, is the znode below which the mirror writes, such as /config. Before each multi,
	// the mirror verifies that no other client has replaced it.
	root ownedRoot

	// versions contains the versions of the znodes that were read, so that concurrent writes by
	// tools are detected.
	versions map[string]int32
	// leftOut contains the znodes that the brokers may not write. They are skipped.
	leftOut subtrees
	// slowItems counts the znodes to which this attempt was denied access; see yieldIfSlow.
	slowItems int
	// The config znode of a user or broker has a companion znode, its baseline, that records which
	// values the controller already knows. baselines contains the pending writes to these
	// companions, keyed by the path of the config znode. A config znode and its baseline are
	// written in the same multi.
	baselines map[string]mirrorOp
}

func (m *Mirror) newWrite(f *fence, root ownedRoot) *mirrorWrite {
	return &mirrorWrite{
		m:         m,
		f:         f,
		s:         f.s,
		ctx:       m.ctx,
		root:      root,
		versions:  map[string]int32{},
		leftOut:   subtrees{},
		baselines: map[string]mirrorOp{},
	}
}

// version returns the version at which the znode p was read, so that a write to p fails if a tool
// has changed p since. It returns anyVersion if p was not read.
func (w *mirrorWrite) version(p string) int32 {
	if version, read := w.versions[p]; read {
		return version
	}
	return anyVersion
}

// write queues op for the config znode p, in the same multi as any pending update of p's baseline
// (see mirrorWrite.baselines). The baseline is updated first, because that update may check p's
// version, and op changes the version.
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

// flush sends the queued operations. It does not retry if the outcome is unknown, because the
// mirror's next attempt reads the znodes again.
func (w *mirrorWrite) flush() error { return w.send(w.batch.take()) }

func (w *mirrorWrite) send(batch []mirrorOp) error {
	batch = slices.DeleteFunc(batch, func(o mirrorOp) bool { return w.leftOut.contains(o.path) })
	if len(batch) == 0 {
		return nil
	}
	// Check that no unauthorized ZooKeeper client has replaced /config with its own znode. The
	// users' SCRAM keys must never be written below such a znode.
	if err := w.root.verify(w.ctx, w.s); err != nil {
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
	// ZooKeeper refuses a multi as a whole, so bisect the batch to find the znode that causes the
	// error.
	if half := len(batch) / 2; half > 0 {
		if err := w.send(batch[:half]); err != nil {
			return err
		}
		return w.send(batch[half:])
	}
	return w.skipRefused(batch[0].path, err)
}

// skipRefused is called when ZooKeeper has refused a write to the znode p. It returns nil if p can
// be skipped for now, so that the caller continues with the other znodes.
func (w *mirrorWrite) skipRefused(p string, refusal error) error {
	switch {
	case isStuck(refusal):
		if err := w.leaveOut(p); err != nil {
			return err
		}
		return w.yieldIfSlow()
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

// yieldIfSlow is called for each znode whose ACL denies access to the brokers. Handling a denial
// takes several requests, during which the Mirror cannot process config change notifications.
//
// So if a notification is waiting and the number of denials exceeds manyLocked, yieldIfSlow returns
// errChangesWaiting, which aborts the writes. The next attempt skips the znodes that are known to
// be denied, and so gets further.
func (w *mirrorWrite) yieldIfSlow() error {
	w.slowItems++
	if w.slowItems > manyLocked && len(w.m.changes) > 0 {
		return errChangesWaiting
	}
	return nil
}

// leaveOut stops mirroring the topic, user, client or broker to which the unwritable znode p
// belongs.
func (w *mirrorWrite) leaveOut(p string) error {
	if err := w.s.distrust(w.ctx, p); err != nil {
		return err
	}
	w.leftOut[itemOf(p)] = true
	return nil
}

// leaveOutIfStuck handles an error from an operation on znode p. If p's ACL or children prevented
// the operation, it stops mirroring p. Otherwise it returns err.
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
	return reflect.DeepEqual(x, y)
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
