package records

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/base/charset"
	"gregor/internal/protocol/record"
)

// line is the record of a line of the input.
type line struct {
	record.Record
	number    int
	partition int32 // partition is anyPartition until the sender chooses one.
}

// builder makes records of the lines of the input.
type builder struct {
	flags        produceFlags
	topic        topicFacts
	keys, values *encoder
	log          io.Writer

	warnedOfPartition, warnedOfAge bool
}

// build returns no record for a blank line, unless the lines are plain text.
func (b *builder) build(ctx context.Context, text []byte) (*line, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		if b.flags.input.Value() == "json" || b.flags.separator.Seen() {
			return nil, nil
		}
		if format, err := b.values.formatOf(ctx, codec.Typed{}); format != "text" {
			return nil, err
		}
	}
	draft, err := b.read(text)
	if err != nil {
		return nil, err
	}
	if b.flags.key.Seen() {
		draft.Key = codec.Typed{Text: []byte(b.flags.key.Value())}
	}
	l := &line{partition: b.partition(draft), Record: record.Record{Timestamp: b.timestamp(draft), Headers: b.headers(draft)}}
	r := &l.Record
	r.Key, err = b.keys.encode(ctx, draft.Key, draft.IsCopy && !b.flags.key.Seen(), r)
	if err != nil {
		return nil, err
	}
	r.Value, err = b.values.encode(ctx, draft.Value, draft.IsCopy, r)
	if err != nil {
		return nil, err
	}
	if err := b.topic.checkSize(r); err != nil {
		return nil, err
	}
	return l, nil
}

func (b *builder) read(text []byte) (codec.Draft, error) {
	switch b.flags.input.Value() {
	case "json":
		return codec.ParseLine(text, time.Now())
	case "text":
		if err := charset.Check(text); err != nil {
			return codec.Draft{}, fmt.Errorf("%w; save the file as UTF-8, or give --input raw to write its bytes as they are", err)
		}
	}
	draft := codec.Draft{Partition: anyPartition, Value: codec.Typed{Text: text}}
	if !b.flags.separator.Seen() {
		return draft, nil
	}
	separator := strings.ReplaceAll(b.flags.separator.Value(), `\t`, "\t")
	found := false
	draft.Key.Text, draft.Value.Text, found = bytes.Cut(text, []byte(separator))
	if !found {
		return draft, fmt.Errorf("the line has no %q between a key and a value", separator)
	}
	return draft, nil
}

func (b *builder) ignores(member string) bool {
	return slices.Contains(b.flags.ignore.Values(), member)
}

// partition keeps the records of one original partition together, and so in their order.
func (b *builder) partition(d codec.Draft) int32 {
	switch {
	case b.flags.partition.Seen():
		return int32(b.flags.partition.Int())
	case d.Partition == anyPartition || b.ignores("partition"):
		return anyPartition
	}
	partition := d.Partition % int32(b.topic.partitions)
	if partition != d.Partition && !b.warnedOfPartition {
		b.warnedOfPartition = true
		fmt.Fprintf(b.log, "WARN Topic %s has no partition %d, so its records go to partition %d. "+
			"With --ignore partition the keys choose.\n", b.topic.name, d.Partition, partition)
	}
	return partition
}

func (b *builder) timestamp(d codec.Draft) int64 {
	if d.Time.IsZero() || b.ignores("timestamp") {
		return time.Now().UnixMilli()
	}
	isExpired := d.Time.UnixMilli() >= 0 && b.topic.retentionMs >= 0 && time.Since(d.Time).Milliseconds() > b.topic.retentionMs
	if isExpired && !b.warnedOfAge {
		b.warnedOfAge = true
		fmt.Fprintf(b.log, "WARN Some records are older than retention.ms of topic %s, so the brokers may delete them soon. "+
			"With --ignore timestamp they get the present time.\n", b.topic.name)
	}
	return d.Time.UnixMilli()
}

func (b *builder) headers(d codec.Draft) (headers []record.Header) {
	if !b.ignores("headers") {
		headers = d.Headers
	}
	for _, header := range b.flags.header.Values() {
		name, value, _ := strings.Cut(header, "=")
		headers = append(headers, record.Header{Key: name, Value: []byte(value)})
	}
	return headers
}
