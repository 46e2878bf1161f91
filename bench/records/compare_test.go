package records

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"gregor/internal/base/words"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	count  = flag.Int("records", 1_000_000, "the number of records")
	rounds = flag.Int("rounds", 3, "the number of rounds after the first, which does not count")
)

// With its defaults kcat rests for a second whenever its queue is full, and for half a second at
// the end. These settings remove both pauses.
const kcat = "kcat -C -q -e -t orders -b $BROKER -X fetch.wait.max.ms=10 -X queued.min.messages=10000000 -X queued.max.messages.kbytes=2097151"

var cases = []struct {
	name, options, other string
	oneIn                int
	goal                 float64
}{
	{"values", "", kcat, 1, 1},
	{"JSON", "--output json", kcat + " -J", 1, 1},
	{"filter", `--where 'value.status == "FAILED" && value.amount > 100'`,
		kcat + ` | jq -c 'select(.status == "FAILED" and .amount > 100)'`, 20, 3},
}

func TestMain(m *testing.M) { kit.Main(m) }

func TestConsumeBesideKcat(t *testing.T) {
	if os.Getenv("GREGOR_COMPARE") == "" {
		t.Skip("make bench-records runs this benchmark")
	}
	for _, broker := range []string{"gregor", "apache"} {
		t.Run(broker, func(t *testing.T) {
			s := kit.Start(t, kit.Options{Ours: broker == "gregor", Apache: broker == "apache", Fast: true})
			t.Setenv("BROKER", s.Addr)
			fill(t, s.Addr)
			consume := words.Command(kit.Binary(t), "consume", "orders", "--bootstrap-server", s.Addr)
			for _, c := range cases {
				times := inTurn(t, *count/c.oneIn, consume+" "+c.options, c.other)
				ratio := times[1].Seconds() / times[0].Seconds()
				t.Logf("%s: gregor consume %v, kcat %v, ratio %.1f", c.name, times[0], times[1], ratio)
				if ratio < c.goal {
					t.Errorf("%s: the goal is a ratio of %v", c.name, c.goal)
				}
			}
		})
	}
}

// fill writes orders of about 200 bytes to six partitions. The filter's fields come last.
func fill(t *testing.T, addr string) {
	kit.CreateTopic(t, addr, "orders", 6)
	producer := kit.Client(t, addr, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := 1; i <= *count; i++ {
		status := "PAID"
		if i%10 == 0 {
			status = "FAILED"
		}
		value := fmt.Appendf(nil, `{"id":%d,"customer":{"name":"customer %d","city":"Prague"},"items":[{"article":"a-%d","count":2}],`+
			`"note":"Please ring twice, and wait at the door.","status":%q,"amount":%d.5}`, i, i%9973, i%997, status, 105-i%20)
		producer.Produce(t.Context(), &kgo.Record{Topic: "orders", Key: fmt.Append(nil, "order-", i), Value: value}, nil)
	}
	kit.Must(t, producer.Flush(t.Context()))
}

type lineCounter int

func (c *lineCounter) Write(p []byte) (int, error) {
	*c += lineCounter(bytes.Count(p, []byte("\n")))
	return len(p), nil
}

// inTurn returns the median time of each command.
func inTurn(t *testing.T, wantLines int, commands ...string) (medians []time.Duration) {
	times := make([][]time.Duration, len(commands))
	for range 1 + *rounds {
		for i, command := range commands {
			var lines lineCounter
			shell := exec.CommandContext(t.Context(), "sh", "-c", command)
			shell.Stdout = &lines
			shell.Stderr = os.Stderr
			began := time.Now()
			if err := shell.Run(); err != nil || int(lines) != wantLines {
				t.Fatalf("%s printed %d lines with the error %v, want %d lines", command, lines, err, wantLines)
			}
			times[i] = append(times[i], time.Since(began).Round(time.Millisecond))
		}
	}
	for _, all := range times {
		medians = append(medians, slices.Sorted(slices.Values(all[1:]))[*rounds/2])
	}
	return medians
}
