package records

import (
	"io"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/filter"
	"gregor/internal/admin/records/scan"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/protocol/record"
	registry "gregor/internal/registry/client"
	"gregor/internal/registry/serde"
	"gregor/test/kit"
)

func TestDataThatMayHaveASchemaIsNeverMissedSilently(t *testing.T) {
	const (
		long    = "\x00\x00\x00\x00\x01\x04ab" // Avro's {"s":"ab"} with the schema id 1
		uuid    = "\x00\x00\x00\x00\x01\x14Ab\x80defghij"
		neither = "\x00\x00\x00\x00\x01\x06abc"
		small   = "\x00\x00\x00\x00\x00\x00\x00\x05"
	)
	absent := kit.MustGet(registry.New(registry.Options{URLs: []string{"http://" + tooltest.ClosedPort(t)}}))
	for _, c := range []struct {
		data, where, warning string
		fails                bool
	}{
		{long, `value.s == "ab"`, "--registry URL", true},
		{long, `any(value, # == 1)`, "--registry URL", true},
		{long, `"s" in value`, "--registry URL", true},
		{uuid, `has(value.s)`, "--registry URL", true},
		{neither, `value == 5`, "add --registry", true},
		{long, `value == 5`, "--value-as long", true},
		{uuid, `key.id == 5`, "--value-as UUID", false},
		{small, `value.s == "ab"`, "", false},
	} {
		for _, schemas := range []*serde.Serde{nil, serde.New(absent)} {
			decoder := kit.MustGet(codec.NewDecoder(t.Context(), schemas, "t", "", ""))
			decoder.AllowAbsentRegistry()
			_, value := decoder.Decode(record.Record{Value: []byte(c.data)})
			decoder.Close()
			var log strings.Builder
			g := gaps{log: &log, beforeWarning: func() error { return nil }, hasGuessed: map[string]bool{}}
			g.filter = kit.MustGet(filter.Compile(c.where, time.Now()))
			g.check(&scan.Record{}, "value", &value)
			g.check(&scan.Record{}, "value", &value)
			isWarned := strings.Contains(log.String(), c.warning) && strings.Count(log.String(), "WARN") == min(len(c.warning), 1)
			if g.result() != nil != c.fails || !isWarned {
				t.Errorf("%q with %s gives %v and the warnings %q, want a failure: %v, and %q once",
					c.data, c.where, g.result(), &log, c.fails, c.warning)
			}
		}
	}
}

func TestAKeyThatIsNotUsedGetsNoWarning(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{})
	c.produce("1700000000000:v\n", "t --key-separator : --key-as long")
	c.produce("\x00\x00\x00\x00\x01\x06abc:v\n", "t --key-separator : --input raw")
	for options, want := range map[string]bool{"": false, " --where value>5": false, " --output json": true} {
		var log strings.Builder
		code := ConsumeCommand().Exec(t.Context(), c.args("t"+options), tool.IO{Out: io.Discard, Err: &log})
		if code != 0 || strings.Contains(log.String(), "--key-as long") != want || strings.Contains(log.String(), "--key-as text") != want {
			t.Errorf("consume%s exits with %d and says %q, want 0 and two warnings: %v", options, code, &log, want)
		}
	}
	var log strings.Builder
	ConsumeCommand().Exec(t.Context(), c.args("t --where key>5"), tool.IO{Out: io.Discard, Err: &log})
	if !strings.Contains(log.String(), "--key-as long") {
		t.Errorf("a filter on the key says %q, want a warning of the guess", &log)
	}
}
