package metadata

import (
	"fmt"
	"testing"

	"gregor/internal/protocol/ident"
)

var offsetsID = UUID{99}

// upgrade registers a broker with support for the trash.
func upgrade(id int32) Record {
	return &RegisterBrokerRecord{BrokerID: id, IncarnationID: UUID{2}, Features: []RecordFeature{{TrashFeature, 0, 1}}}
}

// withOffsetsTopic returns the image of a cluster with two upgraded brokers. Broker 1 has
// __consumer_offsets. Broker 0 had the given features before its upgrade.
func withOffsetsTopic(t *testing.T, partitions int32, features ...RecordFeature) *Image {
	t.Helper()
	records := []Record{&RegisterBrokerRecord{Features: features}, upgrade(0), upgrade(1)}
	records = append(records, &TopicRecord{Name: ident.OffsetsTopic, TopicID: offsetsID})
	for p := range partitions {
		records = append(records, &PartitionRecord{TopicID: offsetsID, PartitionID: p, Replicas: []int32{1}})
	}
	return imageAfter(t, NewImage("c"), records...)
}

func TestAKafkaCommitBelongsToTheLastTopicOfItsLeaderEpoch(t *testing.T) {
	create := func(id byte) Record { return &TopicRecord{Name: "t", TopicID: UUID{id}} }
	restore := func(id byte) Record { return &TopicRecord{Name: "t", TopicID: UUID{id}, FormerName: new("u")} }
	erase := func(id byte) Record { return &RemoveTopicRecord{TopicID: UUID{id}} }
	trash := func(id byte) Record { return &RemoveTopicRecord{TopicID: UUID{id}, ExpiresMs: 1} }
	elect := &PartitionChangeRecord{TopicID: offsetsID, PartitionID: 1, Leader: 1}
	electOther := &PartitionChangeRecord{TopicID: offsetsID, PartitionID: 0, Leader: 1}
	move := &PartitionChangeRecord{TopicID: offsetsID, PartitionID: 1, Leader: 0, Replicas: []int32{0}}
	older := &RegisterBrokerRecord{BrokerID: 1}
	restart := &RegisterBrokerRecord{BrokerID: 1, IncarnationID: UUID{1}}
	unregister := &UnregisterBrokerRecord{BrokerID: 1}
	pause, resume := &FenceBrokerRecord{ID: 1}, &UnfenceBrokerRecord{ID: 1}
	for name, c := range map[string]struct {
		records []Record
		want    []byte // the topic of an offset in partition 1, for each leader epoch
	}{
		"no topic":                  {[]Record{elect}, []byte{0, 0}},
		"no deletion":               {[]Record{create(1), elect}, []byte{1, 1}},
		"no successor":              {[]Record{create(1), erase(1), elect}, []byte{1, 1}},
		"replaced within an epoch":  {[]Record{create(1), electOther, erase(1), create(2), elect}, []byte{2, 2}},
		"replaced in a later epoch": {[]Record{create(1), erase(1), elect, create(2)}, []byte{1, 2}},
		"replaced twice":            {[]Record{create(1), elect, trash(1), create(2), erase(2), create(3)}, []byte{1, 3}},
		"one in each epoch":         {[]Record{create(1), elect, trash(1), create(2), elect, erase(2), create(3)}, []byte{1, 2, 3}},
		"successor deleted":         {[]Record{create(1), elect, trash(1), create(2), erase(2)}, []byte{1, 2}},
		"rollback":                  {[]Record{create(1), elect, trash(1), create(2), older, elect}, []byte{1, 2, 2}},
		"rollback, then replaced":   {[]Record{create(1), elect, trash(1), older, elect, create(2)}, []byte{1, 2, 2}},
		"Kafka broker lags":         {[]Record{older, create(1), erase(1), elect, create(2)}, []byte{2, 2}},
		"Kafka broker resumes":      {[]Record{create(1), elect, older, pause, elect, trash(1), create(2), resume}, []byte{1, 2, 2}},
		"it registers again":        {[]Record{older, create(1), pause, elect, trash(1), older, create(2)}, []byte{2, 2}},
		"it stays fenced":           {[]Record{older, create(1), pause, elect, trash(1), create(2)}, []byte{2, 2}},
		"it restarts too late":      {[]Record{older, create(1), pause, elect, trash(1), create(2), restart}, []byte{2, 2}},
		"it restarts in time":       {[]Record{older, create(1), pause, elect, trash(1), restart, create(2)}, []byte{1, 2}},
		"it is unregistered":        {[]Record{older, create(1), pause, elect, trash(1), unregister, create(2)}, []byte{2, 2}},
		"unregistered, it returns":  {[]Record{older, create(1), elect, trash(1), unregister, older, create(2)}, []byte{2, 2}},
		"its replica moves away":    {[]Record{older, create(1), move, trash(1), create(2)}, []byte{2, 2}},
		"it is decommissioned":      {[]Record{older, create(1), move, unregister, trash(1), create(2)}, []byte{2, 2}},
		"upgraded, then removed":    {[]Record{older, create(1), move, upgrade(1), unregister, trash(1), create(2)}, []byte{1, 2}},
		"a replica is unknown":      {[]Record{create(1), elect, unregister, trash(1), create(2)}, []byte{2, 2}},
		"it is upgraded":            {[]Record{older, create(1), pause, elect, trash(1), upgrade(1), create(2)}, []byte{1, 2}},
		"restored":                  {[]Record{create(1), elect, trash(1), restore(1)}, []byte{1, 1}},
		"restored under a new name": {[]Record{elect, restore(2)}, []byte{0, 2}},
		"all offsets deleted":       {[]Record{create(1), elect, erase(1), create(2), erase(offsetsID[0])}, []byte{2, 2}},
		"Kafka broker outlives all offsets": {[]Record{
			elect, older, erase(offsetsID[0]), &TopicRecord{Name: ident.OffsetsTopic, TopicID: offsetsID},
			&PartitionRecord{TopicID: offsetsID}, &PartitionRecord{TopicID: offsetsID, PartitionID: 1},
			create(1), move, erase(1), create(2),
		}, []byte{2, 2}},
	} {
		for split := range len(c.records) + 1 {
			snapshot := throughSnapshot(t, imageAfter(t, withOffsetsTopic(t, 2), c.records[:split]...))
			image := imageAfter(t, DeltaBetween(NewImage("c"), snapshot).Image(0, 0), c.records[split:]...)
			for epoch, want := range c.want {
				if got := image.TopicOfKafkaCommit("t", 1, int32(epoch)); got != (UUID{want}) {
					t.Errorf("%s, with a snapshot after %d records: epoch %d has topic %d, want %d", name, split, epoch, got[0], want)
				}
			}
		}
	}
}

func TestTheListOfFormerOwnersIsLimited(t *testing.T) {
	for name, c := range map[string]struct {
		image       *Image
		names, want int
	}{
		"many names":            {withOffsetsTopic(t, 1), 2 * maxFormerOwners, maxFormerOwners},
		"many partitions":       {withOffsetsTopic(t, 1000), 2 * maxFormerOwners, maxFormerOwnerEpochs / 1000},
		"one name in one epoch": {withOffsetsTopic(t, 1), 1, 2},
		"never a Kafka broker":  {withOffsetsTopic(t, 1, RecordFeature{TrashFeature, 0, 1}), 1, 0},
	} {
		var records []Record
		for n := range maxFormerOwners + 1 {
			records = append(records, &TopicRecord{Name: fmt.Sprint(n % c.names), TopicID: UUID{1}}, &RemoveTopicRecord{TopicID: UUID{1}})
		}
		if got := throughSnapshot(t, imageAfter(t, c.image, records...)).formerOwners.count; got != c.want {
			t.Errorf("%s: got %d former owners, want %d", name, got, c.want)
		}
	}
}

func TestARecoveryAllowsForALostRestoreAndAFencedKafkaBroker(t *testing.T) {
	older := &RegisterBrokerRecord{BrokerID: 1, Fenced: true}
	for registration, want := range map[Record]UUID{older: {1}, upgrade(1): ZeroUUID} {
		backup := imageAfter(t, withOffsetsTopic(t, 1),
			registration,
			&PartitionChangeRecord{TopicID: offsetsID, Leader: NoLeader},
			&TopicRecord{Name: "u", TopicID: UUID{1}},
			&RemoveTopicRecord{TopicID: UUID{1}, ExpiresMs: 1})
		d := NewDelta(imageAfter(t, withOffsetsTopic(t, 1), &TopicRecord{Name: "t", TopicID: UUID{1}}))
		d.RecoverFormerOwners(backup)
		if got := d.Image(0, 0).TopicOfKafkaCommit("t", 0, 0); got != want {
			t.Errorf("after %+v: got %v, want %v", registration, got, want)
		}
	}
}
