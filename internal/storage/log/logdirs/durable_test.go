package logdirs

import (
	"testing"

	"gregor/internal/protocol/ident"
)

// A deleted log does not come back after a power failure.
func TestDeletionSurvivesPowerFailure(t *testing.T) {
	f := newDirsFixture(t)
	f.o.Stepped = true // nothing syncs in the background
	d := f.open()
	put(t, f.create(d, "t", 0), "v")
	f.close(d)
	d = f.open()
	defer f.close(d)
	if err := d.Delete(ident.TopicPartition{Topic: "t", Partition: 0}); err != nil {
		t.Fatal(err)
	}
	f.o.FS = f.disk.Crash(nil)
	after := f.open()
	defer f.close(after)
	if l := after.Get("t", 0); l != nil {
		t.Errorf("the log is back in %s with %d records, want it deleted", l.Dir(), l.EndOffset())
	}
}
