package archive

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"testing"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"
)

// sample has a value in each field that is part of the format.
func sample() *Generation {
	return &Generation{
		Version: 1, ClusterID: "c", At: time.Date(2026, 5, 17, 9, 30, 0, 125e6, time.UTC), Selection: "o.*", RestoredFrom: []string{"f"},
		Description: spec.Cluster{
			Settings: map[string]string{"log.retention.ms": "1"},
			Groups:   []spec.Group{{Name: "g", Settings: map[string]string{"share.auto.offset.reset": "earliest"}}},
			ACLs: []spec.ACL{
				{Principal: "User:a", Host: "*", Operation: "READ", Permission: "DENY", Resource: "TOPIC", Pattern: "PREFIXED", Name: "o"},
			},
			Quotas: []spec.Quota{{Entity: map[string]*string{"user": nil}, Limits: map[string]float64{"producer_byte_rate": 5}}},
			Users:  []spec.User{{Name: "a", Iterations: map[string]int32{"SCRAM-SHA-256": 4096}}},
		},
		Topics: []*Topic{{
			Topic: spec.Topic{Name: "orders", Partitions: 1, Replicas: 3, Settings: map[string]string{"cleanup.policy": "compact"}},
			ID:    [16]byte{1}, Inherited: map[string]string{"segment.ms": "2"},
			Logs: []Partition{{Chain: 1, Start: 3, End: 4, LeaderEpoch: 5, FencedFrom: 3}},
		}},
		Defaults: map[string]string{"retention.ms": "1"}, SchemasTopic: "_schemas",
		Groups:     []Group{{Name: "g", IsShare: true, Positions: []Position{{Topic: "orders", Offset: 3, Metadata: []byte{255}}}}},
		LastEpochs: map[int64]int16{7: 2}, CutProducers: 1, Missing: []string{"Something."}, WrittenBytes: 61,
	}
}

var sampleSecrets = &backupwire.Secrets{
	Credentials: []backupwire.Credential{
		{User: "a", Mechanism: 1, Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}, Iterations: 4},
	},
	Settings: map[string]string{"a.password": "p"},
}

// The objects in testdata are what users have in their stores, so they must never be written again.
func TestArchivesOfFormat4AreRead(t *testing.T) {
	var objects map[string][]byte
	kit.Must(t, json.Unmarshal(kit.MustGet(os.ReadFile("testdata/format4.json")), &objects))
	store := storetest.NewMemory()
	for key, content := range objects {
		kit.Must(t, store.Put(t.Context(), key, bytes.NewReader(content), -1))
	}
	keys := map[string]layout.KeyPair{"k": kit.MustGet(layout.LoadPrivateKey(kit.MustGet(os.ReadFile("testdata/format4.key"))))}
	for _, prefix := range []string{"plain/", "encrypted/"} {
		a := kit.MustGet(New(setup.Storage{Store: store, Layout: layout.Options{Prefix: prefix, Keys: keys}}))
		g := kit.MustGet(a.Read(t.Context(), kit.MustGet(a.Entries(t.Context()))[0]))
		want := sample()
		want.Entry = g.Entry
		if prefix == "encrypted/" {
			want.Key, want.Secrets = keys["k"].Fingerprint(), g.Secrets
			if got := kit.MustGet(a.OpenSecrets(g)); !reflect.DeepEqual(got, sampleSecrets) {
				t.Errorf("got the secrets %+v, want %+v", got, sampleSecrets)
			}
		}
		if !reflect.DeepEqual(g, want) {
			t.Errorf("%s has %+v, want %+v", prefix, g, want)
		}
		listed := listAll(t, a)[0]
		batches := kit.MustGet(a.Get(t.Context(), listed.Chain, listed.Pieces[0], &Buffer{}))
		if listed.Chain != g.ChainOf(g.Topics[0], 0) || !bytes.Equal(batches, record.EmptyBatch(3, 1000)) {
			t.Errorf("%s has the chain %+v with the batches %x", prefix, listed.Chain, batches)
		}
	}
}
