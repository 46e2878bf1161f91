package zk

import (
	"path"
	"time"

	"gregor/internal/base/clock"
)

// Tools send requests to the controller by creating znodes below /admin and /config/changes. After
// the controller has carried out a request, it takes three steps:
//
//  1. It empties the request, by overwriting the znode with data that requests nothing. Otherwise,
//     if this node died during step 2, the next controller would repeat the request and could undo
//     a later change.
//  2. It waits until the broker on this node has applied the change. The wait has its own
//     goroutine, so that a hung broker delays neither other requests nor updates of other znodes.
//  3. It deletes the znode, which tells the tool that the change is in effect.

// brokerWait is how long the controller waits for its own broker to apply a change that a tool has
// requested through a znode. The broker's disk may hang, so after this time the controller deletes
// the znode anyway, which tells the tool that the change is done.
const brokerWait = 4 * time.Second

// confirmEmptied reads the admin requests that tools have written to the znodes at paths, and
// returns the unfinished ones in order.
//
// The controller marks a finished request by overwriting its znode with the string passed as the
// last argument. confirmEmptied deletes such znodes in the background, which tells the tool that
// its change is in effect.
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

// confirm tells tools that their admin requests are finished, by deleting the requests' znodes. It
// first waits until this node's broker has applied the changes. All the znodes must have the same
// parent. If this node stops being the active controller, its successor deletes the remaining
// znodes.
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
