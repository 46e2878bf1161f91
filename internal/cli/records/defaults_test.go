package records

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/stored"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const itemSchema = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`

// withoutRegistry returns the cluster as a user knows it who gives only --bootstrap-server.
func (c cluster) withoutRegistry() cluster {
	c.registry = ""
	return c
}

func TestInputThatIsNotTextIsRefusedUnlessItIsRaw(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{})
	c.run(ProduceCommand(), "Bonn\nK\xf6ln\n", "t", 1, "line 2 ", "byte 0xF6 is not valid UTF-8", "--input raw", "Wrote 1 record ")
	c.run(ProduceCommand(), "a\x00\n\x00", "t", 1, "line 1 ", "zero byte", "Wrote 0")
	c.produce("\ufeffK\xf6ln\r\x00\r\n\n", "t --input raw", "Wrote 2")
	c.wantLines("t --value-as hex", "426f6e6e|efbbbf4bf66c6e0d000d||")
}

func TestACopyKeepsEveryByte(t *testing.T) {
	c := start(t)
	c.register("t-value", schema.Protobuf, `syntax = "proto3"; message M { string a = 1; }`)
	c.register("json-value", schema.JSON, `{"type":"object"}`)
	c.register("t-key", schema.Avro, itemSchema)
	kit.CreateTopic(t, c.Addr(), "t", 1, "retention.ms", "-1")
	bytesOf := func(text string) []byte { return kit.MustGet(hex.DecodeString(strings.ReplaceAll(text, " ", ""))) }
	var records []*kgo.Record
	for _, data := range [][]byte{
		bytesOf("0000000001 00 0a0178"),               // nothing unusual
		bytesOf("0000000001 00 0a0178 1203616263"),    // a field that the schema lacks
		bytesOf("0000000001 0200 0a00"),               // a long form of the message's index, and a default value
		[]byte("\x00\x00\x00\x00\x02{ \"a\":  1 }\n"), // white space with a schema
		bytesOf("0000000003 8400 6162 ff"),            // a padded length, and a byte after the end
		[]byte("{\n  \"id\": 1\n}"), []byte(" 12\r\n"), []byte("\t\"a\" "), []byte("null\n"),
	} {
		records = append(records, &kgo.Record{Topic: "t", Key: data, Value: data, Headers: []kgo.RecordHeader{{Key: "h", Value: data}}})
	}
	records = append(records, &kgo.Record{Topic: "t", Value: bytesOf("0a0178"), Headers: []kgo.RecordHeader{
		{Key: framing.ValueHeader, Value: bytesOf("0000000001 00")}, {Key: "later"},
	}})
	kit.Produce(t, kit.Client(t, c.Addr()), records...)
	c.wantCopy("t", int64(len(records)))

	lines := strings.Split(c.run(ConsumeCommand(), "", "t --output json", 0), "\n")
	if strings.Contains(lines[0], "_raw") {
		t.Errorf("a record that needs no raw bytes has them: %s", lines[0])
	}
	edit := strings.NewReplacer(`{"a":"x"}`, `{"a":"y"}`, `{"id":1}`, `{"id":2}`)
	c.produce(edit.Replace(lines[1]+"\n"+lines[5]), "edited --input json")
	c.wantLines("edited", `{"a":"y"}|{"id":2}|`)
}

func TestOnlyAnOptionGivesACopyAnotherSchema(t *testing.T) {
	c := start(t)
	c.register("old-value", schema.Avro, itemSchema)
	c.register("new-value", schema.Avro, strings.Replace(itemSchema, "Order", "Sale", 1))
	for _, topic := range []string{"plain", "old"} {
		c.produce(`{"item":"tea"}`, topic)
		line := c.run(ConsumeCommand(), "", topic+" --output json", 0)
		c.run(ProduceCommand(), line, "new --input json", 1, "--value-as schema", "Wrote 0")
		c.produce(line, "new --input json --value-as schema")
	}
	c.produce(c.run(ConsumeCommand(), "", "old --output json", 0), "new --input json --value-schema 1")
	c.wantLines("new --value-as hex", "000000000206746561|000000000206746561|000000000106746561|")
}

func TestASmallTimestampIsRefusedUnlessTheRecordHasIt(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{})
	kit.CreateTopic(t, c.Addr(), "t", 1, "retention.ms", "-1")
	kit.CreateTopic(t, c.Addr(), "t-copy", 1, "retention.ms", "-1")
	c.run(ProduceCommand(), `{"offset":0,"timestamp":1896112800,"value":1}`, "t --input json", 1, "may be in seconds", "Wrote 0")
	c.produce(`{"timestamp":1896112800,"timestamp_format":"ms","value":1}`, "t --input json")
	c.wantCopy("t", 1)
}

func TestTheSchemasOfTheClusterAreUsedWithoutTheirAddress(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{SchemaRegistry: true, Properties: map[string]string{"schema.registry.topic": "catalog"}})
	user := c.withoutRegistry()
	user.produce("before any schema", "plain")
	c.register("t-value", schema.Avro, itemSchema)
	c.register("t-key", schema.Avro, `"string"`)
	user.produce(`{"item":"ab"}`, "t --key k", "version 1 of t-value", "version 1 of t-key")
	user.run(ProduceCommand(), "milk", "t", 1, "does not fit schema 1")
	user.wantLines("t --value-as hex", "0000000001046162|")
	user.wantLines(`t --where key == "k" && value contains "ab"`, `{"item":"ab"}|`)
	user.produce("text", "plain")
	user.wantLines("plain", "before any schema|text|")
}

func TestAUserWhoMayNotReadTheSchemasWritesNoPlainTextByMistake(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{SchemaRegistry: true, Properties: map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
		"schema.registry.authentication": "optional",
	}})
	c.register("t-value", schema.Avro, itemSchema)
	c.produce(`{"item":"ab"}`, "t")
	c.allow("User:other", kadm.OpAll, "_schemas")
	user := c.withoutRegistry()
	user.run(ProduceCommand(), `{"item":"milk"}`, "t", 1, "may not read its topic _schemas", "--registry URL", "Wrote 0")
	user.run(ConsumeCommand(), "", `t --where value contains "ab"`, 1, "--registry URL", "may be incomplete")
	user.produce("text", "plain --key k")
	user.wantLines("plain", "text|")
	c.register("plain-key", schema.Avro, `"string"`)
	user.run(ProduceCommand(), "text", "plain --key k", 1, "may not read its topic _schemas", "Wrote 0")
	user.produce("text", "plain --key k --key-as text --value-as text")

	// The broker does not tell whether a topic that the user may not see has a subject.
	c.allow("User:other", kadm.OpAll, "secret")
	if _, err := stored.Registry(t.Context(), scan.Through(kit.Client(t, c.Addr())), "secret", time.Minute); err == nil {
		t.Error("the user has learned that the topic has no subject")
	}
}

func TestAGuessedTypeNeverDecidesAFilter(t *testing.T) {
	c := start(t)
	c.produce("1065353216", "int --value-as integer") // These bytes are also the float 1.
	c.run(ConsumeCommand(), "", "int --where value == 1065353216", 1, "--value-as", "may be incomplete")
	c.run(ConsumeCommand(), "", "int --where value < 5", 1, "--value-as")
	c.wantLines("int --value-as integer --where value == 1065353216", "1065353216|")
	c.wantLines("int --where value > 0", "1|")

	c.produce("K\xf6ln", "latin --input raw")
	c.run(ConsumeCommand(), "", `latin --where value contains "ln"`, 1, "--value-as")
	c.produce("1768054353", "seconds --value-as integer") // These bytes are also the text ib^Q.
	c.run(ConsumeCommand(), "", "seconds --where value == 1768054353", 1, "--value-as")
	c.wantLines("seconds --where value == 5", "")
	c.wantLines(`seconds --where value != "ib^Q" || value contains "1"`, "")
	c.produce("12.5\n2000\nfail", "texts")
	c.wantLines("texts --where value < 100", "12.5|")
	c.run(ConsumeCommand(), "", "texts --where value > 100", 1, "--value-as", "offset 2")
	c.wantLines("texts --value-as text --where value > 100", "2000|")
	c.produce("7\n8", "small --value-as long")
	c.wantLines("small --where value == 7", "7|")

	c.register("p-value", schema.Protobuf, `syntax = "proto3";
		message Event { map<string, string> m = 1; message Paid { int32 paid = 1; } message Refunded { int32 refunded = 1; } }`)
	c.produce("00000000010400020805", "p --value-as hex") // Paid, as Python numbers it
	c.run(ConsumeCommand(), "", "p --where value.paid == 5", 1, "uncertain Protobuf type", "may be incomplete")
	c.wantCopy("p", 1)
}
