package console

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

var partitions = flag.Int("partitions", 0, "measure the pages of a broker with so many partitions")

func get(t *testing.T, address string) (*http.Response, string) {
	t.Helper()
	resp, err := http.Get(address)
	kit.Must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	kit.Must(t, err)
	return resp, string(body)
}

// TestScale reports how long the console's pages take to load with many partitions, half of them in
// one topic. It sets no limits, because the times depend on the machine.
func TestScale(t *testing.T) {
	if *partitions == 0 {
		t.Skip("measure with -partitions 10000")
	}
	s := kit.Start(t, kit.Options{Ours: true, Extra: withConsole()})
	base := consoleURL(t, s)
	kit.CreateTopic(t, s.Addr, "big", *partitions/2)
	for i := range *partitions / 100 {
		kit.CreateTopic(t, s.Addr, fmt.Sprint("topic-", i), 50)
	}
	var records []*kgo.Record
	var offsets kadm.Offsets
	for i := range int32(*partitions / 2) {
		records = append(records, &kgo.Record{Topic: "big", Partition: i % 200, Value: []byte("value")})
		offsets.AddOffset("big", i, 0, -1)
	}
	c := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	kit.Produce(t, c, records...)
	kit.Eventually(t, func() error { return kadm.NewClient(c).CommitAllOffsets(kit.Context(t), "readers", offsets) })
	measure(t, base, "/", "/topics", "/topic?name=big", "/topic/records?name=big", "/groups", "/group?name=readers", "/brokers")

	target := kit.Start(t, kit.Options{Ours: true, Extra: withConsole()})
	kit.MustTool(t, "mirror", "create", "dr", "--bootstrap-server", target.Addr, "--source", s.Addr, "--topics", ".*")
	measure(t, consoleURL(t, target), "/mirrors", "/mirror?name=dr", "/mirror/topic?name=dr&topic=big&sort-partitions=-Lag")
}

func measure(t *testing.T, base string, paths ...string) {
	// Load pages at a human pace, so that the console's rate limits add no delay.
	pace := time.Tick(200 * time.Millisecond)
	for _, path := range paths {
		var times []time.Duration
		var size int
		for range 9 {
			<-pace
			began := time.Now()
			resp, body := get(t, base+path)
			times, size = append(times, time.Since(began).Round(100*time.Microsecond)), len(body)
			if resp.StatusCode != http.StatusOK || size >= 180_000 {
				t.Fatalf("%s: status %d, %d bytes", path, resp.StatusCode, size)
			}
		}
		t.Logf("%-24s %6d bytes, first %v, median %v", path, size, times[0], slices.Sorted(slices.Values(times))[4])
	}
}
