package zk

import (
	"bytes"
	"errors"
	"fmt"

	"gregor/internal/controller/journal"

	gozk "github.com/go-zookeeper/zk"
)

// write commits the next group of appended batches: as many as fit into one znode, or a single
// larger batch. It returns errLeadershipLost if this node no longer leads.
//
// Only one group is written at a time. Batches that are appended meanwhile form the next group, so
// a slow ZooKeeper leads to larger groups instead of a growing queue.
func (e *Engine) write(f *fence) error {
	group, data := e.nextGroup(f)
	if len(group) == 0 {
		return nil
	}
	h := e.head
	first := h.Last + 1
	h.Last += int64((len(data) + maxZnodeBytes - 1) / maxZnodeBytes)
	h.EndOffset = group[len(group)-1].batch.LastOffset + 1
	// A batch may be too large for one ZooKeeper request, so it is split into chunks of one znode
	// each. It must still be committed atomically. So first write all chunks except the last, in
	// any order. Readers ignore them until /gregor/head, which marks the end of the log, is
	// updated.
	//
	// If this leader dies here, the next leader deletes the chunks. A write that arrives after the
	// leader change fails, so it cannot take the place of the next leader's data.
	if err := parallel(int(h.Last-first), window, func(i int) error {
		return e.writePart(f, first+int64(i), data[i*maxZnodeBytes:(i+1)*maxZnodeBytes])
	}); err != nil {
		return err
	}
	rest := data[(h.Last-first)*maxZnodeBytes:]
	// This is the commit point. One ZooKeeper multi creates the last chunk, and advances the end of
	// the log in /gregor/head. The batches are reported as committed only after ZooKeeper has
	// confirmed that multi.
	version, err := e.moveHead(f, h, ops{f.s.create(entryPath(h.Last), rest, 0)})
	if err != nil {
		return err
	}
	batches := make([]journal.Batch, len(group))
	for i, p := range group {
		batches[i] = p.batch
	}
	batches[0].SizeBytes += znodeCostBytes * int(h.Last-first+1)
	e.position.begins = append(e.position.begins, place{first, batches[0].Offset})
	e.position.entry, e.position.end, e.position.epoch = h.Last, h.EndOffset, f.epoch
	e.setHead(h, version)
	return e.commit(batches)
}

// nextGroup removes the next batches from the write queue: as many as fit into one znode, but at
// least one.
func (e *Engine) nextGroup(f *fence) (group []proposal, data []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fence != f {
		return nil, nil
	}
	size, n := 0, 0
	for n < len(e.appends) && (n == 0 || size+len(e.appends[n].bytes) <= maxZnodeBytes) {
		size += len(e.appends[n].bytes)
		n++
	}
	group = append(group, e.appends[:n]...)
	clear(e.appends[:n])
	e.appends = e.appends[n:]
	data = make([]byte, 0, size)
	for _, p := range group {
		data = append(data, p.bytes...)
	}
	return group, data
}

// writePart creates a znode with one chunk of a large batch. Readers ignore the chunk until the
// head znode, which marks the end of the log, has moved past it.
func (e *Engine) writePart(f *fence, entry int64, data []byte) error {
	err := f.write(e.ctx, f.s.create(entryPath(entry), data, 0))
	if errors.Is(err, gozk.ErrNodeExists) {
		n, getErr := f.s.get(e.ctx, entryPath(entry))
		if getErr == nil && bytes.Equal(n.data, data) {
			// An earlier attempt succeeded, but its response was lost.
			return nil
		}
		return fmt.Errorf("%w: znode %s", errLeadershipLost, e.c.path(entryPath(entry)))
	}
	return lostIfRefused(err)
}

// moveHead writes h to /gregor/head, the znode that marks the end of the metadata log. The
// operations o run in the same ZooKeeper transaction. It returns the znode's new version, or
// errLeadershipLost if this node is no longer the active controller.
func (e *Engine) moveHead(f *fence, h head, o ops) (version int32, err error) {
	o = append(append(ops{f.check()}, o...), f.s.set(headPath, h.encode(), e.headVersion))
	unknown := false
	// A retry after a broken connection cannot apply the write twice. Every attempt expects the
	// same version of the znode /gregor/head, and a successful attempt changes that version.
	err = f.s.retry(e.ctx, func() error {
		results, err := f.s.try(e.ctx, o)
		if err == nil {
			version = results[len(results)-1].Stat.Version
		} else if !answered(err) && !ended(err) {
			unknown = true
		}
		return err
	})
	if err == nil || !unknown || !answered(err) {
		return version, lostIfRefused(err)
	}
	// One attempt to write /gregor/head got no response, and the retry was refused. Read the znode
	// to learn whether the unanswered attempt succeeded. The data includes the writer's id and
	// epoch, so finding the bytes that were sent proves success.
	//
	// Different bytes do not prove failure: a new leader may have overwritten the znode since. In
	// that case this node later reads its own batches from the log, like any follower.
	n, getErr := f.s.get(e.ctx, headPath)
	if getErr != nil {
		return 0, e.explain(headPath, getErr)
	}
	if bytes.Equal(n.data, h.encode()) {
		e.log.Info("a write to ZooKeeper had succeeded although its answer was lost", "offset", h.EndOffset)
		return n.stat.Version, nil
	}
	return 0, lostIfRefused(err)
}

// lostIfRefused wraps a ZooKeeper write conflict in errLeadershipLost, and returns other errors
// unchanged. Only the active controller writes the metadata log, so a conflict means that this node
// has lost that role.
func lostIfRefused(err error) error {
	if isConflict(err) {
		return fmt.Errorf("%w (%w)", errLeadershipLost, err)
	}
	return err
}
