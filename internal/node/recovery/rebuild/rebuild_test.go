package rebuild

import (
	"math"
	"slices"
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

func TestTheBestCopyIsTheHistoryThatBrokersHaveSeen(t *testing.T) {
	backup := newHistory(2).with(1, 2000, topicRecords("orders", 2)...)
	lagging := backup.with(1, 3000, acl("User:a"))
	truth := lagging.with(2, 4000, acl("User:b"))
	restored := backup.with(5, 9000, noOps(50)...)
	formatted := newHistory().with(5, 9000, noOps(50)...)
	shortRestored := backup.with(2, 9000, noOps(1)...)
	newer := backup.with(1, 3000, topicRecords("newer", 2)...)
	saw := func(h history) []*Directory { return []*Directory{dirOf(2, h.mark(), logOf("orders", 0))} }
	registered := dirOf(2, journal.Mark{}, logOf("orders", 0))
	registered.BrokerEpoch = truth.mark().Offset
	again := lagging.with(2, 4000, &metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: registered.BrokerEpoch})
	for name, c := range map[string]struct {
		dirs        []*Directory
		worse, best *Copy
	}{
		"a restored controller has gone further":         {saw(truth), restored.copy("", Replaced), truth.copy("", OtherLog)},
		"and the true copy lags":                         {saw(truth), restored.copy("", Replaced), lagging.copy("", OtherLog)},
		"and so does the restored one, in a later epoch": {saw(truth), shortRestored.copy("", Replaced), lagging.copy("", OtherLog)},
		"formatted voters, and no partition is left": {
			[]*Directory{dirOf(2, truth.mark())}, formatted.copy("", OtherLog), truth.copy("", Replaced),
		},
		"a broker has seen more than the own log": {saw(truth), lagging.snapshot("", Replaced), truth.snapshot("", OtherLog)},
		"the longer of one history":               {saw(backup), lagging.copy("", Replaced), truth.copy("", OtherLog)},
		"the own log among equal ones":            {saw(truth), truth.copy("", OtherLog), truth.copy("", Replaced)},
		"only the clean-shutdown marker shows the history": {
			[]*Directory{registered}, restored.copy("", Replaced), again.copy("", OtherLog),
		},
		"only the partition directories show the history": {
			[]*Directory{dirOf(2, journal.Mark{}, logOf("newer", 0))}, restored.copy("", Replaced), newer.copy("", OtherLog),
		},
		"what the restored controller saw does not count": {
			append(saw(truth), dirOf(1, restored.mark())), restored.copy("", Replaced), truth.copy("", OtherLog),
		},
		"the snapshot of a recovery is later than all that": {saw(truth), truth.copy("", SetAsideLog), restored.snapshot("", Replaced)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, copies := range [][]*Copy{{c.worse, c.best}, {c.best, c.worse}} {
				r := mustRebuild(t, Settings{}, c.dirs, copies...)
				if r.Chosen != c.best || r.Differs != (c.best.Kind != Replaced) {
					t.Errorf("chose the copy up to offset %d (differs: %v), want that up to offset %d",
						r.Chosen.Image.Offset(), r.Differs, c.best.Image.Offset())
				}
			}
		})
	}
}

func TestTopicsThatOnlyDirectoriesKnowAreAddedAndDeleteNothing(t *testing.T) {
	short := logOf("orders", 0)
	short.EndOffset = 4
	r := mustRebuild(t, Settings{NodeID: 2}, []*Directory{
		dirOf(2, journal.Mark{}, short), dirOf(3, journal.Mark{}, logOf("orders", 0), logOf("orders", 2)),
	})
	expectTopics(t, r, "orders")
	p := r.Image.Topic("orders").Partitions
	if len(p) != 3 || !slices.Equal(p[0].Replicas, []int32{3, 2}) ||
		p[0].Dir(2) != dirOf(2, journal.Mark{}).ID || p[0].Leader != metadata.NoLeader || len(p[0].ISR) > 0 {
		t.Fatalf("got %d partitions, the first is %+v; want 3, and no leader among brokers 3 and 2", len(p), p[0])
	}
	if dir := p[1].Dirs[0]; dir.IsReserved() || dir == p[0].Dirs[0] || dir == p[0].Dirs[1] {
		t.Errorf("the partition without a log is in directory %s, want one that no broker has", dir)
	}
	config := r.Image.Config(metadata.TopicConfig, "orders")
	if config["retention.ms"] != "-1" || config["retention.bytes"] != "-1" || config["cleanup.policy"] != "delete" {
		t.Errorf("the settings are %v, want some that delete nothing", config)
	}
	expectText(t, r.Losses, "settings of topic orders are lost", "no directory has partition 1 of topic orders", "Seen: nodes 2, 3")
}

func TestWhichTopicsComeBack(t *testing.T) {
	old := newHistory(2, 3).with(1, 2000, topicRecords("orders", 2, 3)...)
	deleted := old.with(1, 3000, &metadata.RemoveTopicRecord{TopicID: idOf("orders")})
	again := deleted.with(1, 4000, topicRecords("orders#2", 2, 3)...)
	stray := logOf("lost", 0)
	stray.Stray = true
	nameless := logOf("nameless", 0)
	nameless.TopicID = metadata.ZeroUUID
	down := dirOf(3, old.mark(), logOf("orders", 0))
	for name, c := range map[string]struct {
		settings Settings
		dirs     []*Directory
		copies   []*Copy
		topics   []string
		text     string
	}{
		"not a deleted one": {
			dirs: []*Directory{down}, copies: []*Copy{deleted.copy("", Replaced), old.copy("", OtherLog)},
			text: "was deleted, and does not come back"},
		"not an earlier one of the same name": {
			dirs: []*Directory{down}, copies: []*Copy{again.copy("", Replaced)}, topics: []string{"orders#2"}, text: "was deleted"},
		"a later one of the same name": {
			dirs:   []*Directory{down, dirOf(2, again.mark(), logOf("orders#2", 0))},
			copies: []*Copy{old.copy("", Replaced)}, topics: []string{"orders#2"}, text: "has existed twice"},
		"the later of two without metadata": {
			dirs:   []*Directory{dirOf(2, again.mark(), logOf("orders#2", 0)), down},
			topics: []string{"orders#2"}, text: "has existed twice"},
		"no stray log": {
			dirs: []*Directory{dirOf(2, old.mark(), stray)}, copies: []*Copy{old.copy("", Replaced)},
			topics: []string{"orders"}, text: "add --with-stray-logs"},
		"a stray log if the operator says so": {
			settings: Settings{WithStrays: true},
			dirs:     []*Directory{dirOf(2, old.mark(), stray)}, copies: []*Copy{old.copy("", Replaced)},
			topics: []string{"lost", "orders"}, text: "Add topic lost"},
		"no log without a topic id": {
			dirs: []*Directory{dirOf(2, old.mark(), nameless)}, text: "no directory has its id"},
	} {
		t.Run(name, func(t *testing.T) {
			r := mustRebuild(t, c.settings, c.dirs, c.copies...)
			expectTopics(t, r, c.topics...)
			expectText(t, slices.Concat(r.Found, r.Changes, r.Losses), c.text)
		})
	}
}

func TestTheTopicsOfTwoHistoriesAreMerged(t *testing.T) {
	start := newHistory(2, 3)
	one := start.with(2, 2000, append(topicRecords("a", 2), acl("User:a"))...)
	other := start.with(3, 3000, topicRecords("b", 3)...)
	r := mustRebuild(t, Settings{ConfirmRetention: true},
		[]*Directory{dirOf(2, one.mark(), logOf("a", 0)), dirOf(3, other.mark(), logOf("b", 0))},
		one.copy("/one", Replaced), other.copy("/other", OtherLog))
	expectTopics(t, r, "a", "b")
	if got := r.Image.Config(metadata.TopicConfig, "a")["retention.ms"]; got != "5" {
		t.Errorf("topic a has retention.ms=%s, want the 5 of its copy", got)
	}
	expectText(t, r.Losses, "/one differs from the result. Not taken from it: 1 ACL", "of another history")
}

// The first gregor recover ran without this broker. The broker then kept its old metadata log as a
// backup, and its partition as a stray log. A second recovery can restore the cluster from them.
func TestASecondRecoveryCanGoBackToACopyThatWasSetAside(t *testing.T) {
	truth := newHistory(2).with(1, 2000, append(topicRecords("orders", 2), acl("User:a"))...)
	recovered := newHistory(2).with(9, 9000, noOps(50)...)
	stray := logOf("orders", 0)
	stray.Stray = true
	dirs, copies :=
		[]*Directory{dirOf(2, recovered.mark(), stray)}, []*Copy{recovered.copy("/own", Replaced), truth.copy("/aside", SetAsideLog)}
	expectText(t, mustRebuild(t, Settings{}, dirs, copies...).Losses, "NO TOPIC WAS FOUND", "add --with-stray-logs")
	expectText(t, mustRebuild(t, Settings{WithStrays: true}, dirs, copies...).Losses, "/aside differs .* 1 ACL.* --prefer")
	r := mustRebuild(t, Settings{Prefer: "/aside"}, dirs, copies...)
	expectTopics(t, r, "orders")
	if r.Image.ACL(idOf("User:a")) == nil || r.Image.Epoch() <= 9 {
		t.Errorf("want the ACL of the preferred copy, at an epoch above the other")
	}
	if _, err := Metadata(Evidence{Copies: copies}, Settings{Prefer: "/typo"}); err == nil {
		t.Errorf("a copy that does not exist was preferred")
	}
}

func TestOlderMetadataGetsTheLaterPartitionsAndReplicas(t *testing.T) {
	backup := newHistory(2, 5).with(1, 2000, topicRecords("orders", 2)...)
	later := backup.with(1, 3000, noOps(9)...).mark()
	dirs := []*Directory{dirOf(2, later), dirOf(3, later, logOf("orders", 0), logOf("orders", 2))}
	r := mustRebuild(t, Settings{Authorizer: true, AllowEveryone: true}, dirs, backup.copy("", Replaced))
	var got [][]int32
	for _, p := range r.Image.Topic("orders").Partitions {
		got = append(got, p.Replicas)
	}
	if want := [][]int32{{2, 3}, {5}, {3}}; !slices.EqualFunc(got, want, slices.Equal) || !r.Differs {
		t.Errorf("the replicas are %v (differs: %v), want %v", got, r.Differs, want)
	}
	expectText(t, r.Losses, "OLDER THAN THE CLUSTER WAS", "OPEN TO EVERY CLIENT", "Not seen: broker 5", "No directory has partition 1")

	r = mustRebuild(t, Settings{}, dirs, backup.copy("", Replaced))
	if got := r.Image.Config(metadata.TopicConfig, "orders")["retention.ms"]; got != "-1" {
		t.Errorf("retention.ms=%s, want -1", got)
	}
	expectText(t, r.Changes, "They were 5 and the broker's default")
	expectText(t, r.Losses, "!EVERY CLIENT")
}

func TestALeftoverOfAMovedPartitionIsNoReplica(t *testing.T) {
	h := newHistory(2, 3).with(1, 2000, topicRecords("orders", 2)...)
	r := mustRebuild(t, Settings{},
		[]*Directory{dirOf(2, h.mark(), logOf("orders", 0)), dirOf(3, h.mark(), logOf("orders", 0))}, h.copy("", Replaced))
	if got := r.Image.Partition("orders", 0).Replicas; len(got) != 1 || r.Differs || len(r.Losses) > 0 {
		t.Errorf("the replicas are %v, differs: %v, losses: %q; want no change", got, r.Differs, r.Losses)
	}
}

func TestTheLossOfACLsSaysWhatItOpensOrLocks(t *testing.T) {
	dirs := []*Directory{dirOf(2, journal.Mark{}, logOf("orders", 0))}
	expectText(t, mustRebuild(t, Settings{}, dirs).Losses, "set no authorizer", "SCRAM users", "quotas are lost")
	expectText(t, mustRebuild(t, Settings{Authorizer: true}, dirs).Losses, "Only super.users")
	expectText(t, mustRebuild(t, Settings{Authorizer: true, AllowEveryone: true}, dirs).Losses, "EVERY CLIENT MAY READ")
}

func TestInternalTopicsKeepTheirNumberOfPartitions(t *testing.T) {
	for _, c := range []struct {
		setting int32
		isSet   bool
		found   []int32
		want    int
	}{
		{50, false, []int32{0, 1, 47}, 50}, // partitions 48 and 49 are on other brokers
		{50, false, []int32{0, 1, 2}, 3},   // only the brokers were configured with 3 partitions
		{50, true, []int32{0, 1, 2}, 3},    // the setting was changed after the topic's creation
		{50, true, []int32{0, 20}, 50},
		{3, true, []int32{49}, 50},
	} {
		d := dirOf(2, journal.Mark{})
		for _, p := range c.found {
			d.Replicas = append(d.Replicas, logOf("offsets", p))
		}
		internal := map[string]InternalTopic{
			"offsets": {Partitions: c.setting, IsSet: c.isSet, Config: map[string]string{"cleanup.policy": "compact"}},
		}
		image := mustRebuild(t, Settings{Internal: internal}, []*Directory{d}).Image
		if policy := image.Config(metadata.TopicConfig, "offsets")["cleanup.policy"]; image.NumPartitions() != c.want ||
			policy != "compact" {
			t.Errorf("%+v: got %d partitions and cleanup.policy=%s", c, image.NumPartitions(), policy)
		}
	}
}

func TestAllNumbersRiseAboveEverySource(t *testing.T) {
	h := newHistory(2).with(1, 2000, append(topicRecords("orders", 2), acl("User:a"))...)
	for name, raise := range map[string]func(d *Directory, other *Copy){
		"in a directory": func(d *Directory, _ *Copy) {
			d.Seen, d.NextProducerID, d.Replicas[0].LatestEpoch = journal.Mark{Offset: 1 << 50, Epoch: 1 << 29}, 1<<50, 1<<29
		},
		"in a log and a damaged copy": func(d *Directory, other *Copy) {
			other.HighestOffset, other.HighestEpoch, d.Replicas[0].NextProducerID, d.Replicas[0].LatestEpoch = 1<<50, 1<<29, 1<<50, 1<<29
		},
	} {
		d, other := dirOf(2, h.mark(), logOf("orders", 0)), history{}.copy("", OtherLog)
		raise(d, other)
		image := mustRebuild(t, Settings{}, []*Directory{d}, h.copy("", Replaced), other).Image
		p := image.Partition("orders", 0)
		if image.Offset() < 1<<50+1e8 || image.NextProducerID() < 1<<50+1e8 ||
			min(image.Epoch(), p.LeaderEpoch, p.PartitionEpoch) < 1<<29+1e4 {
			t.Errorf("%s: got offset %d, epoch %d, producer id %d and %+v", name, image.Offset(), image.Epoch(), image.NextProducerID(), p)
		}
		if image.Broker(2) != nil || image.ACL(idOf("User:a")) == nil {
			t.Errorf("%s: want the ACL, and no registration", name)
		}
	}
}

func TestASecondRecoveryFromTheSameBackupRepeatsNoNumber(t *testing.T) {
	const hourMs, nowMs = 3_600_000, 1_777_225_600_000
	for _, c := range []counter{offsets, producerIDs, epochs} {
		first, _ := c.above(7, nowMs)
		second, _ := c.above(7, nowMs+hourMs)
		if second < first+3600 {
			t.Errorf("the %s is %d, and an hour later %d", c.name, first, second)
		}
	}
}

func TestRepeatedRecoveriesDoNotOverflow(t *testing.T) {
	epoch, recoveries := int64(0), 0
	for ; ; recoveries++ {
		next, err := epochs.above(epoch, math.MaxInt64) // simulates a clock far in the future
		if err != nil {
			break
		}
		if next < epoch+1000 || next > math.MaxInt32-1<<20 {
			t.Fatalf("epoch %d follows %d", next, epoch)
		}
		epoch = next
	}
	if recoveries < 10_000 {
		t.Errorf("the epochs end after %d recoveries", recoveries)
	}
}

func TestALoaderDropsAnOpenTransactionAndStopsAtAGap(t *testing.T) {
	h := newHistory().with(1, 2000, &metadata.BeginTransactionRecord{}, acl("User:a")).with(1, 2001, &metadata.EndTransactionRecord{})
	open := h.with(1, 3000, &metadata.BeginTransactionRecord{}, acl("User:b"))
	if image := open.copy("", OtherLog).Image; image.ACL(idOf("User:a")) == nil || image.ACL(idOf("User:b")) != nil {
		t.Errorf("want only the ACL of the transaction that has ended")
	}
	gap := h.with(1, 3000, noOps(2)...).with(1, 4000, acl("User:b"))
	c := slices.Delete(gap, len(gap)-2, len(gap)-1).copy("", Replaced)
	if c.Image.Offset() != h.mark().Offset {
		t.Errorf("the copy ends at offset %d, want %d", c.Image.Offset(), h.mark().Offset)
	}
	r := mustRebuild(t, Settings{}, nil, c)
	expectText(t, append(r.Found, r.Losses...), "are missing, so the later ones cannot be used", "the best copy is damaged")
}
