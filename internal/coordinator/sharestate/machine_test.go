package sharestate

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
)

// This test applies random writes to the share coordinator, and to a simple model with one state
// per offset. Both must agree. Before each step, the coordinator is reloaded from its log, which is
// pruned at random times.
func TestWritesAgreeWithAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := func() Config {
			return Config{UpdatesPerSnapshot: 3, MaxBatchBytes: 1 << 20, Exists: func([16]byte, int32) bool { return true }}
		}
		var stored []coordinator.Record
		do := func(e Event) State {
			m := NewMachine(config, slog.Default())
			for _, r := range stored {
				m.Apply(0, r)
			}
			var out effects
			m.Decide(1, e, clock.Time{}, &out)
			if e.Op == snapshotAll {
				// Keep only the last record, to simulate an update record whose preceding snapshot
				// record has been deleted.
				stored = stored[len(stored)-1:]
			}
			stored = append(stored, out.Records...)
			if out.Replies[0].Body.Err != nil {
				t.Fatalf("%+v: %+v", e, out.Replies[0].Body)
			}
			return out.Replies[0].Body.State
		}
		initialize := func(*rapid.T) { do(Event{Op: Initialize, State: State{StartOffset: Unknown}}) }
		initialize(t)
		// want[offset] encodes the record's expected values as 10*deliveryCount + state.
		var want [30]int
		start, offset := int64(Unknown), rapid.Int64Range(0, 29)
		t.Repeat(map[string]func(*rapid.T){
			"initialize again": initialize,
			"prune":            func(*rapid.T) { do(Event{Op: snapshotAll}) },
			"write": func(t *rapid.T) {
				b := Batch{
					First: offset.Draw(t, "first"), Last: offset.Draw(t, "last"),
					State: rapid.Int8Range(0, 4).Draw(t, "state"), Deliveries: rapid.Int16Range(1, 3).Draw(t, "count"),
				}
				w := State{StartOffset: offset.Draw(t, "start") / 3, Batches: []Batch{b}}
				do(Event{Op: Write, State: w})
				for o := b.First; o <= b.Last; o++ {
					want[o] = max(want[o], 10*int(b.Deliveries)+int(b.State))
				}
				start = max(start, w.StartOffset)
				clear(want[:start])
			},
			"": func(t *rapid.T) {
				var got [30]int
				s := do(Event{Op: Read})
				for _, b := range s.Batches {
					for o := b.First; o <= b.Last; o++ {
						got[o] += 10*int(b.Deliveries) + int(b.State)
					}
				}
				if got != want || s.StartOffset != start {
					t.Fatalf("from %d: %v\nwant %d: %v", s.StartOffset, got, start, want)
				}
			},
		})
	})
}

// The current group coordinator deletes a share group. Then a delayed offset reset from the
// previous coordinator arrives. It must be refused, so that it does not recreate the group's state.
func TestLateResetOfAFormerCoordinatorIsRefused(t *testing.T) {
	known := int32(4)
	m := NewMachine(func() Config {
		return Config{
			MaxBatchBytes: 1 << 20, Exists: func([16]byte, int32) bool { return true },
			CoordinatorEpoch: func(string) int32 { return known },
		}
	}, slog.Default())
	send := func(op Op, epoch int32, want *kerr.Error) {
		t.Helper()
		sent := Event{Op: op, State: State{StateEpoch: 2, StartOffset: 70}, CoordinatorEpoch: &epoch}
		got := ResultOf(Answer(sent.Request(), func(e Event) Result {
			var out effects
			m.Decide(1, e, clock.Time{}, &out)
			for _, r := range out.Records {
				m.Apply(0, r)
			}
			return out.Replies[0].Body
		}))
		if got.Err != want {
			t.Errorf("%v in epoch %d: got the error %v, want %v", op, epoch, got.Err, want)
		}
	}
	send(Initialize, 4, nil)
	send(Delete, 5, kerr.CoordinatorLoadInProgress)
	known = 5
	send(Delete, 5, nil)
	send(Initialize, 4, kerr.FencedLeaderEpoch)
	if len(m.entries) > 0 {
		t.Error("the deleted group has a position")
	}
}
