package zk

import (
	"path"
	"time"

	"gregor/internal/base/clock"
)

// Announcements and orders are requests in znodes. A tool takes the deletion of its znode as the sign that the change is in effect, so
// the deletion waits for the broker of this node. If this node ended during the wait, the next controller would repeat the request, and
// could undo a later change. So the request is first emptied: its data is replaced with data that asks for nothing. The wait has a
// goroutine of its own, so that a hung broker holds up neither other requests nor Kafka's znodes.

// brokerWait is how long a confirmation waits for the broker of this node, whose disk may hang.
const brokerWait = 4 * time.Second

// confirmEmptied starts to confirm the emptied requests among paths, unless that has started before. It returns the other requests
// that exist, in the given order.
func (m *Mirror) confirmEmptied(f *fence, paths []string, empty string) (open []request, err error) {
	requests, err := m.readRequests(f, paths)
	if err != nil {
		return nil, err
	}
	var batch []request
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

// confirm deletes emptied requests with one parent, once the broker of this node has their changes. The next leader finds what is left.
func (m *Mirror) confirm(f *fence, batch []request) {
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
