package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
)

func copiedAt(ms, first, last int64, epoch int32) tiered.Segment {
	s := segment(first, last, epoch)
	s.EventMs = ms
	s.MaxTimestamp = ms
	return s
}

func TestATimeChoosesOneHistoryAsFarAsItGoes(t *testing.T) {
	saved := &backup.Log{LeaderEpoch: 1, Copied: 10, End: 15}
	for name, c := range map[string]struct {
		later []tiered.Segment
		want  string
	}{
		"clean elections": {[]tiered.Segment{copiedAt(6, 10, 19, 1), copiedAt(7, 20, 29, 2)}, "[1 6 7]"},
		"an emptied log has overtaken": {
			[]tiered.Segment{copiedAt(6, 10, 19, 1), copiedAt(7, 0, 19, 2), copiedAt(8, 20, 29, 2)}, "[1 6]",
		},
		"its clock is behind":             {[]tiered.Segment{copiedAt(2, 0, 19, 2)}, "[1]"},
		"the uncopied end was replaced":   {[]tiered.Segment{copiedAt(6, 10, 19, 2)}, "[1 6]"},
		"older directories repeat epochs": {[]tiered.Segment{copiedAt(6, 0, 9, 1), copiedAt(7, 10, 19, 1)}, "[1]"},
		"a gap":                           {[]tiered.Segment{copiedAt(6, 20, 29, 1)}, "[1]"},
	} {
		earlier, continuing := segmentsAt(append(c.later, copiedAt(1, 0, 9, 1)), time.UnixMilli(5), saved)
		var times []int64
		for _, s := range append(earlier, continuing...) {
			times = append(times, s.EventMs)
		}
		if got := fmt.Sprint(times); got != c.want {
			t.Errorf("%s: the segments are those of the times %s, want %s", name, got, c.want)
		}
	}
}

func TestAHistoryThatWasLeftDoesNotWinByItsEpoch(t *testing.T) {
	restored := partitionSource{saved: &backup.Log{LeaderEpoch: 103, Epochs: []int32{0}}}
	if !restored.isGivenUp(segment(0, 9, 2)) || restored.isGivenUp(segment(0, 9, 0)) || restored.isGivenUp(segment(10, 19, 103)) {
		t.Error("after a restore of epoch 0, exactly the segment of epoch 2 must be given up")
	}
	putBack := partitionSource{losses: []*backup.Loss{{Started: time.UnixMilli(5), Logs: []backup.LostLog{{LeaderEpoch: 2}}}}}
	if !putBack.isGivenUp(copiedAt(4, 10, 19, 2)) || putBack.isGivenUp(copiedAt(6, 10, 19, 2)) || putBack.isGivenUp(copiedAt(3, 0, 9, 1)) {
		t.Error("after older directories were put back, exactly the earlier segment of the repeated epoch must be given up")
	}
}

func TestALossNeedsTheUsersChoice(t *testing.T) {
	before := time.UnixMilli(5000)
	ofOffsets := []*backup.Loss{{Before: before, Offsets: []backup.ID{{}}}}
	for name, c := range map[string]struct {
		losses  []*backup.Loss
		forked  time.Time
		o       Options
		age     time.Duration
		refuses bool
	}{
		"lost offsets":              {losses: ofOffsets, refuses: true},
		"only the segments show it": {forked: before, refuses: true},
		"its object is damaged":     {losses: []*backup.Loss{{Before: before, Unknown: true}}, refuses: true},
		"lost share state":          {losses: []*backup.Loss{{Before: before, ShareState: true}}, refuses: true},
		"the user has chosen":       {losses: ofOffsets, o: Options{Latest: true}},
		"it was long ago":           {losses: ofOffsets, age: 2 * settledAfter},
	} {
		plan := &Plan{BackupAt: before.Add(c.age), Topics: []*Topic{{Name: "events", Partitions: []*Partition{{otherHistory: c.forked}}}}}
		(&restorer{Options: c.o}).checkLosses(plan, []*candidate{{saved: &backup.Saved{Losses: c.losses}}})
		text := fmt.Sprint(plan.Obstacles, plan.Notes)
		if len(plan.Obstacles) > 0 != c.refuses || !strings.Contains(text, "--at 1970-01-01T00:00:05.000Z") {
			t.Errorf("%s: the obstacles and notes are %s, want the time, and a refusal: %t", name, text, c.refuses)
		}
	}
}

func TestATopicFromTheTrashHasItsSegmentsUnderItsFirstName(t *testing.T) {
	first := tiered.Partition{Topic: "first", TopicID: metadata.UUID{1: 1}}
	saved := &backup.Saved{Topic: backup.Topic{Name: "second", Settings: map[string]string{metadata.RemoteNameKey: "first"}}}
	listed := &inventory.Inventory{Segments: []*inventory.Stored{{Key: inventory.Key{Partition: first}}}}
	all := candidatesOf(&backup.Backup{Topics: map[metadata.UUID]*backup.Saved{first.TopicID: saved}}, listed)
	if len(all) != 1 || all[0].name != "second" || len(all[0].stored[0]) != 1 {
		t.Errorf("the first of %d topics is %+v, want only second, with its segment", len(all), all[0])
	}
}

func TestEachRestoreSkipsTheIDsThatTheOneBeforeMayHaveGiven(t *testing.T) {
	saved := &history{records: []record.Record{{
		Key:   []byte(`{"keytype":"SCHEMA","subject":":.c:a","version":1,"magic":1}`),
		Value: []byte(`{"subject":":.c:a","version":1,"id":7,"schema":"\"int\""}`),
	}}}
	used := usedIDs([]schemasSource{{history: saved}}, []*backup.Cluster{{}, {}})
	if used[":.c:"] != 7+2*schemaIDMargin || used[subjects.GlobalContext] != 2*schemaIDMargin {
		t.Errorf("the used ids are %v, want two margins, also for contexts that are not known", used)
	}
	var restored history
	for r := range (&Schemas{history: saved, skips: saved.state().SkipIDs(used)}).records() {
		restored.records = append(restored.records, r)
	}
	if again := restored.state().SkipIDs(used); len(again) > 0 || !restored.isRestoreOf(saved) {
		t.Errorf("a second run would write %d records, or would not know its own", len(again))
	}
}

func TestAChoiceOfAFormerRestoreIsNotAskedForAgain(t *testing.T) {
	last := copiedAt(9, 0, 9, 105)
	for epoch, asks := range map[int32]bool{2: false, 103: true} {
		var p Partition
		source := partitionSource{segments: []tiered.Segment{copiedAt(5, 0, 9, epoch), last}, restoredEpoch: 102}
		p.fill(source, ending{last: last, epochs: last.Epochs}, false)
		if p.otherHistory.IsZero() == asks {
			t.Errorf("another history of epoch %d has the time %v, want one: %t", epoch, p.otherHistory, asks)
		}
	}
}

func TestNeitherRetentionNorASecondCopyCutsAHistory(t *testing.T) {
	second := copiedAt(1, 0, 9, 1)
	second.EventMs = 6
	for name, others := range map[string][]tiered.Segment{
		"retention has passed the time": nil,
		"a lost copy was replaced":      {second, copiedAt(2, 10, 29, 1)},
		"both copies exist":             {copiedAt(1, 0, 9, 1), second, copiedAt(2, 10, 29, 1)},
	} {
		earlier, continuing := segmentsAt(append(others, copiedAt(7, 30, 39, 1)), time.UnixMilli(5), &backup.Log{LeaderEpoch: 1, End: 15})
		if want := min(len(others), 2); len(earlier) != want || len(continuing) != 1 {
			t.Errorf("%s: %d segments are continued by %d, want %d and 1", name, len(earlier), len(continuing), want)
		}
	}
}

func TestOffsetsThatHaveExpiredSinceATimeAreNotUsedAgain(t *testing.T) {
	p, _, err := planPartition(t.Context(), nil, partitionSource{saved: &backup.Log{End: 15}, latest: backup.Log{Start: 90}}, false)
	if err != nil || p.End != 90 || len(p.missingEnds(&backup.Saved{})) != 1 {
		t.Errorf("the partition is %+v, %v, want it to go on at 90, and to name what it lacks", p, err)
	}
}

func TestGroupsSkipNoRecordThatHasReplacedOneOfTheirs(t *testing.T) {
	last := segment(10, 19, 2)
	for savedEnd, want := range map[int64]int64{15: 10, 10: 14} {
		var p Partition
		source := partitionSource{segments: []tiered.Segment{segment(0, 9, 1), last}, saved: &backup.Log{LeaderEpoch: 1, End: savedEnd}}
		p.fill(source, ending{last: last, epochs: []logfile.EpochStart{{Epoch: 1}, {Epoch: 2, Start: 10}}}, false)
		groups := groupsOf(&Topic{Partitions: []*Partition{&p}}, []backup.Group{{Offsets: []backup.Offset{{Offset: 14}}}})
		if got := groups[0].Offsets[0]; got != want {
			t.Errorf("if the saved log ends at %d, the group goes on at %d, want %d", savedEnd, got, want)
		}
	}
}

func TestWhatARestoreHasLeftOutStaysOutOfTheNext(t *testing.T) {
	saved := &backup.Log{At: time.UnixMilli(9), LeaderEpoch: 101, Epochs: []int32{0, 101}, EpochStarts: []int64{0, 10}}
	source := partitionSource{saved: saved, restoredEpoch: 100}
	if source.isGivenUp(segment(0, 9, 0)) || !source.isGivenUp(segment(10, 19, 0)) {
		t.Error("after a restore up to offset 10, exactly the segment from there on must be given up")
	}
}

func TestIDsAreSkippedWithoutACopyOfTheSchemas(t *testing.T) {
	saved := []*backup.Cluster{{Files: []*backup.File{{SchemaIDs: map[string]int32{subjects.DefaultContext: 500_000}}}}}
	for want, clusters := range map[int32][]*backup.Cluster{schemaIDMargin: nil, 500_000 + schemaIDMargin: saved} {
		if got := usedIDs(nil, clusters)[subjects.DefaultContext]; got != want {
			t.Errorf("the ids are skipped up to %d, want %d", got, want)
		}
	}
}
