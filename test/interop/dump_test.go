package interop

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// The sample has all codecs, null and repeated headers, and records without a timestamp.
func TestDumpTravelsToApacheKafkaAndBack(t *testing.T) {
	t.Parallel()
	ours := kit.Start(t, kit.Options{Ours: true})
	apache := kit.Start(t, kit.Options{Apache: true, Extra: compacting})
	run := func(s *kit.Server, command, topic, file string, more ...string) string {
		result := kit.Tool(kit.Context(t), t, "", command, append(more, topic, "--file", file, "--bootstrap-server", s.Addr)...)
		if result.Code != 0 {
			t.Fatalf("%s %s failed: %s", command, topic, result.Stderr)
		}
		return result.Stderr
	}
	run(ours, "load", "orders", filepath.Join(kit.Root(), "internal/cli/dump/testdata/format-1.dump"), "--no-schemas",
		"--config=deletion.protection=true", "--config=message.timestamp.type=LogAppendTime",
		"--config=message.timestamp.before.max.ms=60000")
	there, back := filepath.Join(t.TempDir(), "there"), filepath.Join(t.TempDir(), "back")
	run(ours, "dump", "orders", there)
	said := run(apache, "load", "orders", there, "--no-schemas")
	if strings.Count(said, "WARN") != 1 || !strings.Contains(said, "deletion.protection=true is left out") {
		t.Errorf("got %s, want one warning about deletion.protection", said)
	}

	producer := kit.Client(t, apache.Addr, kgo.TransactionalID("t"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, &kgo.Record{Topic: "orders", Value: []byte("aborted")})
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryAbort))
	kit.Until(t, "the transaction has ended", func() bool {
		return !strings.Contains(run(apache, "dump", "orders", back, "--overwrite"), "transaction is open")
	})
	run(ours, "load", "copy", back)
	for partition := range int32(6) {
		got := kit.ReadPartition(t, ours.Addr, "copy", partition, -1)
		for _, r := range got {
			r.Topic = "orders"
		}
		kit.SameRecords(t, kit.ReadPartition(t, ours.Addr, "orders", partition, -1), got)
	}
	settings := kit.MustTool(t, "topics", "--bootstrap-server", ours.Addr, "--describe", "--topic", "copy")
	for _, want := range []string{"retention.ms=-1", "message.timestamp.type=LogAppendTime", "message.timestamp.before.max.ms=60000"} {
		if !strings.Contains(settings, want) {
			t.Errorf("got %s, want %s", settings, want)
		}
	}
}
