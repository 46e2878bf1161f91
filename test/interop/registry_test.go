package interop

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// registryBroker is a broker with its schema registry.
type registryBroker struct {
	t         *testing.T
	addr, url string
}

func startRegistryBroker(t *testing.T) registryBroker {
	url := fmt.Sprintf("http://127.0.0.1:%d", kit.FreePort(t))
	s := kit.Start(t, kit.Options{
		Ours: true, Extra: []string{"schema.registry.listener=" + url, "num.partitions=1", "group.initial.rebalance.delay.ms=0"},
	})
	return registryBroker{t, s.Addr, url}
}

// runClient runs one of the client programs in test/interop/registry.
func (b registryBroker) runClient(env []string, interpreter, program, action string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 3*kit.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, interpreter, "registry/"+program, action, b.addr, b.url)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.t.Fatalf("%s %s: %v\n%s", program, action, err, out)
	}
}

// echo checks the line that the console consumer prints for a topic's first record. It then sends
// that line back to the topic with the console producer.
func (b registryBroker) echo(format, topic, want string, properties ...string) {
	b.t.Helper()
	args := []string{"--bootstrap-server", b.addr, "--topic", topic, "--property", "schema.registry.url=" + b.url}
	got := kit.MustTool(b.t, "kafka-"+format+"-console-consumer", append(args, "--partition=0", "--from-beginning", "--max-messages=1")...)
	if got != want+"\n" {
		b.t.Fatalf("%s: the console consumer prints %q, want %q", topic, got, want)
	}
	for _, property := range properties {
		args = append(args, "--property", property)
	}
	if r := kit.Tool(b.t.Context(), b.t, got, "kafka-"+format+"-console-producer", args...); r.Code != 0 || r.Stderr != "" {
		b.t.Fatalf("%s: the console producer: %+v", topic, r)
	}
}

// Confluent's Python serializers and the console tools must read each other's records. The schemas
// use references. The schema id is tested both as a prefix of the value and in a record header.
func TestRegistryWithPython(t *testing.T) {
	t.Parallel()
	python := confluentPython(t)
	b := startRegistryBroker(t)
	b.runClient(nil, python, "serializers.py", "write")
	for format, want := range map[string]string{
		"avro":        `{"item":{"string":"Käse"},"price":{"cents":250,"currency":"EUR"}}`,
		"protobuf":    `{"item":"Käse","price":{"cents":"250"},"soldAt":"1970-01-02T00:00:00Z"}`,
		"json-schema": `{"item":"Käse","price":{"cents":250,"currency":"EUR"}}`,
	} {
		const message = "value.schema.full.name=shop.Sales.Order"
		b.echo(format, format+"-prefix", want, message)
		b.echo(format, format+"-header", want, message,
			"value.schema.id.serializer=io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer")
	}
	b.runClient(nil, python, "serializers.py", "read")
}

// KafkaJS and the console tools must read each other's records. Protobuf is the exception: KafkaJS
// omits the message indexes of Confluent's wire format, so only KafkaJS reads those records back.
func TestRegistryWithJavaScript(t *testing.T) {
	t.Parallel()
	env := []string{"NODE_PATH=" + nodeModules(t, "registry")}
	b := startRegistryBroker(t)
	b.runClient(env, "node", "kafkajs.js", "write")
	for _, format := range []string{"avro", "json-schema"} {
		b.echo(format, format, `{"price":{"cents":250}}`)
	}
	b.runClient(env, "node", "kafkajs.js", "read")
}

// nodeModules returns a directory with the packages of the package-lock.json in project.
func nodeModules(t *testing.T, project string) string {
	t.Helper()
	home, err := reference.Home()
	succeed(t, err)
	lock, err := os.ReadFile(filepath.Join(project, "package-lock.json"))
	succeed(t, err)
	dir := filepath.Join(home, fmt.Sprintf("npm-%.6x", sha256.Sum256(lock)))
	if _, err := os.Stat(filepath.Join(dir, "complete")); err != nil {
		succeed(t, os.RemoveAll(dir))
		succeed(t, os.CopyFS(dir, os.DirFS(project)))
		install := exec.CommandContext(t.Context(), "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier")
		install.Dir = dir
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("npm ci: %v (Node.js with npm is needed)\n%s", err, out)
		}
		succeed(t, os.WriteFile(filepath.Join(dir, "complete"), nil, 0o644))
	}
	return filepath.Join(dir, "node_modules")
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The test uses franz-go's schema registry client for the whole life cycle of a subject. It also
// checks that franz-go encodes a record in the same wire format as the console producer.
func TestRegistryWithFranzGo(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := startRegistryBroker(t)
	c, err := sr.NewClient(sr.URLs(b.url), sr.HTTPClient(&http.Client{Timeout: kit.Patience}))
	succeed(t, err)
	money, err := c.CreateSchema(ctx, "shop/money", sr.Schema{
		Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Money { int32 cents = 1; }`,
	})
	succeed(t, err)
	order, err := c.CreateSchema(ctx, "orders-value", sr.Schema{
		Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; import "money.proto"; message Unused {} message Order { Money price = 1; }`,
		References: []sr.SchemaReference{{Name: "money.proto", Subject: money.Subject, Version: money.Version}},
	})
	succeed(t, err)
	if found, err := c.LookupSchema(ctx, order.Subject, order.Schema); err != nil || found.ID != order.ID {
		t.Errorf("the lookup gives %+v, %v; want id %d", found, err, order.ID)
	}
	if referrers, err := c.SchemaReferences(ctx, money.Subject, 1); err != nil || len(referrers) != 1 || referrers[0].ID != order.ID {
		t.Errorf("the referrers are %+v, %v; want id %d", referrers, err, order.ID)
	}

	value, err := new(sr.ConfluentHeader).AppendEncode(nil, order.ID, []int{1})
	succeed(t, err)
	value = append(value, "\x0a\x02\x08\x07"...)
	kit.CreateTopic(t, b.addr, "orders", 1)
	kit.Produce(t, kit.Client(t, b.addr), &kgo.Record{Topic: "orders", Value: value})
	b.echo("protobuf", "orders", `{"price":{"cents":7}}`, "value.schema.full.name=Order")
	if got := kit.ReadPartition(t, b.addr, "orders", 0, 2)[1].Value; !slices.Equal(got, value) {
		t.Errorf("the console producer writes %x, want %x", got, value)
	}

	changed := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Money { string cents = 1; }`}
	for level, want := range map[sr.CompatibilityLevel]bool{sr.CompatFull: false, sr.CompatNone: true} {
		succeed(t, c.SetCompatibility(ctx, sr.SetCompatibility{Level: level}, money.Subject)[0].Err)
		if got, err := c.CheckCompatibility(ctx, money.Subject, -1, changed); err != nil || got.Is != want {
			t.Errorf("at %v the check gives %+v, %v; want %v", level, got, err, want)
		}
	}
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		_, err := c.DeleteSubject(ctx, order.Subject, how)
		succeed(t, err)
	}
	if all, err := c.AllSchemas(ctx); err != nil || len(all) != 1 || all[0].ID != money.ID {
		t.Errorf("after the deletion there are %+v, %v; want only id %d", all, err, money.ID)
	}
}
