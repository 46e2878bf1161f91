package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/sr"
)

// TestSchemasSurviveARollback upgrades a cluster and enables the schema registry. It then rolls the
// leader of _schemas back to the old release. The registry must become read-only, because that
// release cannot make an append conditional on the log end offset.
func TestSchemasSurviveARollback(t *testing.T) {
	fromSomeReleases(t, withoutTiering, func(t *testing.T, old release) {
		current := kit.Binary(t)
		s := startCluster(t, old, false)
		s.tool("topics", "--create --topic _schemas --replica-assignment 2 --config cleanup.policy=compact --config min.insync.replicas=1")
		url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))
		s.nodes[0].Set("schema.registry.listener=" + url)
		s.replace(s.nodes[0], current)
		s.replace(s.nodes[1], current)
		registry, err := sr.NewClient(sr.URLs(url))
		kit.Must(t, err)
		expectID := func(text string, want int) {
			t.Helper()
			got, err := registry.CreateSchema(kit.Context(t), "orders-value", sr.Schema{Schema: text})
			if err != nil || got.ID != want {
				t.Fatalf("%s has the id %d and the error %v, want the id %d", text, got.ID, err, want)
			}
		}
		expectID(`"int"`, 1)

		s.replace(s.nodes[1], old.binary)
		s.replace(s.nodes[0], current)
		expectID(`"int"`, 1)
		_, err = registry.CreateSchema(kit.Context(t), "orders-value", sr.Schema{Schema: `"long"`})
		if err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
			t.Fatalf("a write through the old version must be refused: %v", err)
		}

		s.replace(s.nodes[1], current)
		expectID(`"long"`, 2)
	})
}
