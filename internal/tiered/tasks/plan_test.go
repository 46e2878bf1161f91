package tasks

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"
)

const planNowMs = 1_000_000

// remote returns a finished segment of one epoch. Each record has one byte, and its offset as its
// timestamp.
func remote(first, last int64, epoch int32) tiered.Segment {
	return tiered.Segment{
		Partition: orders, ID: ident.NewUUID(), First: first, Last: last, MaxTimestamp: last, Size: last - first + 1,
		Epochs: []logfile.EpochStart{{Epoch: epoch, Start: first}}, State: tiered.CopyFinished, Broker: 1,
	}
}

func withState(s tiered.Segment, state tiered.State) tiered.Segment {
	s.State = state
	return s
}

// viewOf returns a catalog view with the given segments. For each segment, it applies every state
// transition from CopyStarted up to the segment's State.
func viewOf(t testing.TB, segments ...tiered.Segment) catalog.View {
	var state catalog.State
	for _, s := range segments {
		kind := catalog.AddSegment
		for step := tiered.CopyStarted; step <= s.State; step++ {
			if err := state.Apply(catalog.Record{Kind: kind, Segment: withState(s, step)}); err != nil {
				t.Fatal(err)
			}
			kind = catalog.UpdateSegment
		}
	}
	return state.View(orders)
}

// leaderFacts describes a leader in epoch 5. Its log has the offsets 0 to 99, all written in epoch
// 1. Only offsets 50 to 99 are on the local disk.
func leaderFacts(view catalog.View) facts {
	return facts{
		view: view, role: Role{Leads: true, Epoch: 5}, mode: copying, config: tieredConfig(), nowMs: planNowMs,
		lineage:    catalog.Lineage{Epochs: []logfile.EpochStart{{Epoch: 1}}, End: 100},
		localStart: 50, localBytes: 50, highWatermark: 100, stable: 100,
		expiredEnd: func(_ *log.Config, from, _ int64) int64 { return from },
	}
}

func expireBelow(offset int64) func(*facts) {
	return func(f *facts) { f.config.RetentionMs = planNowMs - offset }
}

func keepBytes(bytes int64) func(*facts) { return func(f *facts) { f.config.RetentionBytes = bytes } }

// history returns an option that sets the log start offset and the leader epochs. Each epoch takes
// two arguments: its number and its first offset.
func history(start int64, epochs ...int64) func(*facts) {
	return func(f *facts) {
		f.lineage.Start = start
		f.lineage.Epochs = nil
		for pair := range slices.Chunk(epochs, 2) {
			f.lineage.Epochs = append(f.lineage.Epochs, logfile.EpochStart{Epoch: int32(pair[0]), Start: pair[1]})
		}
	}
}

func localExpired(f *facts) { f.expiredEnd = func(*log.Config, int64, int64) int64 { return 90 } }

func allLocal(f *facts) { f.localStart = f.lineage.Start }

func describePlan(p deletionPlan) string {
	text := fmt.Sprint("start ", p.start)
	for _, s := range p.segments {
		text += fmt.Sprintf(", delete %d-%d", s.First, s.Last)
	}
	if !p.gap.isEmpty() {
		text += fmt.Sprintf(", gap %d-%d", p.gap.first, p.gap.end-1)
	}
	if p.foreign.segments > 0 {
		text += fmt.Sprint(", foreign ", p.foreign.segments)
	}
	if p.laterEpoch >= 0 {
		text += fmt.Sprint(", later epoch ", p.laterEpoch)
	}
	return text
}

func TestThePlanDeletesOnlyExpiredAndUnneededSegments(t *testing.T) {
	type segments = []tiered.Segment
	type changes = []func(*facts)
	a, b, c := remote(0, 19, 1), remote(20, 39, 1), remote(40, 59, 1)
	whole := segments{a, b, c}
	and := func(more ...tiered.Segment) segments { return append(slices.Clone(whole), more...) }
	started := func(first, last int64) tiered.Segment { return withState(remote(first, last, 1), tiered.CopyStarted) }
	gone := func(s tiered.Segment) tiered.Segment { return withState(s, tiered.DeleteFinished) }
	future := a
	future.MaxTimestamp = 2 * planNowMs

	cases := []struct {
		name     string
		segments segments
		changes  changes
		want     string
	}{
		{"no limit", whole, nil, "start 0"},
		{"as old as the limit", whole, changes{expireBelow(19)}, "start 0"},
		{"older than the limit", whole, changes{expireBelow(20)}, "start 20"},
		{"uncopied segments expire too", whole, changes{expireBelow(1000), localExpired}, "start 90"},
		{"but not before a young copy", whole, changes{expireBelow(40), localExpired}, "start 40"},
		{"nor after a gap", segments{a, b}, changes{expireBelow(1000), localExpired}, "start 40, gap 40-49"},
		{"the active segment stays", whole, changes{expireBelow(1000), keepBytes(0)}, "start 60"},
		{"a young segment protects those after it", segments{future, b, c}, changes{expireBelow(1000)}, "start 0"},
		{"size passes a young segment, and time goes on", segments{future, b, c}, changes{expireBelow(40), keepBytes(80)}, "start 40"},
		{"what remains is at least the limit", whole, changes{keepBytes(61)}, "start 20"},
		{"what remains is the limit", whole, changes{keepBytes(60)}, "start 40"},
		{"overlaps count once", and(remote(20, 39, 1), remote(30, 49, 1)), changes{keepBytes(81)}, "start 0"},
		{"an empty cleanup policy keeps all", whole, changes{expireBelow(1000), func(f *facts) {
			f.config.CleanupDelete = false
		}}, "start 0"},
		{"the start stays below the high watermark",
			whole, changes{expireBelow(1000), func(f *facts) { f.highWatermark = 55 }}, "start 40"},
		{"below the start", whole, changes{history(39, 1, 39)}, "start 39, delete 0-19"},
		{"a deletion that has begun", and(withState(remote(70, 79, 1), tiered.DeleteStarted)), nil, "start 0, delete 70-79"},

		{"a gap that was deleted", segments{gone(a), b, c}, nil, "start 20"},
		{"a gap that was deleted in part", segments{gone(a), c}, nil, "start 20, gap 20-39"},
		{"a gap that nobody has deleted", segments{b, c}, changes{expireBelow(1000), keepBytes(0)}, "start 0, gap 0-19"},
		{"a gap in the middle", segments{a, c}, changes{expireBelow(1000)}, "start 20, gap 20-39"},
		{"an empty catalog", nil, nil, "start 0, gap 0-49"},
		{"deleted records that are still local", segments{gone(a), gone(b), gone(c)}, nil, "start 50"},
		{"a deleted duplicate", and(gone(remote(0, 39, 1))), nil, "start 0"},
		{"a deletion in another lineage", segments{gone(remote(0, 19, 2)), b, c}, nil, "start 0, gap 0-19"},

		{"an unfinished copy that may still finish", and(started(60, 79)), changes{expireBelow(10)}, "start 0"},
		{"an unfinished copy that others cover in part", and(started(50, 60)), nil, "start 0"},
		{"an unfinished copy that others cover", and(started(10, 59)), nil, "start 0, delete 10-59"},
		{"an unfinished copy in a gap", segments{a, started(20, 39), c}, nil, "start 0, gap 20-39"},
		{"an unfinished copy below the start", segments{started(0, 19), b, c}, changes{history(20, 1, 20)}, "start 20, delete 0-19"},

		{"an empty replica has won", whole, changes{history(0, 5, 0), allLocal}, "start 0, foreign 3"},
		{"the epochs are lost", whole, changes{history(10, 5, 90)}, "start 10, gap 10-49, foreign 3"},
		{"no epochs at all", whole, changes{history(10)}, "start 10, gap 10-49, foreign 3"},
		{"another lineage has expired", whole, changes{history(0, 5, 0), allLocal, expireBelow(20)}, "start 0, delete 0-19, foreign 2"},
		{"the log has left another lineage behind", segments{c}, changes{history(10, 5, 10), allLocal}, "start 10, delete 40-59"},
		{"another lineage is longer than the log",
			segments{remote(90, 109, 1)}, changes{history(10, 5, 10), allLocal}, "start 10, foreign 1"},
		{"a segment that is ours in part", whole, changes{history(0, 1, 0, 5, 50), expireBelow(40)}, "start 40"},
		{"its part expires alone", whole, changes{history(0, 1, 0, 5, 50), expireBelow(60)}, "start 50"},
		{"a later leader has copied", and(remote(60, 69, 6)), changes{history(70, 1, 70), allLocal}, "start 70, later epoch 6"},

		{"switched off", whole, changes{func(f *facts) { f.mode = switchedOff }}, "start 50"},
		{"switched off, with the new start", segments{c, started(60, 69)},
			changes{history(50, 1, 50), func(f *facts) { f.mode = switchedOff }}, "start 50, delete 40-59, delete 60-69"},
		{"a follower", whole, changes{history(50, 1, 50), func(f *facts) { f.role.Leads = false }}, "start 50"},
	}
	for _, c := range cases {
		f := leaderFacts(viewOf(t, c.segments...))
		for _, change := range c.changes {
			change(&f)
		}
		if got := describePlan(planDeletion(f)); got != c.want {
			t.Errorf("%s: the plan is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestACopyIsDueWhenItsSegmentIsStableAndItsLagHasPassed(t *testing.T) {
	const ageMs, newerBytes = 1000, 500
	cases := []struct {
		name                                 string
		lagMs, lagBytes, localMs, localBytes int64
		want                                 bool
	}{
		{"the defaults", 0, -1, -1, -1, true},
		{"no bytes to wait for", 9999, 0, -1, -1, true},
		{"old enough", ageMs, 9999, -1, -1, true},
		{"enough data after it", 9999, newerBytes, -1, -1, true},
		{"neither", ageMs + 1, newerBytes + 1, 0, 0, false},
		{"as old as the local retention", -1, -1, ageMs, -1, true},
		{"as much data as the local retention", -1, -1, -1, newerBytes, true},
		{"within the local retention", -1, -1, ageMs + 1, newerBytes + 1, false},
		{"no local limit", -1, -1, -1, -1, false},
	}
	next := log.SealedSegment{Base: 50, End: 100, MaxTimestamp: planNowMs - ageMs}
	for _, c := range cases {
		f := leaderFacts(catalog.View{})
		f.config.Tiering = log.Tiering{
			Enabled: true, CopyLagMs: c.lagMs, CopyLagBytes: c.lagBytes, LocalRetentionMs: c.localMs, LocalRetentionBytes: c.localBytes,
		}
		if got := copyIsDue(f, next, newerBytes); got != c.want {
			t.Errorf("%s: due is %v, want %v", c.name, got, c.want)
		}
	}

	f := leaderFacts(catalog.View{})
	f.stable = 99
	if copyIsDue(f, next, newerBytes) {
		t.Error("a segment with an open transaction is due")
	}
	f.stable = 100
	f.config.Tiering.CopyLagMs = 9999
	f.config.Tiering.CopyLagBytes = 9999
	next.MaxTimestamp = planNowMs + 1
	if !copyIsDue(f, next, newerBytes) {
		t.Error("a segment from the future is not due")
	}
}

// randomWorld models two logs of a partition that start alike and then diverge. It holds the leader
// epoch of each offset in both. The replica under test has the first log.
type randomWorld struct {
	facts
	epochs   [2][]int32
	segments []tiered.Segment
	history  map[metadata.UUID]int
}

func newRandomWorld(t *testing.T, random *rand.Rand) randomWorld {
	const length = 40
	w := randomWorld{history: map[metadata.UUID]int{}}
	fork := random.IntN(length + 10)
	for h := range w.epochs {
		epoch := int32(0)
		for offset := range length {
			if offset == fork || random.IntN(10) == 0 {
				// One log uses even epochs and the other odd ones, so that they share no epoch
				// after they diverge.
				epoch = epoch - epoch%2 + 2 + int32(h)
			}
			if h == 1 && offset < fork {
				epoch = w.epochs[0][offset]
			}
			w.epochs[h] = append(w.epochs[h], epoch)
		}
	}
	next := int64(0)
	for range random.IntN(14) {
		if next >= length || random.IntN(4) == 0 {
			next = random.Int64N(length)
		}
		s := remote(next, min(next+random.Int64N(10), length-1), 0)
		h := random.IntN(4) / 3
		s.Epochs = epochStartsOf(w.epochs[h], s.First, s.Last+1)
		s.Broker = random.Int32N(6)
		s.MaxTimestamp = random.Int64N(length)
		if random.IntN(3) == 0 {
			s.State = tiered.State(random.IntN(4))
		}
		w.history[s.ID] = h
		w.segments = append(w.segments, s)
		next = s.Last + 1
	}

	w.facts = leaderFacts(viewOf(t, w.segments...))
	w.role.Epoch = 1000
	end := 1 + random.Int64N(length)
	start := random.Int64N(end) * random.Int64N(2)
	w.lineage = catalog.Lineage{Epochs: epochStartsOf(w.epochs[0], start, end), Start: start, End: end}
	w.localStart = start + random.Int64N(end-start+1)
	w.localBytes = end - w.localStart
	w.highWatermark = w.localStart + random.Int64N(end-w.localStart+1)
	if random.IntN(2) == 0 {
		expireBelow(random.Int64N(length))(&w.facts)
	}
	if random.IntN(2) == 0 {
		w.config.RetentionBytes = random.Int64N(length)
	}
	return w
}

func epochStartsOf(epochs []int32, first, end int64) (starts []logfile.EpochStart) {
	for offset := first; offset < end; offset++ {
		if offset == first || epochs[offset] != epochs[offset-1] {
			starts = append(starts, logfile.EpochStart{Epoch: epochs[offset], Start: offset})
		}
	}
	return starts
}

// holders returns the fully uploaded segments that contain the replica's record at the given
// offset. Two records are the same if they have the same offset and leader epoch.
func (w randomWorld) holders(offset int64) (all []tiered.Segment) {
	for _, s := range w.segments {
		inRange := s.First <= offset && offset <= s.Last && offset < w.lineage.End
		if s.State == tiered.CopyFinished && inRange && w.epochs[w.history[s.ID]][offset] == w.epochs[0][offset] {
			all = append(all, s)
		}
	}
	return all
}

func forRandomWorlds(t *testing.T, check func(w randomWorld) error) {
	for seed := range uint64(kit.Size(2000, 200_000)) {
		w := newRandomWorld(t, rand.New(rand.NewPCG(seed, 0)))
		if err := check(w); err != nil {
			t.Fatalf("seed %d: %v\nlineage %+v, local start %d\nsegments %+v", seed, err, w.lineage, w.localStart, w.segments)
		}
	}
}

func TestCopiedEndIsTheFirstLocalRecordThatNoSegmentHas(t *testing.T) {
	forRandomWorlds(t, func(w randomWorld) error {
		want := w.localStart
		for want < w.highWatermark && len(w.holders(want)) > 0 {
			want++
		}
		if got := copiedEnd(w.facts); got != want {
			return fmt.Errorf("copied up to %d, want %d", got, want)
		}
		return nil
	})
}

func TestNoPlanDeletesASegmentThatTheLogNeedsOrMayNeed(t *testing.T) {
	forRandomWorlds(t, func(w randomWorld) error {
		for _, s := range planDeletion(w.facts).segments {
			for offset := max(s.First, w.lineage.Start); offset <= s.Last; offset++ {
				holders := w.holders(offset)
				if containsSegment(holders, s) {
					return fmt.Errorf("segment %d-%d is deleted, and has the record at %d", s.First, s.Last, offset)
				}
				if s.State == tiered.CopyStarted && len(holders) == 0 {
					return fmt.Errorf("the unfinished copy %d-%d is deleted, and no other has the record at %d", s.First, s.Last, offset)
				}
			}
			if s.State == tiered.CopyFinished && w.lineage.Start == 0 && !isExpired(w.facts, s) {
				return fmt.Errorf("segment %d-%d is deleted, although it is young and the log has lost no record", s.First, s.Last)
			}
		}
		return nil
	})
}

func TestEachRecordThatTheStartPassesHasExpiredOrWasDeleted(t *testing.T) {
	forRandomWorlds(t, func(w randomWorld) error {
		start := planDeletion(w.facts).start
		if start < w.lineage.Start || start > w.highWatermark {
			return fmt.Errorf("the start %d is below the old one, or above the high watermark %d", start, w.highWatermark)
		}
		for offset := w.lineage.Start; offset < start; offset++ {
			holders := w.holders(offset)
			wasDeleted := len(holders) == 0 && offset < min(w.localStart, w.view.DeletedEnd(w.lineage))
			tooOld := slices.ContainsFunc(holders, func(s tiered.Segment) bool { return isExpired(w.facts, s) })
			tooMany := len(holders) > 0 && w.config.RetentionBytes >= 0 && w.lineage.End-offset-1 >= w.config.RetentionBytes
			if !wasDeleted && !tooOld && !tooMany {
				return fmt.Errorf("the start %d passes the record at %d, with retention.bytes=%d", start, offset, w.config.RetentionBytes)
			}
		}
		return nil
	})
}

func BenchmarkPlanOfManySegments(b *testing.B) {
	const count = 100_000
	var segments []tiered.Segment
	for i := range int64(count) {
		segments = append(segments, remote(10*i, 10*i+9, 1))
	}
	f := leaderFacts(viewOf(b, segments...))
	f.lineage.End = 10 * count
	f.localStart = f.lineage.End
	f.config.RetentionBytes = 20 * count
	for b.Loop() {
		if plan := planDeletion(f); plan.start > f.lineage.Start || len(plan.segments) > 0 {
			b.Fatal(describePlan(plan))
		}
	}
}
