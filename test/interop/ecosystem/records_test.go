package ecosystem

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// numbers returns the numbers from first up to, but without, end.
func numbers(first, end int) (values []string) {
	for n := first; n < end; n++ {
		values = append(values, strconv.Itoa(n))
	}
	return values
}

// spread returns a record for each value, in all partitions in turn.
func spread(topic string, values []string) (records []*kgo.Record) {
	for i, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: []byte(value)})
	}
	return records
}

// output reads the committed records of a topic that a program writes.
type output struct {
	t      *testing.T
	topic  string
	client *kgo.Client
	values []string
	ended  int // the number of partitions that were read up to endMark
}

const endMark = "end of the test"

func (c cluster) output(topic string) *output {
	return &output{t: c.t, topic: topic, client: c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))}
}

// poll reads what has arrived. The client retries after errors, so they only explain a long wait.
func (o *output) poll() error {
	ctx, cancel := context.WithTimeout(o.t.Context(), 200*time.Millisecond)
	defer cancel()
	fetches := o.client.PollFetches(ctx)
	for _, r := range fetches.Records() {
		if string(r.Value) == endMark {
			o.ended++
		} else {
			o.values = append(o.values, string(r.Value))
		}
	}
	return fetches.Err()
}

// await waits until the writer has committed at least count records.
func (o *output) await(writer *kit.Process, count int) {
	o.t.Helper()
	await(o.t, writer, func() error {
		err := o.poll()
		if len(o.values) < count {
			return fmt.Errorf("%s has %d records, want %d (last fetch: %v)", o.topic, len(o.values), count, err)
		}
		return nil
	})
}

// all returns every value of the topic. It appends a mark to each partition and reads up to that,
// so it misses no surplus record, and fails if a transaction stays open.
func (o *output) all() []string {
	o.t.Helper()
	o.ended = 0
	kit.Produce(o.t, o.client, spread(o.topic, slices.Repeat([]string{endMark}, partitions))...)
	kit.Eventually(o.t, func() error {
		err := o.poll()
		if o.ended < partitions {
			return fmt.Errorf("only %d partitions of %s can be read to their end (last fetch: %v)", o.ended, o.topic, err)
		}
		return nil
	})
	return o.values
}

// expectValues checks that got has each value exactly as often as want, in any order.
func expectValues(t *testing.T, what string, got, want []string) {
	t.Helper()
	surplus := map[string]int{}
	for _, value := range got {
		surplus[value]++
	}
	for _, value := range want {
		surplus[value]--
	}
	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	t.Logf("%s: %d records", what, len(got))
	if len(surplus) > 0 {
		t.Errorf("%s: want %d records; these are surplus, or missing if negative: %.500s", what, len(want), fmt.Sprint(surplus))
	}
}
