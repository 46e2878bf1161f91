package sharestate

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/record"
)

// loggedMachine runs the share coordinator's state machine for one share partition. It keeps the
// records that the machine writes, and checks their size.
type loggedMachine struct {
	t        *testing.T
	key      Key
	maxBytes int
	machine  *Machine
	log      []coordinator.Record
}

// newLoggedMachine returns a machine whose partition is initialized in epoch 1, at offset 0.
func newLoggedMachine(t *testing.T, maxBytes int) *loggedMachine {
	l := &loggedMachine{t: t, key: Key{Group: strings.Repeat("g", 200)}, maxBytes: maxBytes}
	l.load(nil)
	l.want(nil, Initialize, State{StateEpoch: 1})
	return l
}

func (l *loggedMachine) load(log []coordinator.Record) {
	l.log = slices.Clone(log)
	l.machine = NewMachine(func() Config {
		return Config{UpdatesPerSnapshot: 2, MaxBatchBytes: l.maxBytes, Exists: func([16]byte, int32) bool { return true }}
	}, slog.Default())
	for _, r := range log {
		l.machine.Apply(0, r)
	}
}

func (l *loggedMachine) want(err *kerr.Error, op Op, s State) State {
	l.t.Helper()
	var out effects
	l.machine.Decide(1, Event{Op: op, Key: l.key, State: s}, clock.Time{}, &out)
	if len(out.Records) > 1 && !out.Divisible {
		l.t.Fatalf("%v: %d records must share a batch", op, len(out.Records))
	}
	for _, r := range out.Records {
		batch := record.NewBuilder(record.BuilderOptions{})
		batch.Append(0, r.Key, r.Value)
		if size := len(batch.Build()); size > l.maxBytes {
			l.t.Fatalf("%v: a record takes %d bytes, want at most %d", op, size, l.maxBytes)
		}
		l.machine.Apply(0, r)
	}
	l.log = append(l.log, out.Records...)
	r := out.Replies[0].Body
	if r.Err != err {
		l.t.Fatalf("%v: got the error %v, want %v", op, r.Err, err)
	}
	return r.State
}

func (l *loggedMachine) wantBatches(when string, want []Batch) {
	l.t.Helper()
	if got := l.want(nil, Summarize, State{}).Batches; !slices.Equal(got, want) {
		l.t.Fatalf("%s: got %d batches that are not the %d written ones", when, len(got), len(want))
	}
}

// alternating returns n batches of one offset each. Their states alternate, so that they cannot be
// merged.
func alternating(n int) (batches []Batch) {
	for i := range int64(n) {
		batches = append(batches, Batch{First: i, Last: i, State: []int8{Available, Acknowledged}[i%2], Deliveries: 1})
	}
	return batches
}

// A share partition's state is too large for one record. Before the log is pruned, the whole state
// is written again. The test checks that:
//   - No record exceeds max.message.bytes.
//   - A crash in the middle of that rewrite loses nothing.
//   - The rewritten state is one ShareSnapshot, followed by updates.
func TestStateOfAnySizeIsStored(t *testing.T) {
	for maxBytes, n := range map[int]int{420: 30, 1000: 300, 1 << 20: 60_000} {
		l := newLoggedMachine(t, maxBytes)
		l.want(nil, Read, State{})
		batches := alternating(n)
		for part := range slices.Chunk(batches, n/3) {
			l.want(nil, Write, State{StateEpoch: 1, Batches: part})
		}
		l.want(nil, Read, State{LeaderEpoch: 1})
		l.want(nil, Write, State{StateEpoch: 1, LeaderEpoch: 1, Completed: int32(n / 2)})
		before := len(l.log)
		l.want(nil, snapshotAll, State{})
		log := l.log
		for end := before; end <= len(log); end++ {
			l.load(log[:end])
			l.wantBatches("after a failure during the pruning", batches)
		}
		l.load(log[before:])
		l.wantBatches("after the pruning", batches)
		for i, stored := range log[before:] {
			r, err := records.Decode(stored.Key, stored.Value)
			if _, isSnapshot := r.(*records.ShareSnapshot); err != nil || isSnapshot != (i == 0) {
				t.Fatalf("record %d is a %T (%v), want a snapshot and then updates", i, r, err)
			}
		}
	}
}

// The share state log has been pruned, so that it begins with an update, followed by a snapshot
// that is split over several records. On its own, the update looks like a state of epoch 0. Loading
// must add the batches of the snapshot to that state.
func TestSplitSnapshotCompletesAnEarlierUpdate(t *testing.T) {
	l := newLoggedMachine(t, 1000)
	l.load(nil)
	l.want(nil, Initialize, State{})
	l.want(nil, Read, State{})
	batches := alternating(100)
	l.want(nil, Write, State{Batches: batches[:99]})
	from := len(l.log)
	l.want(nil, Write, State{Batches: batches[99:]})
	l.want(nil, snapshotAll, State{})
	l.load(l.log[from:])
	l.wantBatches("after the pruning", batches)
}

// If max.message.bytes is too small for any share state record, the request fails with
// MESSAGE_TOO_LARGE. The record must not reach the log, because a failed append would stop the
// whole coordinator.
func TestTooSmallALimitFailsOnlyTheRequest(t *testing.T) {
	l := newLoggedMachine(t, 1000)
	l.want(nil, Read, State{})
	l.maxBytes = 300
	l.want(kerr.MessageTooLarge, Write, State{StateEpoch: 1, Batches: alternating(1)})
	l.want(kerr.MessageTooLarge, Initialize, State{StateEpoch: 2})
	l.want(kerr.MessageTooLarge, snapshotAll, State{})
	l.wantBatches("after the refusals", nil)
}

// A partition leader may write the share state only after it has read that state. This must also
// hold after the coordinator's log was pruned, and after a coordinator failover.
func TestWriteNeedsARead(t *testing.T) {
	l := newLoggedMachine(t, 1000)
	write := State{StateEpoch: 1, StartOffset: 5}
	l.want(nil, Summarize, State{})
	l.want(kerr.FencedStateEpoch, Write, write)
	l.want(nil, snapshotAll, State{})
	l.load(l.log[len(l.log)-1:])
	l.want(kerr.FencedStateEpoch, Write, write)
	l.want(nil, Read, State{})
	l.load(l.log)
	l.want(kerr.FencedStateEpoch, Write, State{StateEpoch: 2, StartOffset: 5})
	l.want(nil, Write, write)

	written := len(l.log)
	l.want(nil, Write, write)
	if len(l.log) != written {
		t.Error("a write that changes nothing has appended a record")
	}
}

// A write must not modify the batches that an earlier read returned, because the response to that
// read may not have been sent yet.
func TestAnswerOutlivesAWrite(t *testing.T) {
	l := newLoggedMachine(t, 1000)
	l.want(nil, Read, State{})
	l.want(nil, Write, State{StateEpoch: 1, Batches: alternating(4)})
	answer := l.want(nil, Read, State{})
	l.machine.entries[l.key].updates = 0
	l.want(nil, Write, State{StateEpoch: 1, Batches: []Batch{{First: 2, Last: 2, Deliveries: 2}}})
	if !slices.Equal(answer.Batches, alternating(4)) {
		t.Errorf("the answer has changed to %v", answer.Batches)
	}
}
