package replica

import (
	"testing"
	"time"

	"gregor/internal/metadata"
)

func (b *testBroker) wantSetAside(directories int) {
	b.w.t.Helper()
	if aside := b.setAside(); len(aside) != directories {
		b.w.t.Fatalf("set aside: %+v, want %d directories", aside, directories)
	}
}

// loadSnapshot makes a running broker jump to the given metadata, as if it had loaded a snapshot.
func (b *testBroker) loadSnapshot(image *metadata.Image) {
	delta := metadata.DeltaBetween(b.image, image)
	b.image = delta.Image(b.image.Offset()+1, 1)
	b.manager.Publish(delta, b.image)
}

// passYears advances the clock by a century, and runs the broker's retention check.
func (b *testBroker) passYears() {
	b.w.clock = b.w.clock.Add(100 * 365 * 24 * time.Hour)
	b.dirs.Step()
}

func TestMissedDeletionFreesTheSpace(t *testing.T) {
	deletion := &metadata.RemoveTopicRecord{TopicID: id("t")}
	for name, miss := range map[string]func(w *world, b *testBroker){
		"stopped": func(w *world, b *testBroker) {
			w.stop(1)
			w.change(deletion)
			b.start()
		},
		"stopped, and the name is used again": func(w *world, b *testBroker) {
			w.stop(1)
			w.change(deletion)
			w.reuseName()
			b.start()
			w.produce(1, "t", AcksLeader, nil, "new")
		},
		"behind": func(w *world, b *testBroker) {
			w.change(deletion)
			b.loadSnapshot(w.truth)
		},
		"the log is stray already": func(w *world, b *testBroker) {
			b.loadSnapshot(metadata.NewImage(w.cluster))
			b.passYears()
			b.wantSetAside(1)
			w.change(deletion)
			b.loadSnapshot(w.truth)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := worldWithDirs(t, 1)
			b := w.brokers[1]
			miss(w, b)
			b.wantSetAside(0)
			if l := b.dirs.Get("t", 0); l != nil && l.TopicID() == id("t") {
				t.Errorf("the log of the deleted topic is still in %s", l.Dir())
			}
		})
	}
}

func TestReplicaThatWasMovedAwayGoesUnlessAnElectionWasUnclean(t *testing.T) {
	for want, election := range []metadata.Record{elect("t", 2, 2), electUncleanly("t", 2)} {
		w := worldWithDirs(t, 1, 2)
		b := w.stop(1)
		w.publish(election, moveToSecondBroker())
		b.start()
		b.wantSetAside(want)
		// The log that was set aside must not expire by this broker's default retention, because
		// the topic's retention may differ.
		b.passYears()
		b.wantSetAside(want)
	}
}

// crashWithLoneRecord kills the leader while it has an unreplicated record, applies the given
// election, and restarts the former leader.
func crashWithLoneRecord(t *testing.T, election metadata.Record) *testBroker {
	w := worldWithDirs(t, 1, 2)
	w.produce(1, "t", AcksLeader, nil, "c")
	b := w.brokers[1]
	b.kill()
	w.publish(election)
	w.publish(&metadata.PartitionChangeRecord{TopicID: id("t"), Leader: 2, LeaderRecoveryState: int8(metadata.LeaderRecovered)})
	b.start()
	w.settle()
	w.same("t", []string{"a@0", "b@0"}, 1, 2)
	return b
}

func TestRecordsThatACleanLeaderLacksAreNotSetAside(t *testing.T) {
	crashWithLoneRecord(t, elect("t", 2, 2)).wantSetAside(0)
}

func TestSetAsideRecordsExpireOnlyWithTheirTopicsRetention(t *testing.T) {
	b := crashWithLoneRecord(t, electUncleanly("t", 2))
	defaults := b.manager.o.TopicConfig
	for _, step := range []struct {
		retentionMs int64
		deletes     bool
		want        int
	}{{1 << 50, true, 1}, {-1, true, 1}, {1000, false, 1}, {1000, true, 0}} {
		b.manager.o.TopicConfig = func(topic string, overrides map[string]string) (TopicConfig, error) {
			c, err := defaults(topic, overrides)
			c.Log.RetentionMs = step.retentionMs
			c.Log.RetentionBytes = 1
			c.Log.CleanupDelete = step.deletes
			return c, err
		}
		b.manager.Reconfigure()
		b.passYears()
		b.wantSetAside(step.want)
	}
}

// strayAfterRestoredMetadata returns a broker that has a log of partition t-0, although the
// metadata has never assigned it that partition. That can happen after the metadata is restored
// from a backup. The only removed replica that the metadata knows of was on broker 9.
func strayAfterRestoredMetadata(t *testing.T) *testBroker {
	w := worldWithDirs(t, 1, 2)
	b := w.stop(1)
	move := elect("t", 2, 2)
	move.Replicas = []int32{2}
	w.publish(&metadata.PartitionRecord{TopicID: id("t"), Replicas: []int32{2, 9}, ISR: []int32{2}, Leader: 2}, move)
	b.start()
	return b
}

func TestRemovalOfAnotherReplicaFreesNoStrayLog(t *testing.T) {
	strayAfterRestoredMetadata(t).wantSetAside(1)
}

func TestStrayLogExpiresOnlyByItsTopicsOwnPolicy(t *testing.T) {
	b := strayAfterRestoredMetadata(t)
	set := func(name, value string) {
		b.w.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: name, Value: &value})
		b.passYears()
	}
	set("retention.ms", "1000")
	b.wantSetAside(1)
	set("cleanup.policy", "delete")
	b.wantSetAside(0)
}

func TestUnprovenElectionSetsRecordsAsideAfterACleanStopToo(t *testing.T) {
	w := worldWithDirs(t, 1, 2)
	w.produce(1, "t", AcksLeader, nil, "c")
	b := w.stop(1)
	w.publish(electUncleanly("t", 2))
	w.publish(&metadata.PartitionChangeRecord{TopicID: id("t"), Leader: 2, LeaderRecoveryState: int8(metadata.LeaderRecovered)})
	b.start()
	w.settle()
	w.same("t", []string{"a@0", "b@0"}, 1, 2)
	b.wantSetAside(1)
}
