package zk

import (
	"cmp"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// requestZnode is an admin request that a tool has written below /admin or /config/changes, as the
// active controller has read it. The tool may write another request into the same znode at any
// time.
type requestZnode struct {
	under   *fence
	path    string
	data    string
	created int64 // the zxid of the znode's creation
	// zxid identifies the last write to the znode. It is 0 if the znode is unreadable.
	zxid int64
}

func newRequest(f *fence, p string, n znode) requestZnode {
	return requestZnode{under: f, path: p, data: string(n.data), created: n.stat.Czxid, zxid: n.stat.Mzxid}
}

func (r requestZnode) isReadable() bool { return r.zxid != 0 }

func pathsOf(requests []requestZnode) (paths []string) {
	for _, r := range requests {
		paths = append(paths, r.path)
	}
	return paths
}

// readRequest reads the znode of an admin request. If the ACL does not let the controller read it,
// the result has no data and no zxid.
func (m *Mirror) readRequest(f *fence, p string) (znode, error) {
	n, err := f.s.find(m.ctx, p)
	if errors.Is(err, gozk.ErrNoAuth) {
		return znode{stat: &gozk.Stat{Version: anyVersion}}, nil
	}
	return n, err
}

// readRequests reads the admin requests in the znodes at paths, in the given order. It skips
// missing znodes.
func (m *Mirror) readRequests(f *fence, paths []string) (requests []requestZnode, err error) {
	found := make([]znode, len(paths))
	err = parallel(len(paths), window, func(i int) (err error) {
		found[i], err = m.readRequest(f, paths[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, n := range found {
		if n.stat != nil {
			requests = append(requests, newRequest(f, paths[i], n))
		}
	}
	return requests, nil
}

// changeRequest modifies the znode of the admin request r, with the operations that the change
// function returns. It does nothing if the request has been deleted or replaced since it was read.
//
// A ZooKeeper multi can check only a znode's version, which restarts at 0 if the znode is
// recreated. So each attempt first reads the znode and compares its zxid. A znode that is recreated
// between this read and the multi is still mistaken for the original.
func (m *Mirror) changeRequest(r requestZnode, change func(s *session, version int32) ops) error {
	f := r.under
	err := f.s.retry(m.ctx, func() error {
		n, err := m.readRequest(f, r.path)
		if err != nil || n.stat == nil {
			return err
		}
		if n.stat.Mzxid != r.zxid {
			return gozk.ErrBadVersion
		}
		_, err = f.s.try(m.ctx, append(ops{f.check()}, change(f.s, n.stat.Version)...))
		return err
	})
	if errors.Is(err, gozk.ErrBadVersion) || errors.Is(err, gozk.ErrNoNode) {
		return f.verify(m.ctx)
	}
	if err != nil {
		return fmt.Errorf("cannot change or delete the znode %s: %w", f.s.c.path(r.path), err)
	}
	return nil
}

func (m *Mirror) setRequest(r requestZnode, data []byte) error {
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.set(r.path, data, version)} })
}

func (m *Mirror) deleteRequest(r requestZnode) error {
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.delete(r.path, version)} })
}

// rewriteRequest replaces the data in the znode of an admin request. If the controller may not read
// or write the znode, it deletes the znode and creates it again, which needs only permissions on
// the parent.
func (m *Mirror) rewriteRequest(r requestZnode, data []byte) error {
	if r.isReadable() {
		if err := m.setRequest(r, data); !errors.Is(err, gozk.ErrNoAuth) {
			return err
		}
	}
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.delete(r.path, version), s.create(r.path, data, 0)} })
}

// emptyRequest marks an admin request in ZooKeeper as finished. It overwrites the znode with the
// given text, such as an empty list of partitions. If the ACL forbids that write, it deletes the
// znode instead.
func (m *Mirror) emptyRequest(r requestZnode, empty string) error {
	err := m.setRequest(r, []byte(empty))
	if errors.Is(err, gozk.ErrNoAuth) {
		return m.deleteRequest(r)
	}
	return err
}

// isStuck reports whether err was caused by the ACL or the children of a single znode, so that work
// on other znodes can continue.
func isStuck(err error) bool {
	return errors.Is(err, gozk.ErrNoAuth) || errors.Is(err, gozk.ErrNotEmpty)
}

// tryEach calls try for each request. It returns the requests that have failed, and the first
// error.
func tryEach(requests []requestZnode, try func(requestZnode) error) (failed []requestZnode, err error) {
	errs := make([]error, len(requests))
	_ = parallel(len(requests), window, func(i int) error {
		errs[i] = try(requests[i])
		return nil
	})
	for i, r := range requests {
		if errs[i] != nil {
			failed = append(failed, r)
		}
	}
	return failed, cmp.Or(errs...)
}
