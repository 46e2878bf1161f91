package tiered

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

const schemasTopic = "_schemas"

// registry is the URL of a schema registry.
type registry string

func newRegistry(t *testing.T) registry {
	return registry(fmt.Sprint("http://127.0.0.1:", kit.FreePort(t)))
}

func (r registry) setting() string { return "schema.registry.listener=" + string(r) }

func (r registry) wantID(t *testing.T, primitive string, want int) {
	t.Helper()
	if got := r.register(t, primitive); got != want {
		t.Errorf("%s gets the id %d, want %d", primitive, got, want)
	}
}

// register registers an Avro primitive type such as "int" as a schema, and returns its id. The
// subject has the same name as the type.
func (r registry) register(t *testing.T, primitive string) (id int) {
	t.Helper()
	body := strings.NewReader(fmt.Sprintf(`{"schema":"\"%s\""}`, primitive))
	resp, err := http.Post(fmt.Sprintf("%s/subjects/%s/versions", r, primitive), "application/json", body)
	kit.Must(t, err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	var registered struct{ ID int }
	if err != nil || json.Unmarshal(answer, &registered) != nil || registered.ID == 0 {
		t.Fatalf("registering %s gives %s, %v", primitive, answer, err)
	}
	return registered.ID
}

// redpandaRecords returns the records that Redpanda's schema registry writes to _schemas for the
// given Avro primitive types. The schema ids start at 1. The first record is a NOOP, which a
// restore skips. Each schema is padded, so that a restore needs a separate batch for it.
func redpandaRecords(primitives ...string) []*kgo.Record {
	records := []*kgo.Record{{Topic: schemasTopic, Key: []byte(`{"keytype":"NOOP","magic":0}`)}}
	padding := strings.Repeat(" ", 600<<10)
	for i, name := range primitives {
		records = append(records, &kgo.Record{
			Topic: schemasTopic,
			Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1,"seq":%d,"node":0}`, name, i+1),
			Value: fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,"schema":"\"%s\""%s}`, name, i+1, name, padding),
		})
	}
	return records
}

// newSchemasTopic creates the schemas topic, and writes a schema for each Avro primitive type
// given, as Redpanda's registry would.
func (c *cluster) newSchemasTopic(t *testing.T, primitives ...string) {
	t.Helper()
	client := c.client(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	_, err := kadm.NewClient(client).CreateTopic(kit.Context(t), 1, 1, map[string]*string{"cleanup.policy": new("compact")}, schemasTopic)
	kit.Must(t, err)
	kit.Produce(t, client, redpandaRecords(primitives...)...)
}

// refuseOtherSchemas checks that a restore is refused if the cluster has schemas that differ from
// the backup's. It then leaves only the backup's first schema in the cluster, like an interrupted
// restore.
func refuseOtherSchemas(t *testing.T, c *cluster) {
	c.newSchemasTopic(t, "bytes")
	c.tiered(t, 1, "restore --execute", "cannot be merged", "--no-schemas", "Nothing was restored")
	c.tiered(t, 0, "restore --no-schemas", "schemas of topic _schemas are left out")
	c.tool(t, "topics", "--delete", "--topic", schemasTopic)
	c.newSchemasTopic(t, "int")
	c.tiered(t, 0, "restore", "Schemas: 1 record of topic _schemas")
}

// A cluster that is restored from the remote store must never reuse a schema id of the original
// cluster. The restores are read-only, so that all cases can share one store while the original
// keeps running.
func TestNoKindOfRestoreGivesASchemaIDAgain(t *testing.T) {
	onlyOurs(t)
	old := newRegistry(t)
	lost := startSingle(t, store{dir: t.TempDir()}, old.setting())
	lost.newTopic(t, "events", onlyFirst).offload()
	wantFirstID := func(options string, want int) {
		t.Helper()
		lost.awaitBackup(t)
		schemas := newRegistry(t)
		c := startSingle(t, lost.store, schemas.setting())
		c.tiered(t, 0, "restore --execute --read-only "+options)
		schemas.wantID(t, "double", want)
		if strings.Contains(c.broker(1).Log(), "has lost records") {
			t.Errorf("the registry takes the skipped ids for a loss:\n%s", c.broker(1).Log())
		}
	}
	// The registry's topic does not exist yet when this first backup is taken.
	wantFirstID("", 100_001)
	old.wantID(t, "int", 1)
	wantFirstID("", 100_002)
	wantFirstID("--no-schemas", 100_002)
}
