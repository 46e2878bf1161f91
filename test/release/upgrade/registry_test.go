package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/sr"
)

// edition returns a Protobuf schema that no earlier release can parse, as the registry stores it.
func edition(fields string) sr.Schema {
	return sr.Schema{Type: sr.TypeProtobuf, Schema: "edition = \"2023\";\n\nmessage Reading {\n  string name = 1;\n" + fields + "}\n"}
}

func expectID(t *testing.T, registry *sr.Client, subject string, s sr.Schema, want int) {
	t.Helper()
	got, err := registry.CreateSchema(kit.Context(t), subject, s)
	if err != nil || got.ID != want {
		t.Fatalf("%s has the id %d and the error %v, want the id %d", s.Schema, got.ID, err, want)
	}
}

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
		expectID(t, registry, "orders-value", sr.Schema{Schema: `"int"`}, 1)
		expectID(t, registry, "readings-value", edition(""), 2)

		s.replace(s.nodes[1], old.binary)
		s.replace(s.nodes[0], current)
		expectID(t, registry, "orders-value", sr.Schema{Schema: `"int"`}, 1)
		_, err = registry.CreateSchema(kit.Context(t), "orders-value", sr.Schema{Schema: `"long"`})
		if err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
			t.Fatalf("a write through the old version must be refused: %v", err)
		}

		s.replace(s.nodes[1], current)
		expectID(t, registry, "orders-value", sr.Schema{Schema: `"long"`}, 3)
		expectID(t, registry, "readings-value", edition(""), 2)
	})
}

// TestAnOlderRegistryKeepsAnEdition rolls the registry itself back. The old release must serve the
// text that it cannot parse, keep its id, and take no version that it cannot check against it.
func TestAnOlderRegistryKeepsAnEdition(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))
		s := startNode(t, old, "schema.registry.listener="+url)
		registry, err := sr.NewClient(sr.URLs(url))
		kit.Must(t, err)
		replace := func(binary string) {
			s.replace(s.nodes[0], binary)
			kit.Eventually(t, func() error {
				_, err := registry.Subjects(kit.Context(t))
				return err
			})
		}
		replace(kit.Binary(t))
		expectID(t, registry, "readings-value", edition(""), 1)

		replace(old.binary)
		got, err := registry.SchemaByVersion(kit.Context(t), "readings-value", -1)
		if err != nil || got.ID != 1 || got.Schema.Schema != edition("").Schema {
			t.Fatalf("the old release serves %+v and the error %v, want the edition with the id 1", got, err)
		}
		unchecked := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Reading { int32 name = 1; }`}
		if got, err := registry.CreateSchema(kit.Context(t), "readings-value", unchecked); err == nil {
			t.Fatalf("the old release has stored the incompatible version %+v, want an error", got)
		}
		expectID(t, registry, "orders-value", sr.Schema{Schema: `"int"`}, 2)

		replace(kit.Binary(t))
		expectID(t, registry, "readings-value", edition(""), 1)
		expectID(t, registry, "readings-value", edition("  int32 value = 2;\n"), 3)
	})
}
