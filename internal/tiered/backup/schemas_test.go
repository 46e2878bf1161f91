package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

var schemasTopic = Topic{Name: DefaultSchemasTopic, ID: ID{1: 2}, Partitions: 1}

func writerOf(bucket *layout.Bucket, cluster byte, broker int32) *Writer {
	return NewWriter(Options{
		Bucket:  bucket,
		Broker:  broker,
		Cluster: func() owner.Cluster { return owner.Cluster{MetadataTopic: metadata.UUID{1: cluster}} },
		Allow:   func(context.Context) error { return nil },
	})
}

// writeAsLeader writes one backup as the leader of the schemas topic. Each byte of content stands
// for one record of that topic.
func writeAsLeader(t *testing.T, w *Writer, epoch int32, content string) error {
	observed := observationOf(&File{At: time.Now(), Broker: w.o.Broker, Topics: []Topic{schemasTopic}})
	observed.LedSchemas = SchemasLog{Topic: schemasTopic.ID, LeaderEpoch: epoch, End: int64(len(content))}
	observed.ReadSchemas = func(context.Context) ([]byte, error) { return []byte(content), nil }
	w.o.Observe = func(context.Context) *Observation { return observed }
	return w.write(t.Context())
}

func firstSchemas(t *testing.T, bucket *layout.Bucket) (string, error) {
	t.Helper()
	b, _, err := Read(t.Context(), bucket.Store(), "")
	if err != nil || len(b.Schemas) == 0 || b.Schemas[0].Copy == nil {
		t.Fatalf("the backup is %+v, %v, want one with schemas", b, err)
	}
	content, err := b.Schemas[0].Batches(t.Context(), bucket)
	return string(content), err
}

func wantSchemas(t *testing.T, bucket *layout.Bucket, when, want string) {
	t.Helper()
	got, err := firstSchemas(t, bucket)
	if got != want || err != nil {
		t.Errorf("%s the schemas are %q, %v, want %q", when, got, err, want)
	}
}

func TestSchemasAreCopiedOnlyWhenTheyChange(t *testing.T) {
	store := storetest.NewMemory()
	bucket := layout.New(store, layout.Options{})
	w := writerOf(bucket, 1, 1)
	kit.Must(t, writeAsLeader(t, w, 1, "a"))
	before := store.Count()
	kit.Must(t, writeAsLeader(t, w, 1, "a"))
	if got := store.Count() - before; got != 1 {
		t.Errorf("a backup without a change costs %d requests, want 1", got)
	}
	kit.Must(t, writeAsLeader(t, w, 1, "ab"))
	wantSchemas(t, bucket, "after a change", "ab")
	for n := range 2 * keptLatest {
		kit.Must(t, writeAsLeader(t, w, 1, strings.Repeat("a", 3+n)))
	}
	generations := len(store.Keys(generationsFolder))
	keys := store.Keys(schemasFolder(w.o.Cluster().MetadataTopic, 1))
	if len(keys) != 3*generations || generations > keptLatest+1 {
		t.Errorf("the store has %d objects of schemas for %d generations, want one segment for each of the latest", len(keys), generations)
	}
	listed, err := inventory.Take(t.Context(), bucket)
	if err != nil || len(listed.Segments)+listed.Others > 0 {
		t.Errorf("a listing has %+v, %v, want nothing that could pass for an orphan", listed, err)
	}
}

func TestGoodSchemasAreNotReplaced(t *testing.T) {
	bucket := layout.New(storetest.NewMemory(), layout.Options{})
	kit.Must(t, writeAsLeader(t, writerOf(bucket, 1, 11), 2, "ab"))
	kit.Must(t, writeAsLeader(t, writerOf(bucket, 1, 1), 1, "a"))
	wantSchemas(t, bucket, "after a stale leader has written", "ab")
	kit.Must(t, writeAsLeader(t, writerOf(bucket, 1, 11), 3, ""))
	wantSchemas(t, bucket, "after the leader has started with an empty disk", "ab")
	kit.Must(t, writeAsLeader(t, writerOf(bucket, 2, 11), 9, "x"))
	wantSchemas(t, bucket, "after another cluster has written", "ab")
}

func TestTheBackupHasWholeSchemasWhicheverRequestFails(t *testing.T) {
	// A backup makes 8 requests to the store. Fail each of them in turn.
	const requests = 8
	for failing := 1; failing <= requests; failing++ {
		store := storetest.NewMemory()
		bucket := layout.New(store, layout.Options{})
		w := writerOf(bucket, 1, 1)
		kit.Must(t, writeAsLeader(t, w, 1, "a"))
		made := 0
		store.SetFaults(func(storetest.Request) (fault storetest.Fault) {
			made++
			if made == failing {
				fault.Err = storetest.ErrDown
			}
			return fault
		})
		if writeAsLeader(t, w, 1, "ab") == nil {
			t.Errorf("the failure of request %d is not reported", failing)
		}
		_, err := firstSchemas(t, bucket)
		kit.Must(t, err)
		kit.Must(t, writeAsLeader(t, w, 1, "ab"))
		wantSchemas(t, bucket, "after the next backup", "ab")
		if keys := store.Keys(schemasFolder(w.o.Cluster().MetadataTopic, 1)); len(keys) != 6 {
			t.Errorf("the failure of request %d leaves %q", failing, keys)
		}
	}
}

func TestSchemasAreEncryptedLikeSegments(t *testing.T) {
	const keys = "../layout/testdata/plugin-1.0.0/"
	const secret = "the fields of a patient"
	public, publicErr := os.ReadFile(keys + "public.pem")
	private, privateErr := os.ReadFile(keys + "private.pem")
	pair, err := layout.LoadKeyPair(public, private)
	kit.Must(t, errors.Join(publicErr, privateErr, err))
	store := storetest.NewMemory()
	bucket := layout.New(store, layout.Options{Encrypt: true, KeyID: "k", Keys: map[string]layout.KeyPair{"k": pair}})
	kit.Must(t, writeAsLeader(t, writerOf(bucket, 1, 1), 1, secret))
	wantSchemas(t, bucket, "with the key pair", secret)
	for _, key := range store.Keys("") {
		if content, _ := store.Bytes(key); bytes.Contains(content, []byte(secret)) {
			t.Errorf("%s has the schemas in the clear", key)
		}
	}
	_, err = firstSchemas(t, layout.New(store, layout.Options{}))
	if !errors.Is(err, layout.ErrNoKey) {
		t.Errorf("without the key pair the error is %v", err)
	}
}

func TestSchemasAreReadFromTheSecondFolderOfRelease040(t *testing.T) {
	store := storetest.NewMemory()
	bucket := layout.New(store, layout.Options{})
	w := writerOf(bucket, 1, 1)
	kit.Must(t, writeAsLeader(t, w, 1, "a"))
	folders := schemasFolders(w.o.Cluster().MetadataTopic, 1)
	kit.Must(t, store.Delete(t.Context(), store.Keys(folders[0])...))
	second := w.schemas.segmentIn(folders[1])
	second.Size = 1
	content := &log.SegmentCopy{Records: io.NopCloser(strings.NewReader("a"))}
	content.Size = second.Size
	_, err := bucket.Upload(t.Context(), second, content)
	kit.Must(t, err)
	wantSchemas(t, bucket, "with a copy only in the second folder", "a")
}
