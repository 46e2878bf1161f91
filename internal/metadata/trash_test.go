package metadata

import (
	"reflect"
	"slices"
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
		got := []any{len(slices.Collect(one.Trash())), one.WasDeleted(id), trashed.ExpiresMs, trashed.Settings["retention.ms"], p.LeaderEpoch,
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

func TestACommitWithoutItsOwnEpochCountsOnlyWhileNoEndCanBeMissing(t *testing.T) {
	id := UUID{1}
	note := func(ends ...TxnEnd) Record {
		return &NoOpRecord{TrashChanges: []TrashChange{{TopicID: id, TxnEnds: ends}}}
	}
	trashed := imageAfter(t, imageWithTopic(t, id), &RemoveTopicRecord{TopicID: id, ExpiresMs: 20}, note(TxnEnd{ProducerID: 1, Commit: true}))
	var many []TxnEnd
	for producer := range int64(MaxTxnEnds - 1) {
		many = append(many, TxnEnd{ProducerID: 10 + producer})
	}
	for name, cause := range map[string]Record{
		"nothing":             &RegisterBrokerRecord{BrokerID: 5, Features: []RecordFeature{{Name: TrashFeature, MaxSupportedVersion: 1}}},
		"an older broker":     &RegisterBrokerRecord{BrokerID: 5},
		"an older controller": &RegisterControllerRecord{ControllerID: 5},
		"too many producers":  note(many...),
	} {
		image := imageAfter(t, trashed, cause, note(TxnEnd{ProducerID: 2, Commit: true}, TxnEnd{ProducerID: 3, Commit: true, TransactionVersion: 2}))
		c := throughSnapshot(t, image).KeptPartition(id, 0).Comeback
		got := []bool{c.EndsLost}
		for producer := range int64(3) {
			end, _ := c.TxnEnd(producer + 1)
			got = append(got, end.Commit)
		}
		if want := []bool{name != "nothing", true, name == "nothing", true}; !slices.Equal(got, want) {
			t.Errorf("after %s, whether ends are lost and the three commits are %v, want %v", name, got, want)
		}
	}
}

func TestASecondDeletionRemembersTheFirst(t *testing.T) {
	id := UUID{1}
	image := throughSnapshot(t, imageAfter(t, NewImage("c"), &TopicRecord{Name: "u", TopicID: id, FormerName: new("t"), DeletedMs: 1, RestoredMs: 2},
		&PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderRecoveryState: int8(LeaderRecovering), ComebackEpoch: 1, TxnEnds: []TxnEnd{{}}},
		&RemoveTopicRecord{TopicID: id, DeletedMs: 3, ExpiresMs: 9}))
	if got, want := image.StaysOf(id), []TrashStay{{"t", 1, 2}, {"u", 3, 0}}; !slices.Equal(got, want) {
		t.Errorf("the stays are %v, want %v", got, want)
	}
	if !image.KeptPartition(id, 0).Comeback.EndsLost {
		t.Error("markers that the leader may not have written are forgotten without a trace")
	}
}
