package pages

import (
	"testing"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/records/codec"
	"gregor/internal/protocol/record"
)

func TestDecodedTextCountsTowardsTheScanBudget(t *testing.T) {
	decoder, err := codec.NewDecoder(t.Context(), nil, "t", "", "hex")
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	scan := new(cluster.Client).NewScan()
	scan.Charge(32<<20 - 150)
	(&search{decoder: decoder}).find(scan, &cluster.Partition{}, record.Record{Value: make([]byte, 100)})
	if !scan.Spent() {
		t.Error("200 bytes of text have not spent a budget of 150")
	}
}
