package registry

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// confluentRecord returns the _schemas record that Confluent's registry writes for a schema
// version.
func confluentRecord(subject string, version, id int, schema string) *kgo.Record {
	return &kgo.Record{
		Topic: "_schemas",
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, version),
		Value: fmt.Appendf(nil, `{"subject":%q,"version":%d,"id":%d,"schema":%q,"deleted":false}`, subject, version, id, schema),
	}
}

func noopRecord() *kgo.Record {
	return &kgo.Record{Topic: "_schemas", Key: []byte(`{"keytype":"NOOP","magic":0}`)}
}

func TestTopicIsTakenOverWhenTheOtherRegistryHasStopped(t *testing.T) {
	t.Parallel()
	c := startRegistries(t, kit.ClusterOptions{Extra: []string{"group.initial.rebalance.delay.ms=0"}})
	addr := c.Nodes[0].Addr
	kit.CreateTopic(t, addr, "_schemas", 1, "cleanup.policy", "compact")
	other := kit.Client(t, addr, kgo.ConsumerGroup("schema-registry"), kgo.GroupProtocol("sr"), kgo.ConsumeTopics("_schemas"))
	kit.Until(t, "the other registry is in its group", func() bool {
		_, generation := other.GroupMetadata()
		return generation > 0
	})
	damaged := &kgo.Record{Topic: "_schemas", Key: []byte("{"), Value: []byte("}")}
	kit.Produce(t, other, noopRecord(), damaged, confluentRecord("orders", 1, 41, numbered(1)))
	for _, url := range c.urls {
		if got := url.must(t, "POST", "/subjects/orders/versions", numbered(1)); got.ID != 41 {
			t.Errorf("%s gives the other registry's schema the id %d, want 41", url, got.ID)
		}
		got, _ := url.ask("POST", "/subjects/orders/versions", numbered(2))
		if got.ErrorCode != 42205 || !strings.Contains(got.Message, "group schema-registry") {
			t.Errorf("%s answers %+v while the other registry is active, want 42205", url, got)
		}
	}
	other.Close()
	for i, url := range c.urls {
		if got := url.must(t, "POST", "/subjects/orders/versions", numbered(2+i)); got.ID != 42+i || got.Version != 2+i {
			t.Errorf("%s answers %+v, want the id %d", url, got, 42+i)
		}
	}
}

func TestIDIsNotGivenAgainAfterDeletionCompactionAndRestart(t *testing.T) {
	t.Parallel()
	url := endpoint(fmt.Sprint("http://127.0.0.1:", kit.FreePort(t)))
	node := kit.Start(t, kit.Options{Ours: true, Extra: []string{"schema.registry.listener=" + string(url), "log.cleaner.backoff.ms=20"}})
	kit.CreateTopic(t, node.Addr, "_schemas", 1, "cleanup.policy", "compact", "segment.ms",
		"1", "delete.retention.ms", "0", "min.cleanable.dirty.ratio", "0")
	deleted := url.must(t, "POST", "/subjects/gone/versions", numbered(1))
	url.must(t, "DELETE", "/subjects/gone", "")
	url.must(t, "DELETE", "/subjects/gone?permanent=true", "")
	producer := kit.Client(t, node.Addr)
	kit.Until(t, "compaction has removed the schema and its tombstone", func() bool {
		last := noopRecord()
		kit.Produce(t, producer, last)
		left := kit.ReadPartition(t, node.Addr, "_schemas", 0, last.Offset+1)
		return !slices.ContainsFunc(left, func(r *kgo.Record) bool { return strings.Contains(string(r.Key), `"SCHEMA"`) })
	})
	node.Kill()
	node.Restart(t)
	if got := url.must(t, "POST", "/subjects/new/versions", numbered(2)); got.ID <= deleted.ID {
		t.Fatalf("a new schema has the id %d, and the deleted one had %d", got.ID, deleted.ID)
	}
}
