package search

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/filter"
	"gregor/internal/admin/records/scan"
	"gregor/internal/protocol/record"
)

// Query says which records of a topic are wanted. It is not safe for concurrent use.
type Query struct {
	scan.Selection
	// FirstOffsets has the lowest wanted offset of some partitions.
	FirstOffsets map[int32]int64
	Backward     bool   // Backward puts the newest record first.
	After        Cursor // After is the end of the previous page.

	Key, Text []byte         // Key is a whole key, and Text is a part of a record.
	Where     *filter.Filter // Where may be nil.
}

// Decoded is a record with its decoded key and value. It is valid only during the call that gets
// it.
type Decoded struct {
	*scan.Record
	KeyPart, ValuePart codec.Part
}

func (d *Decoded) err() error { return cmp.Or(d.KeyPart.Err, d.ValuePart.Err) }

// Transaction returns "aborted" or "undecided", or "" for a record that consumers get.
func (d *Decoded) Transaction() string {
	switch {
	case d.Aborted:
		return "aborted"
	case d.Undecided:
		return "undecided"
	}
	return ""
}

// ranges returns the offsets that the query selects in some partitions.
func (q *Query) ranges(ctx context.Context, topic *scan.Topic, partitions []int32) ([]scan.Range, error) {
	ranges, err := topic.Ranges(ctx, scan.Selection{Partitions: partitions, From: q.From, To: q.To})
	for i, r := range ranges {
		ranges[i] = q.narrow(r)
	}
	return ranges, err
}

// narrow returns the part of a range that is left by FirstOffsets and After.
func (q *Query) narrow(r scan.Range) scan.Range {
	switch boundary := q.After.offset(r.Partition); {
	case boundary < 0:
	case q.Backward:
		r.To = min(r.To, boundary)
	default:
		r.From = max(r.From, boundary)
	}
	r.From = min(r.To, max(r.From, q.FirstOffsets[r.Partition]))
	return r
}

func (q *Query) matches(d *Decoded) (bool, error) {
	if !q.isKey(&d.KeyPart) || !q.isIn(&d.ValuePart) && !q.isIn(&d.KeyPart) && !slices.ContainsFunc(d.Headers, q.isInHeader) {
		return false, nil
	}
	if q.Where == nil {
		return true, nil
	}
	return q.Where.Match(d.Record, d.KeyPart, d.ValuePart)
}

// isKey reports whether key is the wanted key. A key that decodes to a JSON string also matches
// without its quotes.
func (q *Query) isKey(key *codec.Part) bool {
	if len(q.Key) == 0 || bytes.Equal(key.Text, q.Key) {
		return true
	}
	if key.Used == "" {
		return false
	}
	var unquoted string
	return json.Unmarshal(key.Text, &unquoted) == nil && unquoted == string(q.Key)
}

// isIn reports whether p contains the search text. Decoding escapes quotes and backslashes, so text
// containing them is also searched for in the raw bytes.
func (q *Query) isIn(p *codec.Part) bool {
	return bytes.Contains(p.Text, q.Text) || p.Used != "" && bytes.ContainsAny(q.Text, `"\`) && bytes.Contains(p.Raw, q.Text)
}

func (q *Query) isInHeader(h record.Header) bool {
	return strings.Contains(h.Key, string(q.Text)) || bytes.Contains(h.Value, q.Text)
}
