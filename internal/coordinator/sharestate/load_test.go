package sharestate

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
)

// loaded replays the records into a new share coordinator. The returned function encodes an event
// as a Kafka request, passes it to that coordinator, and returns the result.
func loaded(log ...coordinator.Record) func(Event) Result {
	m := NewMachine(func() Config {
		return Config{UpdatesPerSnapshot: 500, MaxBatchBytes: 1 << 20, Exists: func([16]byte, int32) bool { return true }}
	}, slog.New(slog.DiscardHandler))
	for _, r := range log {
		m.Apply(0, r)
	}
	decide := func(e Event) Result {
		var out effects
		m.Decide(1, e, clock.Time{}, &out)
		for _, r := range out.Records {
			m.Apply(0, r)
		}
		return out.Replies[0].Body
	}
	return func(e Event) Result {
		sent := e.Request()
		received := kmsg.RequestForKey(sent.Key())
		if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
			panic(err)
		}
		return ResultOf(Answer(received, decide))
	}
}

func TestLogsOfKafkaLoadAsInKafka(t *testing.T) {
	snapshot := func(stateEpoch int32, start int64) coordinator.Record {
		return records.Encode(&records.ShareSnapshot{StateEpoch: stateEpoch, SnapshotEpoch: stateEpoch, StartOffset: start})
	}
	update := func(start int64, batches ...Batch) coordinator.Record {
		return records.Encode(&records.ShareUpdate{StartOffset: start, Batches: batches})
	}
	accepted := Batch{First: 12, Last: 13, State: Acknowledged, Deliveries: 1}
	type log = []coordinator.Record
	for name, c := range map[string]struct {
		log  log
		want string
	}{
		"update without a snapshot":        {log{update(10, accepted), update(11)}, "11 [{12 13 2 1}]"},
		"pruned update before a snapshot":  {log{update(10, accepted), snapshot(3, 5)}, "5 []"},
		"pruned update before a tombstone": {log{update(10), tombstone(Key{})}, "no state"},
		"update without a start offset":    {log{snapshot(3, 10), update(Unknown, accepted)}, "10 [{12 13 2 1}]"},
		"start offset that goes back":      {log{snapshot(3, 100), update(10, accepted)}, "10 [{12 13 2 1}]"},
		"reset in the same state epoch": {
			log{snapshot(3, 10), update(11, accepted), records.Encode(&records.ShareSnapshot{StateEpoch: 3, SnapshotEpoch: 4})}, "0 []",
		},
		"new state after a deletion":         {log{snapshot(3, 10), update(11, accepted), tombstone(Key{}), snapshot(2, Unknown)}, "-1 []"},
		"record that only another one knows": {log{snapshot(3, 10), {Key: []byte{0, 2}, Value: []byte{0, 0}}}, "10 []"},
	} {
		r := loaded(c.log...)(Event{Op: Read})
		got := fmt.Sprint(r.StartOffset, " ", r.Batches)
		if r.Err != nil {
			got = "no state"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// A repeated or delayed InitializeShareGroupState must change neither the start offset nor the
// state epoch of a share partition that is in use.
func TestRepeatedInitializationKeepsThePosition(t *testing.T) {
	for _, c := range []struct {
		stored, sent int64
		keep         bool
		want         string
	}{
		{10, Unknown, true, "10 in epoch 3"},
		{10, 0, true, "10 in epoch 3"},
		{Unknown, Unknown, true, "-1 in epoch 3"},
		{Unknown, 0, true, "0 in epoch 4"},
		{10, 0, false, "0 in epoch 4"},
		{10, Unknown, false, "-1 in epoch 4"},
	} {
		do := loaded(records.Encode(&records.ShareSnapshot{StateEpoch: 3, StartOffset: c.stored}))
		if r := do(Event{Op: Initialize, State: State{StateEpoch: 4, StartOffset: c.sent}, KeepPosition: c.keep}); r.Err != nil {
			t.Fatal(r.Err)
		}
		r := do(Event{Op: Summarize})
		if got := fmt.Sprint(r.StartOffset, " in epoch ", r.StateEpoch); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
