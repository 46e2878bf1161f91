package backup

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/packed"
)

// storeWithFaultyReads returns a store with one file for each broker. Its reads cycle through the
// given faults.
func storeWithFaultyReads(t *testing.T, brokers int32, faults ...storetest.Fault) *storetest.Memory {
	t.Helper()
	store := storetest.NewMemory()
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
	store.SetFaults(func(r storetest.Request) storetest.Fault {
		if r.Op != storetest.OpGet {
			return storetest.Fault{}
		}
		return faults[(store.Count(storetest.OpGet)-1)%len(faults)]
	})
	return store
}

func TestBackupOfManyBrokersIsReadFromAStoreThatOftenFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const brokers = 30
		// The failed requests must not count as signs of damage.
		faults := []storetest.Fault{{Err: storetest.ErrThrottled}, {Cut: true}, {Corrupt: true}, {}}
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
		fault storetest.Fault
		reads int
		err   error
	}{
		"throttled": {storetest.Fault{Err: storetest.ErrThrottled}, 8, storetest.ErrThrottled},
		"refused":   {storetest.Fault{Err: objstore.ErrRefused}, 1, objstore.ErrRefused},
		"missing":   {storetest.Fault{Err: objstore.ErrNotFound}, 1, nil},
		"damaged":   {storetest.Fault{Corrupt: true}, packed.ReadTries, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := storeWithFaultyReads(t, 1, c.fault)
			_, _, err := Read(t.Context(), store, "")
			if reads := store.Count(storetest.OpGet); reads != c.reads || !errors.Is(err, c.err) {
				t.Errorf("%s: got %d reads and the error %v, want %d and %v", name, reads, err, c.reads, c.err)
			}
		})
	}
}
