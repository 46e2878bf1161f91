package kit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// NewRecord returns a record for a word. The word is KEY=VALUE, KEY= for a tombstone, or both key
// and value.
func NewRecord(topic, word string) *kgo.Record {
	key, value, isPair := strings.Cut(word, "=")
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(key)}
	if isPair {
		r.Value = []byte(value)
	}
	if isPair && value == "" {
		r.Value = nil
	}
	return r
}

// ShowRecord writes a record as one line of text, to compare and to print.
func ShowRecord(r *kgo.Record) string {
	text := fmt.Sprintf("%s-%d@%d time=%d key=%s value=%s",
		r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), bytesOrNull(r.Key), bytesOrNull(r.Value))
	for _, h := range r.Headers {
		text += fmt.Sprintf(" %s:%s", h.Key, bytesOrNull(h.Value))
	}
	return text
}

func bytesOrNull(b []byte) string {
	if b == nil {
		return "null"
	}
	if len(b) > 100 {
		return fmt.Sprintf("%.60q...(%d bytes, sum %x)", b, len(b), sum(b))
	}
	return fmt.Sprintf("%q", b)
}

func sum(b []byte) (s uint32) {
	for _, c := range b {
		s = s*31 + uint32(c)
	}
	return s
}

// SameRecords reports the first difference between two lists of records.
func SameRecords(t testing.TB, want, got []*kgo.Record) {
	t.Helper()
	for i := range max(len(want), len(got)) {
		switch {
		case i >= len(got):
			t.Errorf("record %d of %d is missing: %s", i, len(want), ShowRecord(want[i]))
			return
		case i >= len(want):
			t.Errorf("a record more than the %d there should be: %s", len(want), ShowRecord(got[i]))
			return
		case ShowRecord(want[i]) != ShowRecord(got[i]):
			t.Errorf("record %d: want %s\ngot %s", i, ShowRecord(want[i]), ShowRecord(got[i]))
			return
		}
	}
}
