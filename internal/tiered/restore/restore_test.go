package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/owner/ownertest"
)

func segment(first, last int64, epoch int32) tiered.Segment {
	return tiered.Segment{First: first, Last: last, MaxTimestamp: last, Epochs: []logfile.EpochStart{{Epoch: epoch, Start: first}}}
}

func TestChainCoversTheLineage(t *testing.T) {
	epochs := []logfile.EpochStart{{Epoch: 0, Start: 0}, {Epoch: 2, Start: 25}}
	last := segment(25, 39, 2)
	for _, c := range []struct {
		name   string
		start  int64
		others []tiered.Segment
		want   string
	}{
		{"an election has cut a segment",
			0, []tiered.Segment{segment(0, 19, 0), segment(20, 29, 0), segment(30, 49, 0)}, "[0 20 25] [] 25"},
		{"a range was copied twice", 0,
			[]tiered.Segment{segment(0, 9, 0), segment(0, 9, 0), segment(10, 24, 0), segment(5, 24, 0)}, "[0 5 25] [] 0"},
		{"segments are below the start", 12, []tiered.Segment{segment(0, 9, 0), segment(10, 24, 0)}, "[10 25] [] 0"},
		{"two segments are missing", 0, []tiered.Segment{segment(0, 4, 0), segment(10, 14, 0)}, "[0 10 25] [5 to 9 15 to 24] 0"},
		{"only a loser has a range", 0, []tiered.Segment{segment(0, 9, 0), segment(10, 24, 1)}, "[0 25] [10 to 24] 15"},
	} {
		got := chainOf(append(c.others, last), last, catalog.Lineage{Epochs: epochs, Start: c.start, End: 40})
		var firsts []int64
		for _, s := range got.segments {
			firsts = append(firsts, s.First)
		}
		if text := fmt.Sprint(firsts, got.gaps, got.foreign); text != c.want {
			t.Errorf("%s: segments, gaps and lost offsets are %s, want %s", c.name, text, c.want)
		}
	}
}

func TestChooseLeavesDeletedTopicsOut(t *testing.T) {
	noon := time.Date(2000, 1, 1, 12, 0, 0, 0, time.UTC)
	b := &backup.Backup{CompleteAt: noon}
	var all []*candidate
	add := func(name string, age time.Duration, saved *backup.Topic) *candidate {
		c := &candidate{
			name: name, id: metadata.UUID{1: byte(len(all) + 1)}, modified: noon.Add(-age), stored: map[int32][]*inventory.Stored{0: nil},
		}
		if saved != nil {
			c.saved = &backup.Saved{Topic: *saved, At: noon}
		}
		all = append(all, c)
		return c
	}
	add("deleted", 0, &backup.Topic{Tiered: true, Deleted: noon})
	add("deleted-before-any-backup", time.Hour, nil)
	add("newer-than-the-backup", -time.Second, nil)
	add("switched-off", time.Hour, &backup.Topic{Settings: map[string]string{deleteOnDisableKey: "true"}})
	add("switched-on-since", -time.Second, &backup.Topic{})
	older := add("twice", 0, &backup.Topic{Tiered: true, Deleted: noon})
	newer := add("twice", time.Hour, &backup.Topic{Tiered: true})
	// Before the restore, a client has created a topic with the same name in the new cluster. That
	// topic's backup is newer than the backup of the topic to restore.
	hidden := add("used-too-early", time.Hour, &backup.Topic{Tiered: true})
	hidden.saved.At = noon.Add(-time.Hour)
	add("used-too-early", 0, &backup.Topic{}).stored = nil

	for _, c := range []struct {
		topics []string
		want   []*candidate
	}{
		{nil, []*candidate{all[2], all[4], newer, hidden}},
		{[]string{"deleted", "twice"}, []*candidate{all[0], newer}},
		{[]string{older.id.String()}, []*candidate{older}},
	} {
		chosen, skipped, _ := choose(all, b, Options{Topics: selecting(c.topics)})
		if !slices.Equal(chosen, c.want) {
			t.Errorf("for the topics %q, %d are chosen instead of %d; skipped: %v", c.topics, len(chosen), len(c.want), skipped)
		}
	}
}

func TestOnlyAConfirmedRetentionDeletesRestoredRecords(t *testing.T) {
	// The oldest segment is ten hours old, and the state was saved two hours ago.
	const hour = "3600000"
	parse := func(text string) map[string]string {
		settings := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			settings[key] = value
		}
		return settings
	}
	for name, c := range map[string]struct{ saved, chosen, want string }{
		"expired":                {saved: "retention.ms=" + hour, want: "retention.ms=-1"},
		"expires in an hour":     {saved: "retention.ms=39600000", want: "retention.ms=-1"},
		"expires in three hours": {saved: "retention.ms=46800000"},
		"too large":              {saved: "retention.ms=-1 retention.bytes=99", want: "retention.bytes=-1"},
		"just fits":              {saved: "retention.bytes=100"},
		"only compacted":         {saved: "cleanup.policy=compact retention.ms=1"},
		"another policy":         {saved: "cleanup.policy= retention.ms=1", chosen: "cleanup.policy=delete", want: "retention.ms=-1"},
		"one limit is confirmed": {saved: "retention.ms=1 retention.bytes=1", chosen: "retention.ms=" + hour, want: "retention.bytes=-1"},
		"copies nothing":         {saved: "remote.log.copy.disable=true retention.ms=1", want: "retention.ms=-1 local.retention.ms=-2"},
	} {
		old, fresh := segment(0, 19, 0), segment(20, 29, 0)
		old.MaxTimestamp = time.Now().Add(-10 * time.Hour).UnixMilli()
		fresh.MaxTimestamp = time.Now().UnixMilli()
		topic := &Topic{Name: "t", Partitions: []*Partition{{}, {Bytes: 100, segments: []tiered.Segment{old, fresh}}}}
		plan := Plan{BackupAt: time.Now().Add(-2 * time.Hour)}
		r := &restorer{Options: Options{Settings: parse(c.chosen)}, lifted: map[string]map[string]string{}}
		r.planRetention(&plan, topic, parse(c.saved))
		if !maps.Equal(r.lifted["t"], parse(c.want)) || (len(plan.Notes) > 0) != (c.want != "") {
			t.Errorf("%s: the topic gets %v with the notes %q, want %q", name, r.lifted["t"], plan.Notes, c.want)
		}
	}
}

func TestTheStartsOfManyPartitionsFitIntoTheSetting(t *testing.T) {
	topic := &Topic{}
	for i := range int32(5000) {
		topic.Partitions = append(topic.Partitions, &Partition{Index: i, Start: 1 << 40, End: 1 << 40})
	}
	topic.Partitions[4999].Segments = 1
	var plan Plan
	(&restorer{backup: &backup.Backup{}}).planContinuation(&plan, topic, metadata.UUID{1: 1})
	text := topic.restore.String()
	parsed, err := metadata.ParseRestore(text)
	if err != nil || len(text) > 32767 || len(plan.Notes) != 1 || parsed.Starts[4999] != 1<<40 {
		t.Errorf("the setting has %d bytes and the start %d for deleted records, %v; notes: %q",
			len(text), parsed.Starts[4999], err, plan.Notes)
	}
}

func placeOfNewCluster(store objstore.Store) place {
	return place{
		store:    store,
		cluster:  owner.Cluster{MetadataTopic: metadata.UUID{1: 2}},
		say:      func(string) {},
		check:    func(context.Context, owner.Claim) error { return nil },
		newToken: new(ownertest.Tokens).NewToken,
	}
}

func TestATakeoverOutlastsTheLeaseAlsoIfItIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		old := owner.Cluster{MetadataTopic: metadata.UUID{1: 1}}
		guard := owner.New(owner.Options{Store: store, Cluster: func() owner.Cluster { return old }, Tokens: &ownertest.Tokens{}})
		if err := guard.Allow(t.Context()); err != nil {
			t.Fatal(err)
		}
		p := placeOfNewCluster(store)
		killed, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.takeOver(killed, true); err == nil {
			t.Fatal("the takeover has ended within the lease")
		}
		_, err := p.takeOver(t.Context(), false)
		time.Sleep(time.Nanosecond)
		if allowed := guard.Allow(t.Context()); err != nil || !errors.Is(allowed, owner.ErrNotOwner) {
			t.Errorf("the takeover gives %v, and the former owner is told %v", err, allowed)
		}
	})
}

func TestAnOwnerWhoseNextBackupIsFarAwayMayStillRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		old := func() owner.Cluster { return owner.Cluster{MetadataTopic: metadata.UUID{1: 1}} }
		writer := backup.NewWriter(backup.Options{
			Bucket:   layout.New(store, layout.Options{}),
			Interval: time.Hour,
			Cluster:  old,
			Allow:    owner.New(owner.Options{Store: store, Cluster: old, Tokens: &ownertest.Tokens{}}).Allow,
			Observe: func(context.Context) *backup.Observation {
				return &backup.Observation{File: backup.File{At: time.Now()}}
			},
		})
		running, stop := context.WithCancel(t.Context())
		defer stop()
		go writer.Run(running)
		time.Sleep(20 * time.Minute)

		p := placeOfNewCluster(store)
		_, err := p.takeOver(t.Context(), false)
		if err == nil || !strings.Contains(err.Error(), "--force") {
			t.Errorf("the takeover from a cluster that runs gives %v", err)
		}
		stop()
		time.Sleep(69 * time.Minute)
		_, err = p.takeOver(t.Context(), false)
		if err != nil {
			t.Errorf("the takeover from a cluster that has missed its backup gives %v", err)
		}
	})
}

func TestRecordsThatAnUncleanElectionHadLostAreNotRestoredSilently(t *testing.T) {
	last := segment(0, 99, 0)
	last.EventMs = 5000
	for _, c := range []struct {
		saved backup.Log
		notes int
	}{
		{backup.Log{LeaderEpoch: 1, End: 40, At: time.UnixMilli(6000)}, 1},
		{backup.Log{LeaderEpoch: 1, End: 40, At: time.UnixMilli(4000)}, 0},
		{backup.Log{LeaderEpoch: 1, End: 100, At: time.UnixMilli(6000)}, 0},
		{backup.Log{LeaderEpoch: 0, End: 40, At: time.UnixMilli(6000)}, 0},
	} {
		var p Partition
		notes := p.fill(partitionSource{segments: []tiered.Segment{last}, saved: &c.saved}, ending{last: last, epochs: last.Epochs}, false)
		if len(notes) != c.notes || p.End != 100 {
			t.Errorf("with the backup %+v, the partition ends at %d and has the notes %q", c.saved, p.End, notes)
		}
	}
}

// The remote segments have a gap, and __remote_log_metadata already lists a segment before the gap,
// for example from a recovery drill. The restored log must start before the gap. Otherwise brokers
// would delete that segment for being below the log start offset.
func TestSegmentsOfTheCatalogBeforeAGapStayInTheLog(t *testing.T) {
	oldest := segment(0, 9, 0)
	oldest.Partition = tiered.Partition{Topic: "events", TopicID: metadata.UUID{1: 1}}
	oldest.ID = metadata.UUID{2: 2}
	var known catalog.State
	if err := known.Apply(catalog.Record{Kind: catalog.AddSegment, Segment: oldest}); err != nil {
		t.Fatal(err)
	}
	last := segment(30, 39, 0)
	source := partitionSource{segments: []tiered.Segment{oldest, segment(10, 19, 0), last}, recorded: known.View(oldest.Partition)}
	var p Partition
	p.fill(source, ending{last: last, epochs: oldest.Epochs}, false)
	if p.Start != 0 || p.Segments != 3 {
		t.Errorf("the partition starts at %d with %d segments, want 0 with 3", p.Start, p.Segments)
	}
}

// If this cluster has recorded a topic's deletion, wouldDelete must report that its remote segments
// would be deleted. It is no excuse that the backup lists the topic as deleted too: a backup also
// does that for a topic that vanished when metadata was lost.
func TestTheBackupDoesNotExcuseADeletionOfThisCluster(t *testing.T) {
	c := &candidate{name: "events", id: metadata.UUID{1: 1}, stored: map[int32][]*inventory.Stored{0: nil}}
	c.saved = &backup.Saved{Topic: backup.Topic{Deleted: time.Now()}}
	r := &restorer{catalog: &admin.Catalog{}, backup: &backup.Backup{}}
	if r.wouldDelete(c) {
		t.Error("a cluster that has recorded no deletion is said to delete the objects")
	}
	err := r.catalog.Apply(catalog.Record{Kind: catalog.DeletePartition, Segment: tiered.Segment{Partition: c.partition(0)}})
	if err != nil || !r.wouldDelete(c) {
		t.Errorf("the recorded deletion is overlooked (%v)", err)
	}
}
