package share

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
)

// consumer is a member of the group with an open session.
type consumer struct {
	*Session
	f          *fixture
	request    Fetch
	disconnect func()
}

// join opens a share session for partition t0 and any further given partitions.
func (f *fixture) join(member string, more ...ident.TopicIDPartition) *consumer {
	f.t.Helper()
	conn, disconnect := context.WithCancel(f.t.Context())
	s, err := f.manager.Session(conn, group, member, OpenEpoch)
	if err != nil {
		f.t.Fatalf("opening the session of %s: %v", member, err)
	}
	s.Update(append([]ident.TopicIDPartition{t0}, more...), nil)
	request := Fetch{
		MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500, Check: func(ident.TopicIDPartition) error { return nil },
	}
	return &consumer{s, f, request, disconnect}
}

// fetch waits for records. It checks that the returned batches contain every acquired offset.
func (c *consumer) fetch(wait time.Duration) []Fetched {
	ctx, stop := context.WithTimeout(context.Background(), wait)
	defer stop()
	all := c.Fetch(ctx, c.request)
	for _, got := range all {
		checkRecords(c.f.t, got)
	}
	return all
}

// recordsIn decodes batches. It returns the data records, and the offsets of the transaction
// markers.
func recordsIn(t *testing.T, batches []byte) (records []record.Record, markers []int64) {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			t.Errorf("got %v, want whole batches", err)
			break
		}
		batches = rest
		for r, err := range b.Records() {
			switch {
			case err != nil:
				t.Errorf("the batch at offset %d: %v", b.BaseOffset(), err)
			case b.IsControl():
				markers = append(markers, r.Offset)
			default:
				r.Headers = slices.Clone(r.Headers) // the iterator reuses the slice
				records = append(records, r)
			}
		}
	}
	return records, markers
}

func checkRecords(t *testing.T, got Fetched) {
	records, markers := recordsIn(t, got.Records)
	found := map[int64]bool{}
	for _, r := range records {
		found[r.Offset] = string(r.Value) == strconv.FormatInt(r.Offset, 10)
	}
	for _, offset := range markers {
		found[offset] = true
	}
	for _, r := range got.Ranges {
		for offset := r.First; offset <= r.Last; offset++ {
			if !found[offset] {
				t.Errorf("offset %d is acquired, but the batches do not have its record", offset)
			}
		}
	}
}

// show formats a share fetch result as offset ranges with their delivery counts, such as "0-2#1
// 5-5#2". For partitions other than t0, it adds a prefix such as "t1:".
func show(all []Fetched) string {
	var words []string
	for _, got := range all {
		if got.TopicIDPartition != t0 {
			words = append(words, fmt.Sprintf("t%d:", got.Partition))
		}
		if got.Err != nil {
			words = append(words, got.Err.Error())
		}
		for _, r := range got.Ranges {
			words = append(words, fmt.Sprintf("%d-%d#%d", r.First, r.Last, r.Deliveries))
		}
	}
	return strings.Join(words, " ")
}

// wantFetch fetches records and checks the result. A wait of one millisecond is enough, because the
// clock is simulated.
func (c *consumer) wantFetch(want string) {
	c.f.t.Helper()
	wantEqual(c.f, "the fetch of "+c.member, show(c.fetch(time.Millisecond)), want)
}

func (c *consumer) wantFetchError(want error) {
	c.f.t.Helper()
	got := c.fetch(time.Millisecond)
	if len(got) != 1 || got[0].Ranges != nil {
		c.f.t.Fatalf("the fetch of %s: got %q, want only the error %v", c.member, show(got), want)
	}
	c.f.wantError("the fetch of "+c.member, got[0].Err, want)
}

// poll starts a fetch in the background, with a maximum wait of one hour.
func (c *consumer) poll() pending[string] {
	return start(c.f, func() string { return show(c.fetch(time.Hour)) })
}

// acknowledge acknowledges records of partition t0, and waits for the result in the background.
func (c *consumer) acknowledge(kind int8, first, last int64) pending[error] {
	receipt := c.Acknowledge(t0, []flight.Ack{{First: first, Last: last, Types: []int8{kind}}})
	return start(c.f, func() error { return receipt.Wait(c.f.t.Context()) })
}

// wantAnswer acknowledges records of partition t0, and checks the resulting error.
func (c *consumer) wantAnswer(kind int8, first, last int64, want error) {
	c.f.t.Helper()
	what := fmt.Sprintf("the acknowledgement of %d-%d by %s", first, last, c.member)
	c.f.wantError(what, c.acknowledge(kind, first, last).now(what), want)
}
