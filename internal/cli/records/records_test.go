package records

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/schema"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

type cluster struct {
	*testing.T
	*gregor.Cluster
	registry string
}

func start(t *testing.T) cluster { return startWith(t, gregor.ClusterConfig{SchemaRegistry: true}) }

// startWith starts one node, unless the config asks for more.
func startWith(t *testing.T, config gregor.ClusterConfig) cluster {
	t.Parallel()
	config.Nodes = max(1, config.Nodes)
	c, err := gregor.StartCluster(t.Context(), config)
	kit.Must(t, err)
	t.Cleanup(func() { kit.Must(t, c.Close()) })
	return cluster{t, c, c.Node(1).RegistryURL()}
}

func (c cluster) Addr() string { return c.Node(1).Addr() }

// args splits a command line at spaces. Whatever follows --where is one word.
func (c cluster) args(line string) []string {
	line, where, hasFilter := strings.Cut(line, " --where ")
	args := append(strings.Fields(line), "--bootstrap-server", c.Addr())
	if c.registry != "" {
		args = append(args, "--registry", c.registry)
	}
	if hasFilter {
		args = append(args, "--where", where)
	}
	return args
}

func (c cluster) run(command tool.Command, stdin, line string, wantCode int, wantLog ...string) string {
	c.Helper()
	code, stdout, stderr := tooltest.Run(c.T, command, stdin, c.args(line)...)
	for _, part := range append(wantLog, "") {
		if code != wantCode || !strings.Contains(stderr, part) {
			c.Fatalf("%s %s exits with %d and says %.900q, want %d and %q", command.Name, line, code, stderr, wantCode, part)
		}
	}
	return stdout
}

func (c cluster) produce(stdin, line string, wantLog ...string) {
	c.Helper()
	c.run(ProduceCommand(), stdin, line, 0, wantLog...)
}

// wantLines compares the output of consume, with a bar for each line ending.
func (c cluster) wantLines(line, want string, wantLog ...string) {
	c.Helper()
	if got := strings.ReplaceAll(c.run(ConsumeCommand(), "", line, 0, wantLog...), "\n", "|"); got != want {
		c.Errorf("consume %s prints %.300q, want %.300q", line, got, want)
	}
}

func (c cluster) register(subject string, kind schema.Type, text string) {
	client := kit.MustGet(registry.New(registry.Options{URLs: []string{c.registry}}))
	kit.Eventually(c.T, func() error {
		_, err := client.Register(c.Context(), subject, registry.Schema{Type: kind, Text: text}, false)
		return err
	})
}

// wantCopy pipes consume into produce, and compares the first partitions of both topics.
func (c cluster) wantCopy(topic string, count int64) {
	c.Helper()
	c.produce(c.run(ConsumeCommand(), "", topic+" --output json", 0), topic+"-copy --input json")
	copies := kit.ReadPartition(c.T, c.Addr(), topic+"-copy", 0, count)
	for _, r := range copies {
		r.Topic = topic
	}
	kit.SameRecords(c.T, kit.ReadPartition(c.T, c.Addr(), topic, 0, count), copies)
}

func TestConsumeChoosesByTimeCountAndFilter(t *testing.T) {
	c := start(t)
	kit.CreateTopic(t, c.Addr(), "t", 3)
	c.wantLines("t --last 5", "")
	var lines string
	for i, age := range []string{"5h", "4h", "110m", "100m", "30m", "20m"} {
		lines += fmt.Sprintf(`{"partition":%d,"timestamp":%q,"key":"k%d","value":%[3]d}`+"\n", 2-i%3, age, i)
	}
	c.produce(lines, "t --input json", "Wrote 6 records to t.")
	for options, want := range map[string]string{
		"": "0|1|2|3|4|5|", "--last 4": "2|3|4|5|", "--last 99 --first 2": "0|1|", "--from 2h --to 1h": "2|3|", "--to 1h --last 1": "3|",
		"--from 1m": "", "--partition 0,2 --offset 1": "3|5|", "--last 2 --where value < 3": "1|2|", "--where value.absent != 1": "",
	} {
		c.wantLines("t "+options, want)
	}
	c.produce(`{"partition":0,"timestamp":"90m","value":"late"}`, "t --input json")
	c.wantLines("t --from 2h --to 1h", "2|3|late|")
	for line, want := range map[string]string{
		"absent": "topic absent does not exist", "t --partition 3": "0 to 2", "t --from 1h --to 2h": "not earlier",
		"t u":                 "one word too many",
		"t --from 2020–01-01": "an en dash", "t --last -1": "0 or more", "t --where a == 1": "write value.a", "--follow": "Name a topic",
	} {
		c.run(ConsumeCommand(), "", line, 1, want)
	}
}

func TestConsumeLeavesOutAbortedRecordsAndEndsAtAnOpenTransaction(t *testing.T) {
	c := start(t)
	kit.CreateTopic(t, c.Addr(), "t", 1)
	producer := kit.Client(t, c.Addr(), kgo.TransactionalID("id"), kgo.TransactionTimeout(10*time.Minute))
	for _, value := range []string{"first", "second", "aborted", "open"} {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, &kgo.Record{Topic: "t", Value: []byte(value)})
		if value != "open" {
			kit.Must(t, producer.EndTransaction(t.Context(), value != "aborted"))
		}
	}
	c.wantLines("t", "first|second|", "An open transaction holds back newer records in partition 0")
	c.wantLines("t --last 1", "second|")
	table := c.run(ConsumeCommand(), "", "t --uncommitted --output table", 0)
	if !strings.Contains(table, "aborted  (aborted)\n") || !strings.HasSuffix(table, "open  (undecided)\n") {
		t.Errorf("the table does not mark the transactions:\n%s", table)
	}
}

func TestFollowPrintsEachNewRecordAtOnce(t *testing.T) {
	c := start(t)
	c.produce("old\nlast\n", "t", "Created topic t")
	ctx, interrupt := context.WithCancel(t.Context())
	var out kit.Buffer
	code := make(chan int, 1)
	go func() {
		code <- ConsumeCommand().Exec(ctx, c.args("t --last 1 --follow"), tool.IO{Out: &out, Err: io.Discard})
	}()
	kit.AwaitMatch(t, out.String, "^last\n$")
	c.produce("new", "t")
	kit.AwaitMatch(t, out.String, "^last\nnew\n$")
	interrupt()
	if got := kit.Receive(t, "the end of consume", code); got != tool.Interrupted {
		t.Errorf("the exit code is %d, want %d", got, tool.Interrupted)
	}
}

func TestProduceWritesWhatConsumePrints(t *testing.T) {
	c := start(t)
	kit.CreateTopic(t, c.Addr(), "t", 1)
	producer := kit.Client(t, c.Addr())
	all := [][]byte{nil, {}, []byte("null"), []byte("two\r\nlines"), []byte(`{"a": 1.0}`), {0, 0, 0, 0, 9, 0xff}, {0, 0, 0, 7}}
	for _, data := range all {
		kit.Produce(t, producer,
			&kgo.Record{Topic: "t", Key: data, Value: data, Headers: []kgo.RecordHeader{{Key: "h", Value: data}, {Key: "h"}}})
	}
	c.wantCopy("t", int64(len(all)))
}

func TestProduceReadsLinesAsPeopleSaveThem(t *testing.T) {
	c := start(t)
	for _, text := range []string{"a\n\né", "\ufeffa\r\n\r\né\r\n", "a\r\ré\r", "\xff\xfea\x00\n\x00\n\x00\xe9\x00"} {
		c.produce(text, "t", "Wrote 3 records")
		c.wantLines("t --last 3", "a||é|")
	}
	c.produce("7\tv\tw\n", `t --key-separator \t --key-as long --header a=b=c`)
	c.wantLines(`t --where key == 7 && headers.a == "b=c"`, "v\tw|")
	c.produce("\n{\n  \"partition\": 5,\n  \"timestamp\": \"30d\",\n  \"value\": {\n    \"a\": 1\n  }\n}\n", "t --input json",
		"has no partition 5", "older than retention.ms")
	c.wantLines("t --last 1", `{"a":1}|`)
}

func TestProduceNamesTheLineThatFails(t *testing.T) {
	c := start(t)
	c.run(ProduceCommand(), "a:1\nb\nc:3\n", "t --key-separator :", 1, "line 2 and the lines after it", "Wrote 1 record ")
	c.wantLines("t", "1|")
	kit.CreateTopic(t, c.Addr(), "small", 1, "cleanup.policy", "compact", "max.message.bytes", "2000")
	c.run(ProduceCommand(), strings.Repeat("a", 1990), "small --key k", 1, "line 1 has failed", "max.message.bytes", "Wrote 0")
	c.run(ProduceCommand(), "a\n", "small", 1, "needs keys")
	c.run(ProduceCommand(), "[\n{\"value\":1}\n]", "t --input json", 1, "a list", "jq -c")
	c.produce(strings.Repeat("a\n", 5000), "small --key k", "Wrote 5")
}

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"status","type":["null","string"]},
	{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
	{"name":"day","type":{"type":"int","logicalType":"date"}}]}`

func TestValuesWithASchemaAreWrittenAsPeopleMeanThem(t *testing.T) {
	c := start(t)
	c.register("t-value", schema.Avro, orderSchema)
	c.register("t-key", schema.Avro, `"string"`)
	const failed = `{"status":"FAILED","amount":125.94,"day":"2030-01-31"}`
	c.produce(failed+"\n\n"+`{"status":null,"amount":"12.34","day":"2030-02-01"}`, "t --key a1", "version 1 of t-value", "Wrote 2")
	c.wantLines(`t --where key == "a1" && value.status == "FAILED" && value.amount > 100`, failed+"|")
	c.wantLines("t --last 1 --value-as hex", "0000000001000404d2f4d602|")
	c.run(ProduceCommand(), "hello", "t", 1, "does not fit schema 1")
	c.wantCopy("t", 2)
	// In another registry the id 2 would be an order. Here it is the schema of the keys.
	c.produce(`{"value_schema":"2","value":`+failed+"}", "t --input json", "version 1 of t-value")

	c.register("p-value", schema.Protobuf, `syntax = "proto3"; message Paid { int64 n = 1; } message Refunded { int64 n = 2; }`)
	c.produce(`{"value":{"n":5}}`+"\n"+`{"value":{"n":6},"headers":{"__value_schema_id":""}}`, "p --input json --value-message Refunded")
	c.wantCopy("p", 2)

	c.registry = "http://" + tooltest.ClosedPort(t)
	c.run(ConsumeCommand(), "", "t --where value.amount > 1", 1, "may be incomplete")
	c.run(ProduceCommand(), failed, "t", 1, "cannot tell whether the values need a schema", "Wrote 0")
}

func TestAFilterFailsOnlyIfAnotherReaderCouldDecodeTheRecord(t *testing.T) {
	c := start(t)
	c.register("plain-value", schema.Avro, `"string"`)
	rules := []byte(`{"encodingRules":[{"name":"r","kind":"TRANSFORM","type":"ENCRYPT_PAYLOAD","mode":"WRITEREAD"}]}`)
	client := kit.MustGet(registry.New(registry.Options{URLs: []string{c.registry}}))
	kit.MustGet(client.Register(t.Context(), "secret-value", registry.Schema{Type: schema.Avro, Text: `"bytes"`, RuleSet: rules}, false))
	c.produce("0000000001 7f\n0000000063 00", "bad --value-as hex")
	c.run(ConsumeCommand(), "", `bad --where value == "a"`, 0, "does not fit schema 1")
	c.produce("0000000002 00", "secret --value-as hex")
	c.run(ConsumeCommand(), "", `secret --where value == "a"`, 1, "cannot execute", "may be incomplete")
}

func TestAFewLinesWithoutKeysComeBackInTheirOrder(t *testing.T) {
	c := start(t)
	kit.CreateTopic(t, c.Addr(), "t", 3)
	c.produce(strings.Repeat("a\nb\nc\nd\n", 25), "t")
	c.wantLines("t", strings.Repeat("a|b|c|d|", 25))
}

func TestProduceWritesNothingAfterALineThatIsTooLarge(t *testing.T) {
	c := start(t)
	for limit, other := range map[string]string{"max.message.bytes": "segment.bytes", "segment.bytes": "max.message.bytes"} {
		kit.CreateTopic(t, c.Addr(), limit, 1, limit, "1100000", other, "9000000")
		c.run(ProduceCommand(), "a\n"+strings.Repeat("b", 2<<20)+"\nc\n", limit, 1, "line 2 and the lines after it are not written", limit)
		c.wantLines(limit, "a|")
		c.produce(strings.Repeat(strings.Repeat("d", 50_000)+"\n", 200), limit, "Wrote 200")
	}
}

// startWithACLs starts a broker on which everyone may use a topic until it has an ACL.
func startWithACLs(t *testing.T) cluster {
	return startWith(t, gregor.ClusterConfig{Properties: map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
	}})
}

func (c cluster) allow(user string, operation kadm.ACLOperation, topic string) {
	admin := kadm.NewClient(kit.Client(c.T, c.Addr()))
	acl := kadm.NewACLs().Allow(user).AllowHosts().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(operation)
	kit.MustGet(admin.CreateACLs(c.Context(), acl))
	kit.Until(c.T, "the ACL is in effect", func() bool { return len(kit.MustGet(admin.DescribeACLs(c.Context(), acl))[0].Described) > 0 })
}

func TestMissingPermissionsAreNamed(t *testing.T) {
	c := startWithACLs(t)
	c.produce("a", "visible")
	for topic, user := range map[string]string{"visible": "User:*", "hidden": "User:other"} {
		c.allow(user, kadm.OpDescribe, topic)
		c.run(ProduceCommand(), "a", topic, 1, "needs the permission Write on topic "+topic)
		c.run(ConsumeCommand(), "", topic, 1, "needs the permission Read on topic "+topic)
	}
}
