package zk

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	gozk "github.com/go-zookeeper/zk"
)

// znode is a znode as read from ZooKeeper.
type znode struct {
	data  []byte
	stat  *gozk.Stat
	watch <-chan gozk.Event
}

// get reads a znode, and retries until there is an answer. If it does not exist the error is
// gozk.ErrNoNode.
func (s *session) get(ctx context.Context, p string) (znode, error) {
	return ask(ctx, s, func() (n znode, err error) {
		n.data, n.stat, err = s.conn.Get(s.c.path(p))
		return n, err
	})
}

// getW is like get, but also sets a watch on the data.
func (s *session) getW(ctx context.Context, p string) (znode, error) {
	return ask(ctx, s, func() (n znode, err error) {
		n.data, n.stat, n.watch, err = s.conn.GetW(s.c.path(p))
		return n, err
	})
}

// ask calls f until ZooKeeper answers, and returns the result. An abandoned call of f may keep
// running after the session or ctx has ended. To avoid a data race, each call writes its result to
// a separate variable.
func ask[T any](ctx context.Context, s *session, f func() (T, error)) (result T, err error) {
	err = s.retry(ctx, func() error {
		var got T
		err := s.do(ctx, func() (err error) {
			got, err = f()
			return err
		})
		if err == nil {
			result = got
		}
		return err
	})
	return result, err
}

// existsW returns the stat of a znode, or nil if it does not exist. It sets a watch for its
// creation or change.
func (s *session) existsW(ctx context.Context, p string) (*gozk.Stat, <-chan gozk.Event, error) {
	n, err := ask(ctx, s, func() (znode, error) {
		there, stat, watch, err := s.conn.ExistsW(s.c.path(p))
		if !there {
			stat = nil
		}
		return znode{stat: stat, watch: watch}, err
	})
	return n.stat, n.watch, err
}

// exists returns the stat of a znode, or nil if it does not exist.
func (s *session) exists(ctx context.Context, p string) (*gozk.Stat, error) {
	return ask(ctx, s, func() (*gozk.Stat, error) {
		there, stat, err := s.conn.Exists(s.c.path(p))
		if !there {
			stat = nil
		}
		return stat, err
	})
}

// children returns the names of a znode's children, in any order.
func (s *session) children(ctx context.Context, p string) ([]string, error) {
	return ask(ctx, s, func() ([]string, error) {
		names, _, err := s.conn.Children(s.c.path(p))
		return names, err
	})
}

// find reads a znode. Its stat is nil if it does not exist.
func (s *session) find(ctx context.Context, p string) (znode, error) {
	n, err := s.get(ctx, p)
	if err != nil && !errors.Is(err, gozk.ErrNoNode) {
		return n, fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	return n, nil
}

// list returns the children of a znode; none if it does not exist.
func (s *session) list(ctx context.Context, p string) ([]string, error) {
	names, err := s.children(ctx, p)
	if err != nil && !errors.Is(err, gozk.ErrNoNode) {
		return nil, fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	return names, nil
}

// sync waits until the server of this session has caught up with the leader of its ensemble.
func (s *session) sync(ctx context.Context) error {
	_, err := ask(ctx, s, func() (string, error) { return s.conn.Sync("/") })
	return err
}

// childPaths returns the paths of a znode's children, given their names.
func childPaths(parent string, names []string) []string {
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = path.Join(parent, name)
	}
	return paths
}

// childrenW is like children, but also sets a watch on the list of children.
func (s *session) childrenW(ctx context.Context, p string) ([]string, <-chan gozk.Event, error) {
	type found struct {
		names []string
		watch <-chan gozk.Event
	}
	f, err := ask(ctx, s, func() (f found, err error) {
		f.names, _, f.watch, err = s.conn.ChildrenW(s.c.path(p))
		return f, err
	})
	return f.names, f.watch, err
}

// ensure creates a persistent znode and its parents if they do not exist.
func (s *session) ensure(ctx context.Context, p string, data []byte) error {
	create := func() error {
		_, err := ask(ctx, s, func() (string, error) {
			s.c.creating.RLock()
			defer s.c.creating.RUnlock()
			return s.conn.Create(s.c.path(p), data, 0, s.c.acl(p))
		})
		if errors.Is(err, gozk.ErrNodeExists) {
			return nil
		}
		// ZooKeeper checks the ACL of the parent first, so the znode may exist despite this error.
		if errors.Is(err, gozk.ErrNoAuth) {
			if stat, other := s.exists(ctx, p); stat != nil || errors.Is(other, gozk.ErrNoAuth) {
				return nil
			}
		}
		return err
	}
	err := create()
	if !errors.Is(err, gozk.ErrNoNode) {
		return err
	}
	if p == "/" {
		err = s.ensureShared(ctx, path.Dir(s.c.chroot))
	} else {
		err = s.ensure(ctx, path.Dir(p), nil)
	}
	if err != nil {
		return err
	}
	return create()
}

// ensureShared creates a znode above the chroot, and its parents. Their ACL allows everybody
// everything, because other clusters may need to create their own chroots below them.
func (s *session) ensureShared(ctx context.Context, full string) error {
	create := func() error {
		_, err := ask(ctx, s, func() (string, error) { return s.conn.Create(full, nil, 0, openACL) })
		return err
	}
	err := create()
	if errors.Is(err, gozk.ErrNoNode) {
		if err = s.ensureShared(ctx, path.Dir(full)); err == nil {
			err = create()
		}
	}
	if errors.Is(err, gozk.ErrNodeExists) {
		return nil
	}
	return err
}

// ops are the operations of a multi.
type ops []any

// creation is an operation that creates a znode. It gets its ACL when it is sent.
type creation struct {
	path  string
	data  []byte
	flags int32
}

func (s *session) create(p string, data []byte, flags int32) any { return creation{p, data, flags} }

// anyVersion lets a write succeed whatever the version of the znode is.
const anyVersion = -1

func (s *session) set(p string, data []byte, version int32) any {
	return &gozk.SetDataRequest{Path: s.c.path(p), Data: data, Version: version}
}

func (s *session) delete(p string, version int32) any {
	return &gozk.DeleteRequest{Path: s.c.path(p), Version: version}
}

func (s *session) check(p string, version int32) any {
	return &gozk.CheckVersionRequest{Path: s.c.path(p), Version: version}
}

// isConflict reports whether a write has failed because another client has changed, created or
// deleted a znode.
func isConflict(err error) bool {
	return errors.Is(err, gozk.ErrBadVersion) || errors.Is(err, gozk.ErrNodeExists) || errors.Is(err, gozk.ErrNoNode)
}

// multi sends the operations as one transaction, and retries until ZooKeeper responds. If a
// response was lost, the retry may fail precisely because the first attempt succeeded.
func (s *session) multi(ctx context.Context, o ops) error {
	return s.retry(ctx, func() error {
		_, err := s.try(ctx, o)
		return err
	})
}

// try sends a multi once. After an error that does not come from the server, such as a broken
// connection, it is unknown whether the multi was applied.
func (s *session) try(ctx context.Context, o ops) (results []gozk.MultiResponse, err error) {
	var got []gozk.MultiResponse
	err = s.do(ctx, func() (err error) {
		s.c.creating.RLock()
		defer s.c.creating.RUnlock()
		requests := slices.Clone(o)
		for i, op := range o {
			if n, ok := op.(creation); ok {
				requests[i] = &gozk.CreateRequest{Path: s.c.path(n.path), Data: n.data, Acl: s.c.acl(n.path), Flags: n.flags}
			}
		}
		got, err = s.conn.Multi(requests...)
		return err
	})
	if err == nil {
		results = got
	}
	return results, err
}

// parallel calls f(0) to f(n-1) in several goroutines. After an error it starts no more calls, and
// returns that error.
func parallel(n, goroutines int, f func(i int) error) error {
	var mu sync.Mutex
	var first error
	next := 0
	take := func() (i int, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		i, ok = next, next < n && first == nil
		next++
		return i, ok
	}
	work := func() {
		for i, ok := take(); ok; i, ok = take() {
			if err := f(i); err != nil {
				mu.Lock()
				if first == nil || errors.Is(first, context.Canceled) {
					first = err
				}
				mu.Unlock()
			}
		}
	}
	if n == 1 {
		work()
		return first
	}
	var wg sync.WaitGroup
	for range min(n, goroutines) {
		wg.Go(work)
	}
	wg.Wait()
	return first
}
