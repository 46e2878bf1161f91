package metadata

import (
	"encoding/binary"
	"testing"
)

// throughSnapshot encodes an image as snapshot records, decodes them, and returns the image that
// they produce.
func throughSnapshot(t *testing.T, image *Image) *Image {
	var records []Record
	for r := range image.Records() {
		parsed, err := Parse(r.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, parsed.Record)
	}
	return DeltaBetween(NewImage("c"), imageAfter(t, NewImage("c"), records...)).Image(0, 0)
}

func TestOnlyProvenElectionsCountAsClean(t *testing.T) {
	id := UUID{1}
	leads := func(leader int32, state LeaderRecoveryState, complete bool) Record {
		return &PartitionChangeRecord{TopicID: id, Leader: leader, LeaderRecoveryState: int8(state), LeaderComplete: complete}
	}
	second := leads(2, LeaderRecovered, false)
	nobody := leads(NoLeader, LeaderRecovered, false)
	base := imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: id},
		&PartitionRecord{TopicID: id, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1})
	for name, c := range map[string]struct {
		records []Record
		want    int32
	}{
		"from the ISR":                 {[]Record{second, leads(1, LeaderRecovered, false)}, 0},
		"from outside the ISR":         {[]Record{second, leads(3, LeaderRecovered, false)}, 2},
		"by reports, and then cleanly": {[]Record{leads(1, LeaderRecovering, false), second}, 1},
		"by a foreign controller":      {[]Record{nobody, second}, 2},
		"with the controller's word":   {[]Record{nobody, leads(2, LeaderRecovered, true)}, 0},
		"before a recovery":            {[]Record{second, imageAfter(t, base, second).Partition("t", 0).Record(id, 0)}, 1},
	} {
		image := imageAfter(t, base, c.records...)
		for _, one := range []*Image{image, throughSnapshot(t, image)} {
			if got := one.Partition("t", 0).CleanSince(); got != c.want {
				t.Errorf("%s: clean since epoch %d, want %d", name, got, c.want)
			}
		}
	}
}

func TestTheLatestDeletionsAreRemembered(t *testing.T) {
	idOf := func(n int) (id UUID) {
		binary.LittleEndian.PutUint32(id[:], uint32(n+1))
		return id
	}
	image := NewImage("c")
	for n := range MaxDeletedTopics + 2 {
		image = imageAfter(t, image, &TopicRecord{Name: "t", TopicID: idOf(n)}, &RemoveTopicRecord{TopicID: idOf(n)})
		if n == MaxDeletedTopics {
			image = throughSnapshot(t, image)
		}
	}
	image = imageAfter(t, image, &TopicRecord{Name: "back", TopicID: idOf(5)},
		&TopicRecord{Name: "t", TopicID: idOf(6)},
		&ConfigRecord{int8(TopicConfig), "t", RestoreKey, new("x")}, &RemoveTopicRecord{TopicID: idOf(6)})
	for n, want := range map[int]bool{0: false, 1: false, 2: true, 5: false, 6: false, MaxDeletedTopics + 1: true} {
		if got := image.WasDeleted(idOf(n)); got != want {
			t.Errorf("topic %d counts as deleted: %v, want %v", n, got, want)
		}
	}
	if DeltaBetween(image, NewImage("c")).Image(0, 0).WasDeleted(idOf(5)) {
		t.Error("a topic that a snapshot merely lacks counts as deleted")
	}
}

func TestDeletionOfARestoredTopicIsNotRemembered(t *testing.T) {
	id := UUID{1}
	created := imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: id})
	restoring := imageAfter(t, created, &ConfigRecord{int8(TopicConfig), "t", RestoreKey, new("x")})
	restored := imageAfter(t, restoring, &PartitionRecord{TopicID: id}, &ConfigRecord{int8(TopicConfig), "t", RestoreKey, nil})
	for name, image := range map[string]*Image{
		"from records":         restored,
		"from a snapshot":      throughSnapshot(t, restored),
		"after falling behind": DeltaBetween(created, restored).Image(0, 0),
	} {
		if imageAfter(t, image, &RemoveTopicRecord{TopicID: id}).WasDeleted(id) {
			t.Errorf("%s: the id of a restored topic counts as deleted", name)
		}
	}
	if created.Topic("t").Restored {
		t.Error("the restore has changed an earlier image")
	}
}

func TestEachRemovedReplicaHasItsOwnEpoch(t *testing.T) {
	id := UUID{1}
	image := imageAfter(t, NewImage("c"), &TopicRecord{Name: "t", TopicID: id}, &PartitionRecord{TopicID: id, Replicas: []int32{0, 1}})
	for n := range int32(maxRemovals + 1) {
		image = imageAfter(t, image, &PartitionChangeRecord{TopicID: id, Replicas: []int32{0, n + 2}})
	}
	p := throughSnapshot(t, image).Partition("t", 0)
	for broker, want := range map[int32]int32{0: 0, 1: 0, 2: 2, maxRemovals + 1: maxRemovals + 1, 99: 0} {
		if got := p.RemovalEpoch(broker); got != want {
			t.Errorf("broker %d was removed in epoch %d, want %d", broker, got, want)
		}
	}
}
