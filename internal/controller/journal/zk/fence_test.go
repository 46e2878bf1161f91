package zk

import (
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// A leader commits nothing after /controller_epoch has changed, also if nobody has touched the log.
// That is how a controller of Apache Kafka takes over.
func TestNewControllerEpochFencesTheLeader(t *testing.T) {
	w := newWorld(t)
	a := w.settled(w.join(1))
	turns, epoch := a.turns(), a.engine.Status().Epoch
	a.link.set(false, true) // so that it learns of the change only from its write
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
