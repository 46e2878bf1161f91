package zk

import (
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// An Apache Kafka controller takes over by raising /controller_epoch, without touching gregor's
// metadata log. That change alone must stop the old leader from committing.
func TestNewControllerEpochFencesTheLeader(t *testing.T) {
	w := newWorld(t)
	a := w.settled(w.join(1))
	turns, epoch := a.turns(), a.engine.Status().Epoch
	// Pause the leader's ZooKeeper traffic, so that it attempts a write before it learns of the new
	// controller epoch.
	a.link.set(false, true)
	if _, err := w.plain.Set(w.path(controllerEpochPath), []byte(strconv.Itoa(int(epoch)+1)), -1); err != nil {
		t.Fatal(err)
	}
	offset := a.mustAppend("of the fenced leader")
	a.link.set(false, false)
	kit.Until(w.t, "the batch is committed or the leader steps down", func() bool {
		return a.has(offset) || !a.leads() || a.turns() != turns
	})
	if got := a.value(offset); strings.Contains(got, "of the fenced leader") {
		t.Errorf("offset %d is %q, want nothing of epoch %d there", offset, got, epoch)
	}
}
