package zk

import (
	"errors"
	"sync/atomic"
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// Announcements and orders are requests in znodes. A tool takes the deletion of its znode as the sign that the change is in effect, so
// the deletion waits for the broker of this node. If this node ended during the wait, the next controller would repeat the request, and
// could undo a later change. So the request is first emptied: its data is replaced with data that asks for nothing.

// brokerWait is how long a confirmation waits for the broker of this node, whose disk may hang.
const brokerWait = 4 * time.Second

// anyVersion lets a write succeed whatever the version of the znode is.
const anyVersion = -1

// emptyRequest empties a request that has been carried out. If the ACL refuses that, the request is deleted at once, which depends
// only on the ACL of the parent.
func (m *Mirror) emptyRequest(f *fence, p string, version int32, empty string) error {
	err := f.write(m.ctx, f.s.set(p, []byte(empty), version))
	if errors.Is(err, gozk.ErrNoAuth) {
		return m.deleteRequest(f, p, version)
	}
	return unlessChanged(err, version)
}

// confirmRequests deletes emptied requests once the broker of this node has their changes. renewed reports that a znode stays, because
// somebody has written a new request into it.
func (m *Mirror) confirmRequests(f *fence, paths []string, empty string) (renewed bool, err error) {
	if len(paths) == 0 {
		return false, nil
	}
	if err := m.store.AwaitBroker(m.ctx, brokerWait); err != nil {
		return false, err
	}
	var stays atomic.Bool
	err = parallel(len(paths), window, func(i int) error {
		n, err := f.s.find(m.ctx, paths[i])
		switch {
		case errors.Is(err, gozk.ErrNoAuth): // an emptied request can be read, so this is another one
			return nil
		case err != nil || n.stat == nil:
			return err
		case string(n.data) == empty:
			return m.deleteRequest(f, paths[i], n.stat.Version)
		case n.stat.NumChildren == 0: // otherwise it is the old request, which could neither be emptied nor deleted
			stays.Store(true)
		}
		return nil
	})
	return stays.Load(), err
}

// deleteRequest only warns of a znode with children, so that it does not hold up other requests.
func (m *Mirror) deleteRequest(f *fence, p string, version int32) error {
	err := f.write(m.ctx, f.s.delete(p, version))
	if errors.Is(err, gozk.ErrNotEmpty) {
		m.log.Warn("cannot remove a request from ZooKeeper, because its znode has children; delete the znode", "znode", f.s.c.path(p))
		return nil
	}
	return unlessChanged(err, version)
}

// unlessChanged returns the error of a write to a request, or nil if somebody has changed or deleted the request.
func unlessChanged(err error, version int32) error {
	if errors.Is(err, gozk.ErrNoNode) || errors.Is(err, gozk.ErrBadVersion) && version != anyVersion {
		return nil
	}
	return lostIfRefused(err)
}
