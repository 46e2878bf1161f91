package controller

import (
	"testing"

	"gregor/internal/metadata"
)

func TestOnlyBrokersThatAreKnownToAgreeShareACleanup(t *testing.T) {
	records := []metadata.Record{
		&metadata.RegisterBrokerRecord{BrokerID: 5},
		&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: "4", Name: "log.retention.ms", Value: new("9")},
	}
	for id, ms := range map[int32]string{1: "7", 2: "7", 3: "-1", 4: "7"} {
		r := &metadata.RegisterBrokerRecord{BrokerID: id}
		for _, name := range metadata.NodeFeatures(map[string]string{"log.retention.ms": ms}) {
			r.Features = append(r.Features, metadata.RecordFeature{Name: name, MaxSupportedVersion: 1})
		}
		records = append(records, r)
	}
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	image := delta.Image(1, 1)
	for brokers, want := range map[[2]int32]string{{1, 2}: "7", {1, 3}: "", {1, 4}: "", {5, 5}: "", {1, 6}: ""} {
		if got := SharedCleanup(image, "t", brokers[:])["retention.ms"]; got != want {
			t.Errorf("brokers %v share retention.ms=%q, want %q", brokers, got, want)
		}
	}
}
