package zk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	gozk "github.com/go-zookeeper/zk"
)

// fence is a leader's permission to write. Each election creates a new fence, which is immutable.
//
// A leader cannot know that it still leads: it may be paused, or its request delayed, while another
// node is elected. So ZooKeeper decides, without any clock or timeout:
//   - Every election writes /controller_epoch. The winner remembers the znode's new version.
//   - Every write is an atomic multi operation that also checks this version.
//
// So a write either precedes the next election, and the new leader sees it, or it fails as a whole.
type fence struct {
	s            *session
	epoch        int32
	epochVersion int32 // version of controllerEpochPath

	// The znodes below /gregor/baselines record what the controller last wrote to each config
	// znode. baselinesSince is the controller epoch since which all controllers have kept them up
	// to date. It is read from /gregor/head at the election.
	baselinesSince int32
}

// check returns an operation that fails once another leader has been elected. It must be the first
// operation in each multi of a leader.
func (f *fence) check() any { return f.s.check(controllerEpochPath, f.epochVersion) }

// write performs the operations atomically. It fails if another leader has been elected.
func (f *fence) write(ctx context.Context, o ...any) error {
	return f.s.multi(ctx, append(ops{f.check()}, o...))
}

// verify returns errLeadershipLost if another leader has been elected. After a failed write, it
// shows whether a lost leadership was the cause.
func (f *fence) verify(ctx context.Context) error { return lostIfRefused(f.write(ctx)) }

// isDeposed reports whether an error says that this node no longer leads.
func isDeposed(err error) bool { return ended(err) || errors.Is(err, errLeadershipLost) }

// put writes a znode, and creates it if it is missing. If the creation finds that the znode exists,
// put assumes that its own earlier attempt succeeded and the response was lost.
func (f *fence) put(ctx context.Context, p string, data []byte) error {
	err := f.write(ctx, f.s.set(p, data, anyVersion))
	if errors.Is(err, gozk.ErrNoNode) {
		err = f.write(ctx, f.s.create(p, data, 0))
	}
	if err == nil || errors.Is(err, gozk.ErrNodeExists) {
		return nil
	}
	return fmt.Errorf("znode %s: %w", f.s.c.path(p), cmp.Or(f.verify(ctx), err))
}

// putAll writes the same data to the znodes at paths, and creates those that are missing. All must
// be children of parent.
func (f *fence) putAll(ctx context.Context, parent string, paths subtrees, data []byte) error {
	if len(paths) == 0 {
		return nil
	}
	// Try to write a single znode directly. That avoids listing the parent's children, of which
	// there may be many.
	if len(paths) == 1 && f.put(ctx, slices.Collect(maps.Keys(paths))[0], data) == nil {
		return nil
	}
	names, err := f.s.children(ctx, parent)
	if errors.Is(err, gozk.ErrNoNode) {
		err = f.put(ctx, parent, nil)
	}
	if err != nil {
		return err
	}
	existing := subtrees{}
	for _, p := range childPaths(parent, names) {
		existing[p] = true
	}
	var writes []mirrorOp
	for p := range paths {
		write := f.s.create(p, data, 0)
		if existing[p] {
			write = f.s.set(p, data, anyVersion)
		}
		writes = append(writes, mirrorOp{p, ops{write}, len(data)})
	}
	return f.writeAll(ctx, writes, func(o mirrorOp) error { return f.put(ctx, o.path, data) })
}

// writeAll sends the writes to ZooKeeper in batches, each as one multi operation. If a batch fails,
// writeAll falls back to calling alone(w) for each write w in it.
func (f *fence) writeAll(ctx context.Context, writes []mirrorOp, alone func(mirrorOp) error) error {
	var batch opBatch
	for i, o := range writes {
		batch.add(o)
		if !batch.isFull() && i < len(writes)-1 {
			continue
		}
		group := batch.take()
		if f.write(ctx, joinOps(group)...) == nil {
			continue
		}
		if err := parallel(len(group), window, func(i int) error { return alone(group[i]) }); err != nil {
			return err
		}
	}
	return nil
}

// maxDeletes is how many znodes are deleted in one multi.
const maxDeletes = 200

// deleteAll deletes znodes in the given order. It ignores znodes that no longer exist.
func (f *fence) deleteAll(ctx context.Context, paths []string) error {
	for chunk := range slices.Chunk(paths, maxDeletes) {
		var o ops
		for _, p := range chunk {
			o = append(o, f.s.delete(p, anyVersion))
		}
		err := f.write(ctx, o...)
		if errors.Is(err, gozk.ErrNoNode) {
			err = f.deleteEach(ctx, chunk)
		}
		if err != nil {
			return lostIfRefused(err)
		}
	}
	return nil
}

func (f *fence) deleteEach(ctx context.Context, paths []string) error {
	for _, p := range paths {
		err := f.write(ctx, f.s.delete(p, anyVersion))
		if err != nil && !errors.Is(err, gozk.ErrNoNode) {
			return err
		}
	}
	return nil
}

// deleteWithChildren deletes a znode and its children, if it exists.
func (f *fence) deleteWithChildren(ctx context.Context, p string) error {
	names, err := f.s.children(ctx, p)
	if errors.Is(err, gozk.ErrNoNode) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.deleteAll(ctx, append(childPaths(p, names), p))
}
