package search

import (
	"cmp"
	"context"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
)

// Query says which records of a topic are wanted.
type Query struct {
	scan.Selection
	// FirstOffsets has the lowest wanted offset of some partitions.
	FirstOffsets map[int32]int64
	Backward     bool   // Backward puts the newest record first.
	After        Cursor // After is the end of the previous page.

	Key, Text []byte // Key is a whole key, and Text is a part of a record.
	Where     string // Where is an expression of package filter, or empty.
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
