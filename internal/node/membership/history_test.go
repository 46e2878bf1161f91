package membership

import (
	"testing"

	"gregor/internal/controller/journal"
	"gregor/test/kit"
)

type ignoringHandler struct{ journal.Handler }

func (ignoringHandler) Load(journal.Snapshot) error  { return nil }
func (ignoringHandler) Commit([]journal.Batch) error { return nil }

// A node remembers the newest committed metadata batch that it has seen. It may replace that batch
// with a later one only if the log that it replays is consistent with the remembered batch.
func TestHistoryAdvancesOnlyFromTheSeenBatch(t *testing.T) {
	batch := func(offset, lastOffset, timestampMs int64) journal.Batch {
		return journal.Batch{Offset: offset, LastOffset: lastOffset, Epoch: 3, TimestampMs: timestampMs, Values: [][]byte{nil}}
	}
	earlier, same, later := batch(80, 80, 900), batch(89, 90, 1000), batch(95, 95, 2000)
	for name, c := range map[string]struct {
		snapshot journal.Snapshot
		batches  []journal.Batch
		differs  bool
		latest   journal.Mark
	}{
		"the log is replayed up to it": {batches: []journal.Batch{earlier, same}},
		"the log goes on": {
			batches: []journal.Batch{same, later, {Offset: 96, LastOffset: 96, Epoch: 4}}, latest: later.Mark(),
		},
		"it was written at another time": {batches: []journal.Batch{batch(89, 90, 1500), later}, differs: true},
		"another batch spans its offset": {batches: []journal.Batch{batch(89, 92, 1000), later}, differs: true},
		"a snapshot covers it": {
			snapshot: journal.Snapshot{LastOffset: 94, Epoch: 3}, batches: []journal.Batch{later}, latest: later.Mark(),
		},
		"a snapshot of an older epoch": {
			snapshot: journal.Snapshot{LastOffset: 94, Epoch: 2}, batches: []journal.Batch{later}, differs: true,
		},
	} {
		h := newHistory()
		h.watch(ignoringHandler{}, lastSeen)
		kit.Must(t, h.Load(c.snapshot))
		kit.Must(t, h.Commit(c.batches))
		if h.differs() != c.differs || h.latest() != c.latest {
			t.Errorf("%s: got differs %v and latest %+v, want %v and %+v", name, h.differs(), h.latest(), c.differs, c.latest)
		}
	}
}
