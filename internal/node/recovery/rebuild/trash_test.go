package rebuild

import (
	"testing"

	"gregor/internal/metadata"
)

func TestATopicStaysInTheTrashUnlessALogShowsItsRestore(t *testing.T) {
	id := idOf("orders")
	backup := newHistory(2).with(1, 2000, topicRecords("orders", 2)...).with(1,
		3000, &metadata.RemoveTopicRecord{TopicID: id, ExpiresMs: 9000})
	later := backup.with(1, 4000, noOps(5)...)
	for epoch, wantServed := range map[int32]bool{0: false, 100: true} {
		l := logOf("orders", 0)
		l.LatestEpoch = epoch
		image := mustRebuild(t, Settings{}, []*Directory{dirOf(2, later.mark(), l)}, backup.copy("", Replaced)).Image
		if served, trashed := image.TopicByID(id) != nil, image.Trashed(id) != nil; served != wantServed || trashed == wantServed {
			t.Errorf("with a log of epoch %d the topic is served: %v, and in the trash: %v; want served: %v",
				epoch, served, trashed, wantServed)
		}
		if c := image.KeptPartition(id, 0).Comeback; c == nil || !c.EndsLost {
			t.Errorf("with a log of epoch %d the partition has %+v, want it to know that markers may be missing", epoch, c)
		}
	}
}

func TestATopicIsHeldInTheTrashIfTheMetadataMayLackItsRestore(t *testing.T) {
	id := idOf("orders")
	backup := newHistory(2).with(1, 2000, topicRecords("orders", 2)...).with(1,
		3000, &metadata.RemoveTopicRecord{TopicID: id, ExpiresMs: 9000})
	for name, dirs := range map[string][]*Directory{
		"is not seen":         nil,
		"has gone on":         {dirOf(2, backup.with(1, 4000, noOps(5)...).mark())},
		"confirms the backup": {dirOf(2, backup.mark())},
	} {
		r := mustRebuild(t, Settings{}, dirs, backup.copy("", Replaced))
		expectText(t, r.Losses, "!NO TOPIC")
		trashed := r.Image.Trashed(id)
		if want := name != "confirms the backup"; trashed.Held != want ||
			(trashed.ExpiresMs > 9000) != want || !trashed.Partition(0).Comeback.EndsLost {
			t.Errorf("if the broker %s, the trash has %+v, want it held: %t", name, trashed, want)
		}
	}
}

func TestARecoveryKeepsAFormerOwnerForTheEpochsThatHadEndedInTheBackup(t *testing.T) {
	upgrade := &metadata.RegisterBrokerRecord{
		BrokerID: 2, Features: []metadata.RecordFeature{{Name: metadata.TrashFeature, MaxSupportedVersion: 1}},
	}
	backup := newHistory(2).
		with(1, 1500, upgrade).
		with(1, 2000, topicRecords("__consumer_offsets", 2)...). // in leader epoch 3
		with(1, 2400, topicRecords("bills", 2)...).              // its deletion is lost
		with(1, 2500, topicRecords("orders", 2)...).
		with(1, 3000, &metadata.RemoveTopicRecord{TopicID: idOf("orders")})
	later := backup.with(1, 4000, noOps(5)...)
	for offsets, inEpoch2 := range map[string]string{"__consumer_offsets": "", "new offsets": "#2"} {
		offsetsLog := logOf("__consumer_offsets", 0)
		offsetsLog.TopicID = idOf(offsets)
		dir := dirOf(2, later.mark(), logOf("orders#2", 0), logOf("bills#2", 0), offsetsLog)
		image := mustRebuild(t, Settings{}, []*Directory{dir}, backup.copy("", Replaced)).Image
		for epoch, suffix := range map[int32]string{2: inEpoch2, 3: "#2"} {
			for _, name := range []string{"bills", "orders"} {
				if got := image.TopicOfKafkaCommit(name, 0, epoch); got != idOf(name+suffix) {
					t.Errorf("%s, epoch %d: got %v, want the id of %s", offsets, epoch, got, name+suffix)
				}
			}
		}
	}
}
