package metadata

import (
	"reflect"
	"testing"
)

func imageWithTopic(t *testing.T, id UUID) *Image {
	return imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: id}, &ConfigRecord{int8(TopicConfig), "t", "retention.ms", new("5")},
		&PartitionRecord{TopicID: id, Replicas: []int32{1, 2, 3}, ISR: []int32{1}, EligibleLeaderReplicas: []int32{2}, Leader: 1, LeaderEpoch: 4})
}

func TestTheTrashOutlastsASnapshotAndEndsWithAPurge(t *testing.T) {
	id := UUID{1}
	ends := []TxnEnd{{ProducerID: 7, Commit: true}, {ProducerID: 7}}
	image := imageAfter(t, imageWithTopic(t, id), &RemoveTopicRecord{TopicID: id, DeletedMs: 10, ExpiresMs: 20},
		&TopicRecord{Name: "t", TopicID: UUID{2}}, &ConfigRecord{int8(TopicConfig), "t", "retention.ms", new("6")},
		&RemoveTopicRecord{TopicID: UUID{2}, DeletedMs: 11, ExpiresMs: 21},
		&NoOpRecord{TrashChanges: []TrashChange{{TopicID: id, TxnEnds: ends}, {TopicID: UUID{9}}}})
	for _, one := range []*Image{image, throughSnapshot(t, image)} {
		trashed := one.Trashed(id)
		p := trashed.Partition(0)
		got := []any{len(one.TrashedNamed("t")), one.WasDeleted(id), trashed.ExpiresMs, trashed.Settings["retention.ms"], p.LeaderEpoch,
			p.Departures[1].Behind, p.Departures[2].Behind, p.Comeback.TxnEnds}
		if want := []any{2, false, int64(20), "5", int32(5), false, true, ends[:1]}; !reflect.DeepEqual(got, want) {
			t.Errorf("the trash has %v, want %v", got, want)
		}
	}
	d := NewDelta(image)
	apply(t, d, &NoOpRecord{PurgedTopics: []UUID{id, {9}}})
	after := d.Image(9, 0)
	if len(d.Purged()) != 1 || !after.WasDeleted(id) || after.WasDeleted(UUID{9}) || image.Trashed(id) == nil {
		t.Errorf("the purge has removed %v, want only the topic of the trash, and only from the new image", d.Purged())
	}
	if purged := DeltaBetween(image, NewImage("c")).Purged(); len(purged) > 0 {
		t.Errorf("a snapshot that only lacks the trash purges %v", purged)
	}
}

func TestASnapshotShowsARestoreUnderAnotherNameInTwoSteps(t *testing.T) {
	id := UUID{1}
	base := imageWithTopic(t, id)
	snapshot := throughSnapshot(t, imageAfter(t, base, &RemoveTopicRecord{TopicID: id, DeletedMs: 10, ExpiresMs: 20},
		&TopicRecord{Name: "u", TopicID: id, FormerName: new("t"), DeletedMs: 10, RestoredMs: 12}))
	between := MissedTrash(base, snapshot).Image(0, 0)
	d := DeltaBetween(between, snapshot)
	after := d.Image(1, 0)
	if between.Trashed(id) == nil || after.Topic("t") != nil || after.Topic("u").Comeback.FormerName != "t" || len(d.Purged()) > 0 {
		t.Errorf("the topic is %+v after %+v, want it under its new name after the trash", after.TopicByID(id), between.Trashed(id))
	}
}
