package dump

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/client"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const dayMs = 24 * 60 * 60 * 1000

// site is a cluster against which a test runs the commands.
type site struct {
	*gregor.Cluster
	t        *testing.T
	addr     string
	kafka    *kgo.Client
	admin    *kadm.Client
	registry *client.Client
	url      string
}

func start(t *testing.T, config gregor.ClusterConfig, options ...kgo.Opt) *site {
	config.Nodes = max(config.Nodes, 1)
	s := &site{t: t, Cluster: kit.MustGet(gregor.StartCluster(kit.Context(t), config))}
	t.Cleanup(func() { kit.Must(t, s.Close()) })
	s.addr = s.Addrs()[0]
	s.kafka = kit.Client(t, s.addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	s.admin = kadm.NewClient(s.kafka)
	if config.SchemaRegistry {
		s.url = s.RegistryURLs()[0]
		s.registry = kit.MustGet(client.New(client.Options{URLs: []string{s.url}}))
	}
	return s
}

func startBroker(t *testing.T, properties ...string) *site {
	return start(t, gregor.ClusterConfig{Properties: tool.KeyValues(properties)})
}

type outcome struct {
	t      *testing.T
	code   int
	output string
}

func (s *site) run(ctx context.Context, c tool.Command, topic, file string, more ...string) outcome {
	var output kit.Buffer
	args := append([]string{topic, "--file", file, "--bootstrap-server", strings.Join(s.Addrs(), ",")}, more...)
	code := c.Exec(ctx, args, tool.IO{In: strings.NewReader(""), Out: &output, Err: &output})
	return outcome{s.t, code, output.String()}
}

func (s *site) dump(topic, file string, more ...string) outcome {
	return s.run(kit.Context(s.t), Command(), topic, file, more...)
}

func (s *site) load(topic, file string, more ...string) outcome {
	return s.run(kit.Context(s.t), LoadCommand(), topic, file, more...)
}

// exits checks the exit code and parts of the output. A part that begins with ! must be absent.
func (o outcome) exits(code int, parts ...string) {
	o.t.Helper()
	o.t.Log(o.output)
	if o.code != code {
		o.t.Fatalf("got exit code %d, want %d", o.code, code)
	}
	for _, part := range parts {
		if text, isUnwanted := strings.CutPrefix(part, "!"); strings.Contains(o.output, text) == isUnwanted {
			o.t.Errorf("the output does not match %q", part)
		}
	}
}

func (s *site) create(topic string, partitions int, settings ...string) {
	kit.CreateTopic(s.t, s.addr, topic, partitions, settings...)
}

func (s *site) produce(topic string, partition int32, b record.Batch) {
	kit.Eventually(s.t, func() error {
		to := request.Topic{Name: topic, ID: kit.MustGet(request.Metadata(s.t.Context(), s.kafka, topic)).Topics[0].TopicID}
		_, err := request.Produce(s.t.Context(), s.kafka, to, partition, b, time.Minute)
		return err
	})
}

func (s *site) read(topic string, partition int32) []*kgo.Record {
	return kit.ReadPartition(s.t, s.addr, topic, partition, -1)
}

// has checks that a partition has exactly these records.
func (s *site) has(topic string, partition int32, records ...record.Record) {
	s.t.Helper()
	var want []*kgo.Record
	for i, r := range records {
		want = append(want, &kgo.Record{
			Topic: topic, Partition: partition, Offset: int64(i), Timestamp: time.UnixMilli(r.Timestamp), Key: r.Key, Value: r.Value,
		})
		for _, h := range r.Headers {
			want[i].Headers = append(want[i].Headers, kgo.RecordHeader(h))
		}
	}
	kit.SameRecords(s.t, want, s.read(topic, partition))
}

func (s *site) lacks(topic string) {
	s.t.Helper()
	if kit.MustGet(request.Metadata(s.t.Context(), s.kafka, topic)).Topics[0].ErrorCode == 0 {
		s.t.Errorf("topic %s exists, want none", topic)
	}
}

// hasSettings checks all of a topic's own settings.
func (s *site) hasSettings(topic string, want ...string) {
	s.t.Helper()
	got := map[string]string{}
	for _, c := range kit.MustGet(s.admin.DescribeTopicConfigs(s.t.Context(), topic))[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			got[c.Key] = c.MaybeValue()
		}
	}
	same(s.t, "the settings of "+topic, got, tool.KeyValues(want))
}

func same(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func newPath(t *testing.T) string { return filepath.Join(t.TempDir(), "orders.dump") }

func clientConfig(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	kit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return "--command-config=" + path
}

func batchOf(codec record.Codec, records ...record.Record) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for _, r := range records {
		b.Append(r.Timestamp, r.Key, r.Value, r.Headers...)
	}
	return b.Build()
}

// randomRecords returns records that cannot be compressed.
func randomRecords(count, valueBytes int, ageMs int64) []record.Record {
	records := make([]record.Record, count)
	for i := range records {
		records[i] = record.Record{Timestamp: time.Now().UnixMilli() - ageMs, Key: fmt.Append(nil, i), Value: make([]byte, valueBytes)}
		rand.Read(records[i].Value)
		records[i].Value[0] = 'v'
	}
	return records
}

// original describes a topic that keeps its records for ever, unless the settings say otherwise.
func original(partitions int32, settings ...string) dumpfile.Header {
	return dumpfile.Header{
		Topic: "orders", CreatedMs: time.Now().UnixMilli(), Partitions: partitions, ReplicationFactor: 1,
		Settings: tool.KeyValues(settings), Defaults: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1"},
	}
}

// fileOf writes a dump in which every partition has the same batches.
func fileOf(t *testing.T, h dumpfile.Header, batches ...record.Batch) string {
	file := kit.MustGet(os.Create(newPath(t)))
	w := kit.MustGet(dumpfile.NewWriter(file, h))
	for partition := range h.Partitions {
		for _, b := range batches {
			kit.Must(t, w.Batch(partition, b))
		}
	}
	kit.Must(t, w.Finish(dumpfile.Catalog{}))
	kit.Must(t, file.Close())
	return file.Name()
}
