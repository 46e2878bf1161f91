package catalog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/base/javahash"
	"gregor/internal/tiered"
)

// kafkaRow is a line of testdata/kafka.tsv, which Apache Kafka has written. See
// testdata/Histories.java.
type kafkaRow struct {
	value                  []byte
	partition, text, state string
}

func kafkaRows(t testing.TB) []kafkaRow {
	content, err := os.ReadFile("testdata/kafka.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var rows []kafkaRow
	for line := range strings.Lines(string(content)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		value, err := hex.DecodeString(fields[0])
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, kafkaRow{value, fields[1], fields[2], fields[3]})
	}
	if len(rows) == 0 {
		t.Fatal("no rows")
	}
	return rows
}

func TestRecordsAreEncodedPrintedPlacedAndAppliedAsByKafka(t *testing.T) {
	var state State
	for i, row := range kafkaRows(t) {
		r, err := Decode(row.value)
		if err != nil || r.String() != row.text {
			t.Fatalf("line %d: got %s, %v\nwant %s", i+1, r, err, row.text)
		}
		encoded, err := Encode(r)
		if err != nil || !bytes.Equal(encoded, row.value) {
			t.Fatalf("line %d: encoded as %x, %v\nwant %x", i+1, encoded, err, row.value)
		}
		if got := PartitionFor(r.Segment.Partition, 50); strconv.Itoa(int(got)) != row.partition {
			t.Fatalf("line %d: in partition %d, want %s", i+1, got, row.partition)
		}
		if err := state.Apply(r); err != nil && !errors.Is(err, ErrIgnored) {
			t.Fatalf("line %d: %v", i+1, err)
		}
		var segments []string
		for s := range state.View(r.Segment.Partition).All() {
			segments = append(segments, Record{Segment: s}.String())
		}
		slices.Sort(segments)
		if strconv.Itoa(int(javahash.Code(strings.Join(segments, " ")))) != row.state {
			t.Fatalf("line %d: Kafka has other segments than %q after %s", i+1, segments, r)
		}
	}
}

func TestNothingIsEncodedThatWouldStopKafka(t *testing.T) {
	for name, change := range map[string]func(*tiered.Segment){
		"no epochs":         func(s *tiered.Segment) { s.Epochs = nil },
		"negative offset":   func(s *tiered.Segment) { s.First = -1 },
		"not a valid range": func(s *tiered.Segment) { s.Last = s.First - 1 },
		"2 GiB":             func(s *tiered.Segment) { s.Size = 1 << 31 },
	} {
		s := segment(1, 10, 19, 0, 10)
		change(&s)
		if _, err := EncodeAdd(s); err == nil {
			t.Errorf("a segment with %s was encoded", name)
		}
	}
	if _, err := EncodeUpdate(segment(1, 10, 19, 0, 10)); err == nil {
		t.Error("an update to the start of a copy was encoded")
	}
}

func FuzzRecord(f *testing.F) {
	for _, row := range kafkaRows(f)[:16] {
		f.Add(row.value)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var loaded State
		_ = loaded.Load(value) // It must not panic.
		r, err := Decode(value)
		if err != nil {
			return
		}
		encoded, err := Encode(r)
		if err != nil {
			t.Fatalf("cannot encode %s: %v", r, err)
		}
		again, err := Decode(encoded)
		if err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("got %s, %v; want %s", again, err, r)
		}
		var state State
		if state.Apply(r) != nil {
			return
		}
		update(t, &state, r.Segment, tiered.CopyFinished)
		l := Lineage{Epochs: r.Segment.Epochs, End: r.Segment.Last + 1}
		end, _ := state.View(r.Segment.Partition).CopiedEnd(l, r.Segment.First)
		if end < r.Segment.First || end-1 > r.Segment.Last {
			t.Fatalf("copied up to %d by %s", end, r)
		}
	})
}
