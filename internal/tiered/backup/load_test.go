package backup

import (
	"bytes"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/objstore"
	"gregor/internal/tiered/owner"
)

func TestBackupOfManyBrokersIsReadFromAStoreThatOftenFails(t *testing.T) {
	const brokers = 30
	store := objstore.NewMemory()
	cluster := owner.Cluster{MetadataTopic: metadata.NewUUID()}
	for broker := range int32(brokers) {
		content, err := (&File{Version: fileVersion, Broker: broker}).Encode()
		if err == nil {
			err = store.Put(t.Context(), cluster.Key("", fileName(broker)), bytes.NewReader(content), int64(len(content)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	// Each object meets these in turn. The failed requests must not count as signs of damage.
	faults := []objstore.Fault{{Err: objstore.ErrThrottled}, {Cut: true}, {Corrupt: true}, {}}
	store.SetFaults(func(r objstore.Request) objstore.Fault {
		if r.Op != objstore.OpGet {
			return objstore.Fault{}
		}
		return faults[(store.Count(objstore.OpGet)-1)%len(faults)]
	})
	clusters, err := Load(t.Context(), store, "")
	if err != nil {
		t.Fatal(err)
	}
	if c := clusters[0]; len(c.Files) != brokers || len(c.Unreadable) > 0 {
		t.Errorf("got %d files and the damage %v, want %d files and no damage", len(c.Files), c.Unreadable, brokers)
	}
}
