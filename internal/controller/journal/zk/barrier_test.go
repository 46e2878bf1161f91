package zk

import (
	"sync/atomic"
	"testing"

	"gregor/internal/zookeeper/proto"
)

func TestCommittedEndIsReadAfterAWrite(t *testing.T) {
	w := newWorld(t)
	leader := w.join(1)
	w.leader(leader)
	follower := w.join(2)
	last := leader.mustAppend("first", "second")
	w.all(last, leader, follower)
	var hasWritten atomic.Bool
	follower.link.judge(func(frame []byte) verdict {
		if proto.Op(opOf(frame)).Writes() {
			hasWritten.Store(true)
		}
		return deliver
	})
	end, err := follower.engine.c.CommittedEnd(t.Context())
	if err != nil || end != last+1 {
		t.Errorf("got %d, %v, want %d", end, err, last+1)
	}
	if !hasWritten.Load() {
		t.Error("no request needed a majority of the ensemble")
	}
}
