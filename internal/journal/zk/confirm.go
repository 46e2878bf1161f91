package zk

import (
	"errors"
	"path"
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// Announcements and orders are requests in znodes. A tool takes the deletion of its znode as the sign that the change is in effect, so
// the deletion waits for the broker of this node. If this node ended during the wait, the next controller would repeat the request, and
// could undo a later change. So the request is first emptied: its data is replaced with data that asks for nothing. The wait has a
// goroutine of its own, so that a hung broker holds up neither other requests nor Kafka's znodes.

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

// confirmation is an emptied request that waits for its deletion.
type confirmation struct {
	under *fence
	path  string
	zxid  int64 // of the write that emptied it; the next request in the same znode needs its own wait
}

// confirmEmptied starts to confirm the emptied requests among paths, unless that has started before. It returns the paths of the other
// requests that exist, in the given order.
func (m *Mirror) confirmEmptied(f *fence, paths []string, empty string) (open []string, err error) {
	found := make([]znode, len(paths))
	err = parallel(len(paths), window, func(i int) (err error) {
		found[i], err = m.readRequest(f, paths[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	var batch []confirmation
	for i, n := range found {
		if n.stat == nil {
			continue
		}
		if string(n.data) != empty {
			open = append(open, paths[i])
			continue
		}
		c := confirmation{under: f, path: paths[i], zxid: n.stat.Mzxid}
		if _, started := m.confirming.LoadOrStore(c, nil); !started {
			batch = append(batch, c)
		}
	}
	if len(batch) > 0 {
		m.helpers.Go(func() { m.confirm(f, batch) })
	}
	return open, nil
}

// readRequest is find, except that a znode which the controller may not read counts as a request without data.
func (m *Mirror) readRequest(f *fence, p string) (znode, error) {
	n, err := f.s.find(m.ctx, p)
	if errors.Is(err, gozk.ErrNoAuth) {
		return znode{stat: &gozk.Stat{}}, nil
	}
	return n, err
}

// confirm deletes emptied requests with one parent, once the broker of this node has their changes. The next leader finds what is left.
func (m *Mirror) confirm(f *fence, batch []confirmation) {
	defer func() {
		for _, c := range batch {
			m.confirming.Delete(c)
		}
	}()
	if m.store.AwaitBroker(m.ctx, brokerWait) != nil {
		return // the mirror is closed
	}
	parent := f.s.c.path(path.Dir(batch[0].path))
	task := "finished requests below " + parent
	defer m.e.c.noteResult(task, nil)
	for m.e.leading() == f {
		err := parallel(len(batch), window, func(i int) error { return m.deleteUnlessRenewed(batch[i]) })
		if err == nil || ended(err) {
			return
		}
		m.e.c.noteResult(task, err)
		m.log.Warn("cannot remove finished requests from ZooKeeper, retrying; check the ACL of their parent", "parent", parent, "error", err, "retry_in", retryAfter)
		select {
		case <-time.After(retryAfter):
		case <-m.ctx.Done():
			return
		}
	}
}

func (m *Mirror) deleteUnlessRenewed(c confirmation) error {
	n, err := m.readRequest(c.under, c.path)
	if err != nil || n.stat == nil {
		return err
	}
	if n.stat.Mzxid != c.zxid {
		wakeUp(m.renewed)
		return nil
	}
	return m.deleteRequest(c.under, c.path, n.stat.Version)
}

// deleteRequest only warns of a znode with children, so that it does not hold up other requests.
func (m *Mirror) deleteRequest(f *fence, p string, version int32) error {
	err := f.write(m.ctx, f.s.delete(p, version))
	if errors.Is(err, gozk.ErrNotEmpty) {
		m.log.Warn("cannot remove a request from ZooKeeper, because its znode has children; delete the znode", "znode", f.s.c.path(p))
		return nil
	}
	if errors.Is(err, gozk.ErrBadVersion) {
		wakeUp(m.renewed)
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
