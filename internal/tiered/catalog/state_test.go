package catalog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/test/kit"
)

var orders = tiered.Partition{Topic: "orders", TopicID: metadata.UUID{7}}

// epochs builds a list of leader epochs from alternating epochs and start offsets.
func epochs(pairs ...int64) []logfile.EpochStart {
	var all []logfile.EpochStart
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, logfile.EpochStart{Epoch: int32(pair[0]), Start: pair[1]})
	}
	return all
}

func segment(id int, first, last int64, pairs ...int64) tiered.Segment {
	s := tiered.Segment{Partition: orders, First: first, Last: last, Size: 100, Epochs: epochs(pairs...)}
	binary.BigEndian.PutUint64(s.ID[8:], uint64(id))
	return s
}

func update(t testing.TB, state *State, s tiered.Segment, states ...tiered.State) {
	for _, s.State = range states {
		kind := UpdateSegment
		if s.State == tiered.CopyStarted {
			kind = AddSegment
		}
		if err := state.Apply(Record{Kind: kind, Segment: s}); err != nil && !errors.Is(err, ErrIgnored) {
			t.Fatal(err)
		}
	}
}

func finished(t testing.TB, segments ...tiered.Segment) *State {
	state := &State{}
	for _, s := range segments {
		update(t, state, s, tiered.CopyStarted, tiered.CopyFinished)
	}
	return state
}

func reloaded(t testing.TB, state *State) *State {
	loaded := &State{}
	for _, view := range state.Views() {
		for chunk := range view.Chunks() {
			if err := loaded.Load(chunk); err != nil {
				t.Fatal(err)
			}
		}
	}
	return loaded
}

func TestViewsKeepTheirSegmentsWhileTheStateChanges(t *testing.T) {
	random := rand.New(rand.NewPCG(kit.Seed(), 0))
	state := &State{}
	model := map[int]tiered.Segment{}
	var views []View
	var wanted [][]tiered.Segment
	const ids = 6000 // enough segments to make the state's tree three levels deep
	for step := range 10 * ids {
		id := random.IntN(ids)
		s, exists := model[id]
		switch {
		case !exists && step > 5*ids:
			continue
		case !exists:
			first := random.Int64N(ids)
			s = segment(id, first, first+random.Int64N(50), 1, first+random.Int64N(2))
		default:
			s.State++
			s.Custom = [][]byte{nil, {}, {1}}[random.IntN(3)]
		}
		update(t, state, s, s.State)
		model[id] = s
		if s.State == tiered.DeleteFinished {
			delete(model, id)
		}
		if step%(ids+1) == 0 {
			views = append(views, state.View(orders))
			wanted = append(wanted, slices.SortedFunc(maps.Values(model), func(a, b tiered.Segment) int {
				return cmp.Or(cmp.Compare(a.First, b.First), slices.Compare(a.ID[:], b.ID[:]))
			}))
		}
		if step == 3*ids {
			state = reloaded(t, state)
		}
	}
	if state.Len() != len(model) {
		t.Errorf("the state counts %d segments, want %d", state.Len(), len(model))
	}
	for i, view := range views {
		want := wanted[i]
		expect := func(what string, got []tiered.Segment, keep func(tiered.Segment) bool) int {
			kept := slices.DeleteFunc(slices.Clone(want), func(s tiered.Segment) bool { return !keep(s) })
			if len(got)+len(kept) > 0 && !reflect.DeepEqual(got, kept) {
				t.Fatalf("view %d, %s: got %d segments that differ from the %d wanted", i, what, len(got), len(kept))
			}
			return len(kept)
		}
		offset := random.Int64N(ids)
		expect("All", slices.Collect(view.All()), func(tiered.Segment) bool { return true })
		expect("Holding", slices.Collect(view.Holding(offset)), func(s tiered.Segment) bool {
			return s.First <= offset && offset <= s.Last
		})
		expect("Reaching", slices.Collect(view.Reaching(offset)), func(s tiered.Segment) bool { return offset <= s.Last })
		unfinished := expect("Unfinished", slices.Collect(view.Unfinished()), func(s tiered.Segment) bool {
			return s.State != tiered.CopyFinished
		})
		count, size := view.Total(tiered.CopyFinished)
		if view.Len() != len(want) || count != len(want)-unfinished || size != 100*int64(count) {
			t.Fatalf("view %d: %d segments, %d finished with %d bytes; want %d with %d unfinished",
				i, view.Len(), count, size, len(want), unfinished)
		}
		for j, s := range want {
			got, found := view.Get(s.First, s.ID)
			if !found || got.State != s.State || view.At(j).ID != s.ID {
				t.Fatalf("view %d lacks segment %d", i, j)
			}
		}
	}
}

func TestSegmentsWhoseIdsHaveOneHashAreToldApart(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	seen := map[uint32]int{}
	var twins []tiered.Segment
	for twins == nil {
		id := random.Int()
		hash := hashOf(segment(id, 0, 0).ID)
		if other, found := seen[hash]; found {
			twins = []tiered.Segment{segment(other, 1000, 1000, 0, 1000), segment(id, 1001, 1001, 0, 1001)}
		}
		seen[hash] = id
	}
	for first := range 2 {
		state := finished(t, slices.Concat(contiguous(2*fanOut), twins)...)
		for i, s := range []tiered.Segment{twins[first], twins[1-first]} {
			update(t, state, s, tiered.DeleteStarted, tiered.DeleteFinished, tiered.DeleteStarted, tiered.DeleteFinished)
			if want := 2*fanOut + 1 - i; state.Len() != want {
				t.Fatalf("%d segments are left, want %d", state.Len(), want)
			}
		}
	}
}

func contiguous(n int) []tiered.Segment {
	var segments []tiered.Segment
	for i := range int64(n) {
		segments = append(segments, segment(int(i), i, i, 0, i))
	}
	return segments
}

func heap() runtime.MemStats {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats
}

// The memory goal is 300 MB for a million segments. The garbage collector lets the heap grow to
// twice the live data, so a segment may use at most 150 bytes.
func TestSegmentsTakeLittleMemoryAndAChangeCopiesFew(t *testing.T) {
	n := int64(kit.Size(50_000, 1_000_000))
	before := heap()
	state := &State{}
	for i := range n {
		update(t, state, segment(int(i), i, i, 0, i), tiered.CopyStarted, tiered.CopyFinished)
	}
	filled := heap()
	if each := int64(filled.HeapAlloc-before.HeapAlloc) / n; each > 115 {
		t.Errorf("a segment takes %d bytes, want at most 115", each)
	}
	const changes = 1000
	for i := range int64(changes) {
		state.View(orders)
		update(t, state, segment(int(i*n/changes), 0, 0), tiered.DeleteStarted)
	}
	if each := (heap().TotalAlloc - filled.TotalAlloc) / changes; each > 8<<10 {
		t.Errorf("a change after a view allocates %d bytes, want at most 8 KiB", each)
	}
	if count, _ := state.View(orders).Total(tiered.DeleteStarted); count != changes {
		t.Errorf("%d segments were changed, want %d", count, changes)
	}
}
