package dump

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/internal/admin/records/dump/carry"
	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/admin/records/write"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/framing"
)

var errChanged = errors.New("the file was changed while it was being loaded")

// File is a dump of which every byte and every record has been checked.
type File struct {
	header  dumpfile.Header
	trailer dumpfile.Trailer
	survey

	content                       io.ReaderAt
	sizeBytes                     int64
	headerChecksum, wholeChecksum uint32
}

// survey has the facts about the records that decide whether a topic takes and keeps them.
type survey struct {
	records            []int64 // by partition
	oldestMs, newestMs int64   // oldestMs is above newestMs if no record has a timestamp
	keyless            int64
	// plainKeys and plainValues count the keys and values that cannot have a schema.
	plainKeys, plainValues int64
	largestBytes           int // an upper bound for one record
}

// Verify reads a whole dump. The content must stay open until [Load] has returned.
func Verify(ctx context.Context, content io.ReaderAt, sizeBytes int64, reporter Reporter) (*File, error) {
	reader, err := dumpfile.NewReader(content, sizeBytes)
	if err != nil {
		return nil, err
	}
	f := &File{header: reader.Header, content: content, sizeBytes: sizeBytes, headerChecksum: reader.Checksum()}
	f.survey = survey{records: make([]int64, f.header.Partitions), oldestMs: math.MaxInt64, newestMs: math.MinInt64}
	f.trailer, err = reader.Batches(func(partition int32, b record.Batch) error {
		for r, err := range b.Records() {
			if err != nil {
				return fmt.Errorf("%w in partition %d: %v", dumpfile.ErrDamaged, partition, err)
			}
			f.note(partition, &r)
		}
		reporter.Progress("Checking the file", reader.Position(), sizeBytes)
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	f.wholeChecksum = reader.Checksum()
	return f, nil
}

func (s *survey) note(partition int32, r *record.Record) {
	s.records[partition]++
	s.largestBytes = max(s.largestBytes, write.MaxEncodedBytes(r))
	if r.Timestamp != record.NoTimestamp {
		s.oldestMs = min(s.oldestMs, r.Timestamp)
		s.newestMs = max(s.newestMs, r.Timestamp)
	}
	if r.Key == nil {
		s.keyless++
	}
	if isPlain(r.Key, r.Headers, framing.KeyHeader) {
		s.plainKeys++
	}
	if isPlain(r.Value, r.Headers, framing.ValueHeader) {
		s.plainValues++
	}
}

func isPlain(data []byte, headers []record.Header, schemaHeader string) bool {
	_, _, hasPrefix := framing.Cut(data)
	return data != nil && !hasPrefix && !slices.ContainsFunc(headers, func(h record.Header) bool { return h.Key == schemaHeader })
}

// sourceSettings returns the settings that were in effect for the original.
func (f *File) sourceSettings() settings { return settings(f.header.Defaults).with(f.header.Settings) }

// pack reads the file again, and gives all records to p. The rewriter may be nil.
func (f *File) pack(ctx context.Context, p *write.Packer, rewriter *carry.Rewriter) error {
	reader, err := dumpfile.NewReader(f.content, f.sizeBytes)
	if err != nil {
		return err
	}
	// Every later checksum depends on the header, which has the time of the dump. So no batch of
	// another dump is accepted, even if that dump is copied over this one in the meantime.
	if reader.Checksum() != f.headerChecksum || reader.Header.Partitions != f.header.Partitions {
		return errChanged
	}
	_, err = reader.Batches(func(partition int32, b record.Batch) error {
		for r, err := range b.Records() {
			if err != nil {
				return err
			}
			if rewriter != nil {
				rewriter.Rewrite(&r)
			}
			if err := p.Add(partition, b.Codec(), &r); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	if reader.Checksum() != f.wholeChecksum {
		return errChanged
	}
	return p.Flush()
}

// sizes are the largest sizes that the records will have in a topic.
type sizes struct {
	batchBytes, partitionBytes int64
	compressedRecordBytes      int64 // of a record in a compressed batch, before compression
}

// measure packs the records for a topic without sending them. It returns zeros at once if no limit
// of the topic can be reached.
func (f *File) measure(ctx context.Context, topic settings, reporter Reporter) (largest sizes, err error) {
	mayExceedRecordLimit := int64(f.largestBytes) > topic.limit("max.decompressed.message.bytes")
	allFit := record.HeaderSize+f.largestBytes <= topic.format().BudgetBytes()
	if allFit && !mayExceedRecordLimit && topic.retention("retention.bytes") == unlimited {
		return sizes{}, nil
	}
	var done int64
	partitionBytes := map[int32]int64{}
	err = f.pack(ctx, write.NewPacker(topic.format(), func(partition int32, b record.Batch) error {
		partitionBytes[partition] += int64(len(b))
		largest.partitionBytes = max(largest.partitionBytes, partitionBytes[partition])
		largest.batchBytes = max(largest.batchBytes, int64(len(b)))
		if mayExceedRecordLimit && b.Codec() != record.None {
			for r := range b.Records() {
				largest.compressedRecordBytes = max(largest.compressedRecordBytes, int64(write.MaxEncodedBytes(&r)))
			}
		}
		done += int64(b.NumRecords())
		reporter.Progress("Measuring the records", done, f.trailer.Records)
		return nil
	}), nil)
	return largest, err
}
