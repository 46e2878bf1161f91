package raft

import (
	"testing"
)

// A follower must not acknowledge a batch that is only in its page cache. The test runs this
// sequence, after which the batch must be on the follower's disk:
//  1. The follower writes the batch, and is killed before the sync, or the sync fails.
//  2. It restarts, finds the batch in the page cache, and acknowledges it.
//  3. The leader commits the batch and fails.
//  4. The follower loses power.
func TestAcknowledgesWhatIsOnDisk(t *testing.T) {
	for _, c := range []struct {
		name string
		lose bool
	}{{"killed before the sync", false}, {"the sync fails", true}} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 1, 3)
			defer w.close()
			w.kills, w.delay = true, 1
			for w.leader() == nil || w.leader().next != w.highest {
				w.unit()
			}
			leader := w.leader()
			follower, away := w.node((leader.id+1)%3), w.node((leader.id+2)%3)
			for _, n := range w.nodes { // wait until every node has the whole log
				for n.end != w.highest {
					w.unit()
				}
			}
			for _, n := range w.nodes {
				w.cut[[2]int32{away.id, n.id}], w.cut[[2]int32{n.id, away.id}] = true, true
			}
			before := w.highest
			follower.left, follower.lose = 2, c.lose // fail between the write and the sync
			leader.run(func() { leader.append(1) })
			for follower.e != nil {
				w.unit()
			}
			if w.highest != before {
				t.Fatal("committed without the follower")
			}
			follower.start()
			for range 1000 {
				w.unit()
				if w.highest != before {
					break
				}
			}
			if w.highest == before {
				t.Fatal("the follower does not acknowledge the batch")
			}
			leader.stop(false)
			follower.stop(false)
			follower.disk = follower.disk.Crash(nil)
			clear(w.cut)
			follower.start()
			for range 2000 { // the simulation itself checks for lost commits
				w.unit()
			}
			if w.leader() == nil {
				t.Fatal("nobody leads")
			}
		})
	}
}
