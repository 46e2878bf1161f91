package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestConsumeAndProduceWorkWithApacheKafka(t *testing.T) {
	t.Parallel()
	apache := kit.Start(t, kit.Options{Apache: true, Extra: compacting})
	kit.CreateTopic(t, apache.Addr, "orders", 3)
	run := func(stdin, command, options string) string {
		result := kit.Tool(kit.Context(t), t, stdin, command, append(strings.Fields(options), "--bootstrap-server", apache.Addr)...)
		if result.Code != 0 {
			t.Fatalf("%s %s failed: %s", command, options, result.Stderr)
		}
		return result.Stdout
	}
	var lines, all strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&lines, `{"key":"k%d","value":%[1]d,"timestamp":"%ds"}`+"\n", i, 20_000-i)
		fmt.Fprintln(&all, i)
	}
	run(lines.String(), "produce", "orders --input json")
	producer := kit.Client(t, apache.Addr, kgo.TransactionalID("t"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, &kgo.Record{Topic: "orders", Value: []byte("aborted")})
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryAbort))
	kit.Until(t, "the transaction has ended", func() bool {
		return strings.Contains(run("", "consume", "orders --uncommitted --last 1 --output table"), "(aborted)")
	})
	run(run("", "consume", "orders --output json"), "produce", "copy --input json")
	for options, want := range map[string]string{
		"orders":                                 all.String(),
		"copy":                                   all.String(),
		"orders --last 2":                        "19998\n19999\n",
		"orders --last 2 --where value<5":        "3\n4\n",
		"orders --from 2h --where value%5000==0": "15000\n",
	} {
		if got := run("", "consume", options); got != want {
			t.Errorf("consume %s prints %d bytes, %.50q; want %d bytes, %.50q", options, len(got), got, len(want), want)
		}
	}
}
