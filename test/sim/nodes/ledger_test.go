package nodes

import (
	"slices"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// The ledger tracks acknowledged records, and decides whether the loss of one fails the simulation.
// It must tolerate a loss only if the simulation itself has destroyed the record's last copy.
func TestOnlyDestroyingTheLastCopyExcusesARecord(t *testing.T) {
	const dir = dataRoot + "/a/t-0"
	writeLog := func(m *machine, values ...string) {
		var segment []byte
		for offset, value := range values {
			batch := record.NewBuilder(record.BuilderOptions{BaseOffset: int64(offset)})
			batch.Append(0, nil, []byte(value))
			segment = append(segment, batch.Build()...)
		}
		must(m.disk.MkdirAll(dir))
		must(vfs.WriteFile(m.disk, dir+"/00000000000000000000.log", segment, vfs.Synced))
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Options{})
		first, second := w.addNode("broker"), w.addNode("broker")
		name := partitionName{"t", 0}
		w.ledger.addTopic(&topic{name: "t", replicas: [][]int32{{1, 2}}})
		for _, value := range []string{"on both", "only on the first", "dropped by the nodes"} {
			w.ledger.acknowledge(name, &ackedRecord{value: value}, 0)
		}
		writeLog(first, "on both", "only on the first")
		writeLog(second, "on both")

		w.erase(first, dir)

		var got []string
		for _, r := range w.ledger.owed(name) {
			got = append(got, r.value)
		}
		if want := []string{"on both", "dropped by the nodes"}; !slices.Equal(got, want) {
			t.Errorf("the cluster owes %q, want %q", got, want)
		}
	})
}
