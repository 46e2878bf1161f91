package backup

import (
	"bytes"
	"errors"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

// storeWithFaultyReads has a file of each broker. Its reads meet the faults in turn.
func storeWithFaultyReads(t *testing.T, brokers int32, faults ...objstore.Fault) *objstore.Memory {
	t.Helper()
	store := objstore.NewMemory()
	cluster := owner.Cluster{MetadataTopic: ident.NewUUID()}
	for broker := range brokers {
		content, err := (&File{Version: fileVersion, Broker: broker}).Encode()
		if err == nil {
			err = store.Put(t.Context(), cluster.Key("", fileName(broker)), bytes.NewReader(content), int64(len(content)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	store.SetFaults(func(r objstore.Request) objstore.Fault {
		if r.Op != objstore.OpGet {
			return objstore.Fault{}
		}
		return faults[(store.Count(objstore.OpGet)-1)%len(faults)]
	})
	return store
}

func TestBackupOfManyBrokersIsReadFromAStoreThatOftenFails(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		const brokers = 30
		// The failed requests must not count as signs of damage.
		faults := []objstore.Fault{{Err: objstore.ErrThrottled}, {Cut: true}, {Corrupt: true}, {}}
		clusters, err := Load(t.Context(), storeWithFaultyReads(t, brokers, faults...), "")
		if err != nil {
			t.Fatal(err)
		}
		if c := clusters[0]; len(c.Files) != brokers || len(c.Unreadable) > 0 {
			t.Errorf("got %d files and the damage %v, want %d files and no damage", len(c.Files), c.Unreadable, brokers)
		}
	})
}

func TestTriesForOneObjectDoNotMultiply(t *testing.T) {
	for name, c := range map[string]struct {
		fault objstore.Fault
		reads int
		err   error
	}{
		"throttled": {objstore.Fault{Err: objstore.ErrThrottled}, 8, objstore.ErrThrottled},
		"refused":   {objstore.Fault{Err: objstore.ErrRefused}, 1, objstore.ErrRefused},
		"missing":   {objstore.Fault{Err: objstore.ErrNotFound}, 1, nil},
		"damaged":   {objstore.Fault{Corrupt: true}, readTries, nil},
	} {
		kit.Bubble(t, func(t *testing.T) {
			store := storeWithFaultyReads(t, 1, c.fault)
			_, _, err := Read(t.Context(), store, "")
			if reads := store.Count(objstore.OpGet); reads != c.reads || !errors.Is(err, c.err) {
				t.Errorf("%s: got %d reads and the error %v, want %d and %v", name, reads, err, c.reads, c.err)
			}
		})
	}
}
