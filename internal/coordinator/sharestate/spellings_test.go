package sharestate

import (
	"log/slog"
	"slices"
	"testing"

	"gregor/internal/base/clock"
)

func TestStateThatIsStoredUnderBytesIsFoundAndDeleted(t *testing.T) {
	config := func() Config {
		return Config{MaxBatchBytes: 1 << 20, Exists: func([16]byte, int32) bool { return true }}
	}
	stored := snapshot(Key{Group: "z\xe4hler"}, State{StartOffset: 5}, 0, 0)
	for _, id := range []string{"z\xe4hler", "z\uFFFDhler"} {
		m := NewMachine(config, slog.Default())
		m.Apply(1, stored)
		var out effects
		m.Elected(clock.Time{}, &out)
		m.Decide(1, Event{Op: Summarize, Key: Key{Group: id}}, clock.Time{}, &out)
		m.Decide(2, Event{Op: Delete, Key: Key{Group: id}}, clock.Time{}, &out)
		if got := out.Replies[0].Body.StartOffset; got != 5 {
			t.Errorf("%q: got the start offset %d, want 5", id, got)
		}
		if len(out.Records) != 1 || !slices.Equal(out.Records[0].Key, stored.Key) {
			t.Errorf("%q: got the records %+v, want a tombstone with the key %q", id, out.Records, stored.Key)
		}
	}
}
