package catalog

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/test/kit"
)

// lifeOfSegments returns the metadata records for eight remote segments, from upload to deletion.
// At random, some records are omitted, duplicated or late.
func lifeOfSegments(random *rand.Rand, p tiered.Partition) (records []Record) {
	for i := range int64(8) {
		s := tiered.Segment{Partition: p, ID: metadata.UUID{1, byte(i)}, First: 10 * i, Last: 10*i + 9}
		s.Epochs = []logfile.EpochStart{{Epoch: int32(i / 3), Start: s.First}}
		records = append(records, Record{Kind: AddSegment, Segment: s})
		for s.State = tiered.CopyFinished; s.State <= tiered.DeleteFinished; s.State++ {
			if random.IntN(20) > 0 {
				records = append(records, Record{Kind: UpdateSegment, Segment: s})
			}
			if random.IntN(10) == 0 {
				records = append(records, records[max(len(records)-1-random.IntN(5), 0)])
			}
		}
	}
	return records
}

func TestAReaderOfATrimmedTopicKnowsTheSame(t *testing.T) {
	p := tiered.Partition{Topic: "t", TopicID: metadata.UUID{1}}
	knowledge := func(records []Record) []any {
		var state State
		for _, r := range records {
			_ = state.Apply(r)
		}
		view := state.View(p)
		return []any{slices.Collect(view.All()), view.deletedEnds[max(len(view.deletedEnds)-1, 0):]}
	}
	trimmed := 0
	for seed := range kit.Seeds(300) {
		records := lifeOfSegments(rand.New(rand.NewPCG(seed, 0)), p)
		var needs Needs
		for offset, r := range records {
			needs.Apply(int64(offset), r)
		}
		want := knowledge(records)
		for last := range min(needs.First(), int64(len(records))) {
			trimmed++
			if got := knowledge(slices.Concat(records[last+1:], needs.Repeats(last + 1)[p.Unnamed()])); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d: after offset %d a reader learns %v, want %v", seed, last, got, want)
			}
		}
	}
	if trimmed < 2000 {
		t.Errorf("only %d records are not needed", trimmed)
	}
}

func TestTheLastDeletionStaysNeededAfterALaterCopyWasReplaced(t *testing.T) {
	var needs Needs
	for i, s := range []tiered.Segment{segment(1, 0, 9, 0, 0), segment(2, 10, 19, 0, 10), segment(3, 10, 19, 0, 10)} {
		s.State = tiered.CopyStarted
		needs.Apply(int64(i), Record{Kind: AddSegment, Segment: s})
		last := []tiered.State{tiered.DeleteFinished, tiered.CopyFinished, tiered.DeleteFinished}[i]
		for s.State = tiered.CopyFinished; s.State <= last; s.State++ {
			needs.Apply(int64(i), Record{Kind: UpdateSegment, Segment: s})
		}
	}
	if got := needs.First(); got != 0 {
		t.Errorf("the first needed batch is %d, want 0", got)
	}
}
