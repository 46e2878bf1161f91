package metadata

import (
	"reflect"
	"slices"
	"testing"
)

func imageWithTopic(t *testing.T, id UUID) *Image {
	return imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: id},
		&ConfigRecord{int8(TopicConfig), "t", "retention.ms", new("5")},
		&PartitionRecord{
			TopicID: id, Replicas: []int32{1, 2, 3}, ISR: []int32{1}, EligibleLeaderReplicas: []int32{2}, Leader: 1, LeaderEpoch: 4,
		})
}

func TestTheTrashOutlastsASnapshotAndEndsWithAPurge(t *testing.T) {
	id := UUID{1}
	ends := []TxnEnd{{ProducerID: 7, Commit: true}, {ProducerID: 7}}
	image := imageAfter(t, imageWithTopic(t, id), &RemoveTopicRecord{TopicID: id, DeletedMs: 10, ExpiresMs: 20},
		&TopicRecord{Name: "t", TopicID: UUID{2}}, &ConfigRecord{int8(TopicConfig), "t", "retention.ms", new("6")},
		&RemoveTopicRecord{TopicID: UUID{2}, DeletedMs: 11, ExpiresMs: 21},
		&NoOpRecord{TrashChanges: []TrashChange{{TopicID: id, ComebackEpoch: 5, TxnEnds: ends}, {TopicID: UUID{9}}}})
	for _, one := range []*Image{image, throughSnapshot(t, image)} {
		trashed := one.Trashed(id)
		p := trashed.Partition(0)
		got := []any{
			len(slices.Collect(one.Trash())), one.WasDeleted(id), trashed.ExpiresMs, trashed.Settings["retention.ms"], p.LeaderEpoch,
			p.Departures[1].Behind, p.Departures[2].Behind, p.Comeback.TxnEnds,
		}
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
		&TopicRecord{Name: "u", TopicID: id, FormerName: new("t"), RestoredMs: 12}))
	between := MissedTrash(base, snapshot).Image(0, 0)
	d := DeltaBetween(between, snapshot)
	after := d.Image(1, 0)
	if between.Trashed(id) == nil || after.Topic("t") != nil || after.Topic("u").Comeback.FormerName != "t" || len(d.Purged()) > 0 {
		t.Errorf("the topic is %+v after %+v, want it under its new name after the trash", after.TopicByID(id), between.Trashed(id))
	}
}

func TestTheResultOfATransactionIsKnownOnlyIfNoEndCanBeMissing(t *testing.T) {
	id, open := UUID{1}, OpenTxn{ProducerID: 7, ProducerEpoch: 3}
	end := func(ends ...TxnEnd) Record {
		return &NoOpRecord{TrashChanges: []TrashChange{{TopicID: id, ComebackEpoch: 5, TxnEnds: ends}}}
	}
	list := func(broker int32, open ...OpenTxn) Record {
		return &NoOpRecord{
			TrashChanges: []TrashChange{{TopicID: id, ComebackEpoch: 5, TxnLists: []TxnList{{BrokerID: broker, Open: open}}}},
		}
	}
	var many []TxnEnd
	for producer := range int64(maxEarlyEnds) {
		many = append(many, TxnEnd{ProducerID: 10 + producer})
	}
	committed := TxnEnd{ProducerID: 7, ProducerEpoch: 3, Commit: true}
	commit, abort, doubt := end(committed), end(TxnEnd{ProducerID: 7, ProducerEpoch: 3}), end(TxnEnd{ProducerID: 7, InDoubt: true})
	older := &RegisterBrokerRecord{BrokerID: 5}
	for name, c := range map[string]struct {
		history []Record
		want    TxnResult
	}{
		"no end":                  {[]Record{list(1, open), list(2)}, TxnRunning},
		"an end before the lists": {[]Record{commit, list(1), list(2, open)}, TxnCommitted},
		"a second end":            {[]Record{list(1, open), abort, commit}, TxnAborted},
		"an end of an earlier deletion": {
			[]Record{&NoOpRecord{TrashChanges: []TrashChange{{TopicID: id, ComebackEpoch: 2, TxnEnds: []TxnEnd{committed}}}}}, TxnRunning,
		},
		"the end of the epoch before": {
			[]Record{end(TxnEnd{ProducerID: 7, ProducerEpoch: 3, TransactionVersion: 2, Commit: true})}, TxnUnknown,
		},
		"writes before the lists":         {[]Record{commit, doubt}, TxnUnknown},
		"writes after the lists":          {[]Record{commit, list(1, open), list(2), doubt}, TxnCommitted},
		"an unexpected list":              {[]Record{list(1), list(2), abort, list(3, open), commit}, TxnUnknown},
		"a Kafka broker":                  {[]Record{older, commit}, TxnUnknown},
		"a Kafka broker that is down":     {[]Record{&RegisterBrokerRecord{BrokerID: 5, Fenced: true}, commit}, TxnCommitted},
		"a Kafka broker after the end":    {[]Record{list(1, open), list(2), commit, older}, TxnCommitted},
		"an older controller":             {[]Record{&RegisterControllerRecord{ControllerID: 5}, commit}, TxnUnknown},
		"many producers before the lists": {[]Record{end(many...), commit}, TxnUnknown},
		"many producers after the lists":  {[]Record{list(1, open), list(2), end(many...), commit}, TxnCommitted},
	} {
		image := imageAfter(t, imageWithTopic(t, id), &RemoveTopicRecord{TopicID: id, ExpiresMs: 20})
		for _, record := range c.history {
			image = throughSnapshot(t, imageAfter(t, image, record))
		}
		if got := image.KeptPartition(id, 0).Comeback.Result(open); got != c.want {
			t.Errorf("with %s the result is %d, want %d", name, got, c.want)
		}
	}
}

func TestASecondDeletionRemembersTheFirst(t *testing.T) {
	id := UUID{1}
	image := throughSnapshot(t,
		imageAfter(t, NewImage("c"), &TopicRecord{Name: "u", TopicID: id, FormerName: new("t"), RestoredMs: 2, PauseMs: 5},
			&PartitionRecord{
				TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1,
				LeaderRecoveryState: int8(LeaderRecovering), WrittenAs: new("t"), TxnEnds: []TxnEnd{{}},
			},
			&RemoveTopicRecord{TopicID: id, DeletedMs: 3, ExpiresMs: 9}))
	if got := image.Trashed(id); got.PauseLeftMs != 4 || !slices.Equal(got.EarlierNames, []string{"t"}) {
		t.Errorf("the trash has %+v, want the first name and 4 ms of the pause", got)
	}
	if !image.KeptPartition(id, 0).Comeback.EndsLost {
		t.Error("markers that the leader may not have written are forgotten without a trace")
	}
}
