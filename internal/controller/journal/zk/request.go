package zk

import (
	"cmp"
	"errors"
	"fmt"

	gozk "github.com/go-zookeeper/zk"
)

// request is an announcement or an order, as a leader has read it. Its author may write another request into the znode at any time.
type request struct {
	under   *fence
	path    string
	data    string
	created int64 // the zxid of the znode's creation
	zxid    int64 // of the last write to the znode
}

func newRequest(f *fence, p string, n znode) request {
	return request{under: f, path: p, data: string(n.data), created: n.stat.Czxid, zxid: n.stat.Mzxid}
}

func (r request) isReadable() bool { return r.zxid != 0 }

func pathsOf(requests []request) (paths []string) {
	for _, r := range requests {
		paths = append(paths, r.path)
	}
	return paths
}

// readRequest is find, except that a znode which the controller may not read counts as a request without data and zxid.
func (m *Mirror) readRequest(f *fence, p string) (znode, error) {
	n, err := f.s.find(m.ctx, p)
	if errors.Is(err, gozk.ErrNoAuth) {
		return znode{stat: &gozk.Stat{Version: anyVersion}}, nil
	}
	return n, err
}

// readRequests returns those of some requests that exist, in the given order.
func (m *Mirror) readRequests(f *fence, paths []string) (requests []request, err error) {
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

// changeRequest writes to the znode of a request, unless the request is gone or another one has taken its place.
//
// ZooKeeper can only check the version, which is the same for each new znode. So the zxid is compared before each attempt. That leaves
// one round trip in which a znode that is deleted and created again is taken for the old one.
func (m *Mirror) changeRequest(r request, change func(s *session, version int32) ops) error {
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

func (m *Mirror) setRequest(r request, data []byte) error {
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.set(r.path, data, version)} })
}

func (m *Mirror) deleteRequest(r request) error {
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.delete(r.path, version)} })
}

// rewriteRequest gives a request other data. If the controller may not read or write the znode, it replaces the znode, for which only
// the ACL of the parent counts.
func (m *Mirror) rewriteRequest(r request, data []byte) error {
	if r.isReadable() {
		if err := m.setRequest(r, data); !errors.Is(err, gozk.ErrNoAuth) {
			return err
		}
	}
	return m.changeRequest(r, func(s *session, version int32) ops { return ops{s.delete(r.path, version), s.create(r.path, data, 0)} })
}

// emptyRequest empties a request that has been carried out. If its ACL refuses that, the request is deleted at once.
func (m *Mirror) emptyRequest(r request, empty string) error {
	err := m.setRequest(r, []byte(empty))
	if errors.Is(err, gozk.ErrNoAuth) {
		return m.deleteRequest(r)
	}
	return err
}

// isStuck reports whether an error concerns only one znode, so that the work on the others can go on.
func isStuck(err error) bool {
	return errors.Is(err, gozk.ErrNoAuth) || errors.Is(err, gozk.ErrNotEmpty)
}

// tryEach calls try for each request. It returns the requests that have failed, and the first error.
func tryEach(requests []request, try func(request) error) (failed []request, err error) {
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
