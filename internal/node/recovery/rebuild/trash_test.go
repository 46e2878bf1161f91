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

func TestARecoveryForgetsTheFormerOwnersOfNames(t *testing.T) {
	former := metadata.FormerOwner{Name: "orders", TopicID: idOf("old"), EndEpochs: []int32{1}}
	owners := &metadata.NoOpRecord{HasHadOlderBroker: true, FormerOwners: []metadata.FormerOwner{former}}
	backup := newHistory(2).with(1, 2000, topicRecords("orders", 2)...).with(1, 3000, owners)
	image := mustRebuild(t, Settings{}, nil, backup.copy("", Replaced)).Image
	if got, want := image.TopicOfOlderCommit("orders", 0, 0), idOf("orders"); got != want {
		t.Errorf("got %v, want the current topic %v", got, want)
	}
}
