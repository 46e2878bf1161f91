package zk

import (
	"path"
	"time"

	"gregor/internal/base/clock"
)

// Tools send requests to the controller by creating znodes below /admin and /config/changes. The
// deletion of such a znode confirms that the change is in effect, so the deletion waits until the
// broker of this node has applied the change.
//
// If this node died during that wait, the next controller would repeat the request, and could undo
// a later change. So the request is first emptied: its data is replaced with data that requests
// nothing. The wait runs in its own goroutine, so that a hung broker delays neither other requests
// nor the mirror.

// brokerWait limits how long the deletion of a finished request's znode waits for the local broker
// to apply the change. The limit is needed because the broker's disk may hang.
const brokerWait = 4 * time.Second

// confirmEmptied reads the admin requests that tools have written to the znodes at paths, and
// returns the unfinished ones in order. A request is finished if its data equals the empty
// argument. Finished znodes are deleted in the background, which tells the tool that its change is
// in effect.
func (m *Mirror) confirmEmptied(f *fence, paths []string, empty string) (open []requestZnode, err error) {
	requests, err := m.readRequests(f, paths)
	if err != nil {
		return nil, err
	}
	var batch []requestZnode
	for _, r := range requests {
		if r.data != empty {
			open = append(open, r)
		} else if _, started := m.confirming.LoadOrStore(r, nil); !started {
			batch = append(batch, r)
		}
	}
	if len(batch) > 0 {
		m.helpers.Go(func() { m.confirm(f, batch) })
	}
	return open, nil
}

// confirm deletes the znodes of finished requests once the broker of this node has applied their
// changes. All requests must have the same parent. If this node loses the leadership, the next
// leader deletes the remaining znodes.
func (m *Mirror) confirm(f *fence, batch []requestZnode) {
	defer func() {
		for _, r := range batch {
			m.confirming.Delete(r)
		}
	}()
	if m.store.AwaitBroker(m.ctx, brokerWait) != nil {
		return // the mirror is closed
	}
	task := "finished requests below " + path.Dir(batch[0].path)
	for left := batch; m.e.leading() == f; {
		var err error
		left, err = tryEach(left, m.deleteRequest)
		if err == nil || isDeposed(err) {
			break
		}
		m.e.c.noteResult(task, err)
		m.log.Warn("cannot remove a finished request from ZooKeeper, retrying; delete its znode", "error", err, "retry_in", retryAfter)
		if !clock.Sleep(m.ctx, retryAfter) {
			break
		}
	}
	m.e.c.noteResult(task, nil)
}
