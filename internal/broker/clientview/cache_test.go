package clientview

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func after(t *testing.T, image *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(image.Offset()+1, 1)
}

// cluster has the topics "a" and "b" on two brokers. Broker 1 leads, and only broker 2 has the
// listener OUTSIDE.
func cluster(t *testing.T) *metadata.Image {
	records := []metadata.Record{
		&metadata.RegisterBrokerRecord{BrokerID: 1, EndPoints: []metadata.RecordEndpoint{{Name: "INSIDE"}}},
		&metadata.RegisterBrokerRecord{BrokerID: 2, EndPoints: []metadata.RecordEndpoint{{Name: "INSIDE"}, {Name: "OUTSIDE"}}},
	}
	for _, name := range []string{"a", "b"} {
		id := metadata.UUID{name[0]}
		records = append(records, &metadata.TopicRecord{Name: name, TopicID: id},
			&metadata.PartitionRecord{TopicID: id, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	}
	return after(t, metadata.NewImage("cluster"), records...)
}

func leaderOfA(broker int32) metadata.Record {
	return &metadata.PartitionChangeRecord{TopicID: metadata.UUID{'a'}, Leader: broker}
}

func TestEachClientSeesItsImageListenerAndVersion(t *testing.T) {
	first := cluster(t)
	moved := after(t, first, leaderOfA(2))
	fenced := after(t, first, &metadata.FenceBrokerRecord{ID: 2})
	var cache Cache
	for _, c := range []struct {
		name     string
		image    *metadata.Image
		listener string
		version  int16
		leader   int32
		err      error
		offline  []int32
	}{
		{"at first", first, "INSIDE", 12, 1, nil, nil},
		{"a new leader", moved, "INSIDE", 12, 2, nil, nil},
		{"a broker is fenced, and the topic is the same", fenced, "INSIDE", 12, 1, nil, []int32{2}},
		{"a late request with the old image", first, "INSIDE", 12, 1, nil, nil},
		{"another listener", first, "OUTSIDE", 12, -1, kerr.ListenerNotFound, []int32{1}},
		{"the first version with that error", first, "OUTSIDE", 6, -1, kerr.ListenerNotFound, []int32{1}},
		{"the version before", first, "OUTSIDE", 5, -1, kerr.LeaderNotAvailable, []int32{1}},
		{"version 0 lacks a replica", fenced, "INSIDE", 0, 1, kerr.ReplicaNotAvailable, nil},
		{"version 1 does not mind", fenced, "INSIDE", 1, 1, nil, nil},
	} {
		got := kmsg.MetadataResponse{Version: c.version}
		partitions := cache.View(c.image, c.listener, c.version).Partitions(c.image.Topic("a"))
		sent := wire.MetadataResponse{MetadataResponse: got, Topics: []wire.MetadataTopic{{Name: new("a"), Partitions: partitions}}}
		if err := got.ReadFrom(sent.AppendTo(nil)); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		p := got.Topics[0].Partitions[0]
		if p.Leader != c.leader || kerr.ErrorForCode(p.ErrorCode) != c.err || !slices.Equal(p.OfflineReplicas, c.offline) {
			t.Errorf("%s: %+v, want leader %d, error %v, offline %v", c.name, p, c.leader, c.err, c.offline)
		}
	}
}

func TestATopicIsNotEncodedAgainWhenAnotherChanges(t *testing.T) {
	var cache Cache
	image := cluster(t)
	kept := cache.View(image, "INSIDE", 12).Partitions(image.Topic("b"))
	image = after(t, image, leaderOfA(2))
	if cache.View(image, "INSIDE", 13).Partitions(image.Topic("b")) != kept {
		t.Error("the topic was encoded twice")
	}
}

func TestOutdatedTopicsAreDropped(t *testing.T) {
	var cache Cache
	image := cluster(t)
	for range 20 {
		image = after(t, image, leaderOfA(2))
		view := cache.View(image, "INSIDE", 12)
		view.Partitions(image.Topic("a"))
		kept := 0
		for range view.topics.byTopic.Range {
			kept++
		}
		if kept > 2*image.NumTopics()+1 {
			t.Fatalf("the cache has %d topics, and the cluster %d", kept, image.NumTopics())
		}
	}
}
