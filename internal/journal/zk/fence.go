package zk

import (
	"context"
	"errors"
	"slices"

	gozk "github.com/go-zookeeper/zk"
)

// fence has what the writes of a leader check. It never changes; each election creates a new one.
type fence struct {
	s            *session
	epoch        int32
	epochVersion int32 // version of controllerEpochPath

	baselinesSince int32 // as in the head
}

// check returns the first operation of each write of a leader.
func (f *fence) check() any { return f.s.check(controllerEpochPath, f.epochVersion) }

// write performs all operations or none, unless another leader was elected.
func (f *fence) write(ctx context.Context, o ...any) error {
	return f.s.multi(ctx, append(ops{f.check()}, o...))
}

// verify returns errLost if another leader was elected. It tells whether a write has failed for the fence or for another operation.
func (f *fence) verify(ctx context.Context) error { return lostIfRefused(f.write(ctx)) }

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
