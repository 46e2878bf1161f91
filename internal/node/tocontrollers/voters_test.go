package tocontrollers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

func imageOf(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(100, 1)
}

// By default, the voters are chosen from different racks, and only among brokers that have
// replicas.
func TestDefaultVotersSpanRacksAndHaveReplicas(t *testing.T) {
	topic := ident.NewUUID()
	var records []metadata.Record
	for id, rack := range []string{"a", "a", "a", "b", "b", "c"} {
		at := []metadata.RecordEndpoint{{Name: "IN", Host: fmt.Sprint("k", id), Port: 9092}}
		records = append(records, &metadata.RegisterBrokerRecord{BrokerID: int32(id), Rack: &rack, EndPoints: at})
	}
	image := imageOf(t, append(records, &metadata.TopicRecord{Name: "orders", TopicID: topic},
		&metadata.PartitionRecord{TopicID: topic, Replicas: []int32{1, 2, 3, 4, 5}, Leader: -1})...)
	for option, want := range map[string]string{
		"":             "1@k1:19092,3@k3:19092,5@k5:19092",
		"4, 0@other:7": "0@other:7,4@k4:19092",
		"1,1":          "listed twice",
		"1,6":          "not the id of a broker",
		"k1:9093":      "not the id of a broker",
		"1@k1":         "expected id@host:port",
		",":            "no voter",
	} {
		got, err := chooseVoters(option, image, "IN")
		if err == nil && got.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("--voters %q: got %s, %v; want %s", option, got, err, want)
		}
	}
}

func TestRollbackWaitsForEnoughVoters(t *testing.T) {
	type ids = []int32
	for name, c := range map[string]struct{ seeded, quorum, returned, want ids }{
		"no voter could ever start":          {nil, nil, nil, nil},
		"all that could start had no leader": {ids{1}, nil, ids{1}, nil},
		"the others may have had a leader":   {ids{1, 2, 3}, nil, ids{1}, ids{2, 3}},
		"most voters":                        {ids{1, 2, 3}, ids{1, 2, 3}, ids{1, 3}, nil},
		"half of a quorum that has grown":    {ids{1, 2}, ids{1, 2, 3, 4}, ids{1, 2}, ids{3, 4}},
		"a removed voter does not count":     {ids{1, 2, 3}, ids{2, 3, 4}, ids{1, 2}, ids{3, 4}},
	} {
		move := zk.Move{Voters: "1@a:1,2@b:1,3@c:1", Seeded: c.seeded, Quorum: c.quorum, Returned: c.returned}
		if got := awaitedVoters(move); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// The ports that the migration picks for controllers must not collide with broker ports. 19092 and
// 29092 are commonly used for a second listener, or for more brokers on the same machine.
func TestVotersAvoidThePortsOfBrokers(t *testing.T) {
	var records []metadata.Record
	for id, port := range []uint16{9092, 9093, 29092} {
		at := []metadata.RecordEndpoint{{Name: "IN", Host: "k", Port: port}, {Name: "OUT", Host: "public", Port: 19092 + 100*uint16(id)}}
		records = append(records, &metadata.RegisterBrokerRecord{BrokerID: int32(id), EndPoints: at})
	}
	got, err := chooseVoters("", imageOf(t, records...), "IN")
	if want := "0@k:19093,1@k:19094,2@k:39092"; err != nil || got.String() != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
