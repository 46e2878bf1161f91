package perf

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestLatencySummaryRoundsPercentilesDown(t *testing.T) {
	var latencies []time.Duration
	for ms := 999; ms >= 0; ms-- {
		latencies = append(latencies, time.Duration(ms)*time.Millisecond+750*time.Microsecond)
	}
	want := "Avg latency: 500.2500 ms\nPercentiles: 50th = 500, 99th = 990, 99.9th = 999\n"
	if got := latencySummary(latencies); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRecordOfAnotherProducerIsNoResult(t *testing.T) {
	sent := kgo.StringRecord("A")
	for _, received := range [][]*kgo.Record{{kgo.StringRecord("B")}, {kgo.KeyStringRecord("key", "A")}, {sent, sent}} {
		if checkReceived(sent, received) == nil {
			t.Errorf("got no error for %d records that begin with %+v", len(received), received[0])
		}
	}
}
