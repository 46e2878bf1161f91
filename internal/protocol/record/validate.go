package record

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// Rules are the requirements of a topic for new batches.
type Rules struct {
	// Compacted is set if cleanup.policy includes compact. Every record then needs a key.
	Compacted bool
	// LogAppendTime is set if message.timestamp.type is LogAppendTime. The producer's timestamps
	// are then ignored.
	LogAppendTime bool
	NowMs         int64 // NowMs is the time that BeforeMaxMs and AfterMaxMs are relative to.
	BeforeMaxMs   int64 // message.timestamp.before.max.ms
	AfterMaxMs    int64 // message.timestamp.after.max.ms
	MaxBytes      int   // MaxBytes is max.message.bytes, or 0 for no limit.
	// MaxRecordBytes is max.decompressed.message.bytes, the limit for one record in a compressed
	// batch. 0 means no limit.
	MaxRecordBytes int
	// Trusted is set for batches that this broker has created, which may contain control records
	// and offset gaps.
	Trusted bool

	// Topic and Partition appear in error messages to clients.
	Topic     string
	Partition int32
}

// RecordError describes an error in one record of a refused batch (KIP-467).
type RecordError struct {
	Index  int32 // index of the record in the batch
	Reason string
	Err    error // ErrInvalidRecord or ErrInvalidTimestamp
}

// RecordErrors is the error for a batch with invalid records. It wraps ErrInvalidTimestamp if any
// record has that error, otherwise ErrInvalidRecord.
type RecordErrors struct {
	Records []RecordError // Records contains the first maxRecordErrors errors.
	Total   int
}

const maxRecordErrors = 100

func (e *RecordErrors) Error() string {
	if errors.Is(e, ErrInvalidTimestamp) {
		return "One or more records have been rejected due to invalid timestamp"
	}
	var first []string
	for _, r := range e.Records[:min(3, len(e.Records))] {
		first = append(first, fmt.Sprintf("RecordError(batchIndex=%d, message='%s')", r.Index, r.Reason))
	}
	return fmt.Sprintf(
		"One or more records have been rejected due to %d record errors in total, and only showing the first three errors at most: [%s]",
		e.Total, strings.Join(first, ", "))
}

// Unwrap returns the error for errors.Is.
func (e *RecordErrors) Unwrap() error {
	for _, r := range e.Records {
		if errors.Is(r.Err, ErrInvalidTimestamp) {
			return ErrInvalidTimestamp
		}
	}
	return ErrInvalidRecord
}

// ValidateProduced performs all checks of a batch that a broker must do before it assigns offsets.
// If the batch is valid, it also corrects the timestamp type and the maximum timestamp in the
// header. The maximum is that of the records, or NowMs with Rules.LogAppendTime. Nothing else is
// changed.
//
// The errors are:
//   - ErrTooLarge and ErrUnsupportedCodec
//   - ErrCorrupt, for a wrong checksum
//   - ErrInvalidRecord, for bad counts, offsets, sequence or payload, or a client's control records
//   - ErrMisnumbered, which Renumber can correct
//   - *RecordErrors, which names the invalid records
//
// Messages of format 0 or 1 are converted to a batch first, and then get the same checks.
func ValidateProduced(b Batch, rules Rules) error {
	var s source
	defer s.close()
	return b.validate(&rules, &s)
}

// validate implements ValidateProduced. It opens s to read the records, and the caller must close
// s.
func (b Batch) validate(rules *Rules, s *source) error {
	if rules.MaxBytes > 0 && len(b) > rules.MaxBytes {
		return fmt.Errorf("%w: the batch has %d bytes, the limit is %d", ErrTooLarge, len(b), rules.MaxBytes)
	}
	if err := b.CheckCRC(); err != nil {
		return err
	}
	if err := b.validateHeader(rules.Trusted); err != nil {
		return err
	}
	maxTimestamp, err := b.validateRecords(rules, s)
	if errors.Is(err, ErrCorrupt) {
		// The checksum is correct, so the producer really sent these bytes. ErrCorrupt is
		// retriable, and would make the producer resend them again and again.
		return fmt.Errorf("%w: %v", ErrInvalidRecord, err)
	}
	if err != nil {
		return err
	}
	switch {
	case b.IsControl():
	case rules.LogAppendTime:
		b.SetLogAppendTime(rules.NowMs)
	case b.HasLogAppendTime() || b.MaxTimestamp() != maxTimestamp:
		b.SetMaxTimestamp(maxTimestamp)
	}
	return nil
}

func (b Batch) validateHeader(trusted bool) error {
	if !b.Codec().Valid() {
		return unsupported(b.Codec())
	}
	count, last := b.NumRecords(), b.LastOffsetDelta()
	if last < 0 {
		return invalidf("batch has an invalid offset range: [%d, %d]", b.BaseOffset(), b.LastOffset())
	}
	if count <= 0 {
		return invalidf("invalid reported count for record batch: %d", count)
	}
	if trusted {
		return nil
	}
	if b.BaseOffset() != 0 {
		return invalidf("the base offset of a produced batch is 0, not %d", b.BaseOffset())
	}
	if int64(count) != int64(last)+1 {
		return invalidf("inconsistent batch offset range [%d, %d] and count of records %d", b.BaseOffset(), b.LastOffset(), count)
	}
	if b.IsControl() {
		return invalidf("clients are not allowed to write control records")
	}
	if b.HasProducerID() && b.BaseSequence() < 0 {
		return invalidf("invalid sequence number %d in record batch with producerId %d", b.BaseSequence(), b.ProducerID())
	}
	if b.IsTransactional() && !b.HasProducerID() {
		return invalidf("transactional batch without a producer id")
	}
	return nil
}

// validateRecords reads all records and returns their largest timestamp.
func (b Batch) validateRecords(rules *Rules, s *source) (int64, error) {
	if err := s.open(b.Codec(), b.Payload(), MaxDecompressedBytes); err != nil {
		return 0, b.at(err)
	}
	if reader, ok := s.dec.(*snappyReader); ok {
		reader.strict = true
	}
	var (
		bad          *RecordErrors
		n            = b.NumRecords()
		base         = b.BaseTimestamp()
		maxTimestamp = NoTimestamp
		limited      = b.Codec() != None && rules.MaxRecordBytes > 0 && rules.MaxRecordBytes < MaxDecompressedBytes
	)
	for i := int32(0); i < n; i++ {
		if limited {
			if length, err := s.nextLength(); err != nil || length > int64(rules.MaxRecordBytes) {
				return 0, cmp.Or(err,
					invalidf("Invalid record size: %d exceeds the configured maximum record size of %d.", length, rules.MaxRecordBytes))
			}
		}
		o, err := nextOutline(s)
		if err != nil {
			return 0, b.at(fmt.Errorf("record %d of %d: %w", i, n, err))
		}
		if !rules.Trusted && o.offsetDelta != int64(i) {
			if b.Codec() == None {
				return 0, ErrMisnumbered
			}
			return 0, b.at(invalidf("record %d has offset delta %d", i, o.offsetDelta))
		}
		timestamp := base + o.timestampDelta
		maxTimestamp = max(maxTimestamp, timestamp)
		if rules.Compacted && !o.hasKey {
			bad = bad.with(i, ErrInvalidRecord,
				fmt.Sprintf("Compacted topic cannot accept message without key in topic partition %s-%d", rules.Topic, rules.Partition))
		} else if !b.IsControl() && !rules.timestampFits(timestamp) {
			bad = bad.with(i, ErrInvalidTimestamp,
				fmt.Sprintf("Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]",
					timestamp, b.BaseOffset()+int64(i), rules.NowMs-rules.BeforeMaxMs, rules.NowMs+rules.AfterMaxMs))
		}
	}
	if err := b.checkEnd(s); err != nil {
		return 0, b.at(err)
	}
	if bad != nil {
		return 0, bad
	}
	return maxTimestamp, nil
}

// with adds the error of one record to e, and returns e. If e is nil, it allocates a new
// RecordErrors.
func (e *RecordErrors) with(index int32, err error, reason string) *RecordErrors {
	if e == nil {
		e = &RecordErrors{}
	}
	e.Total++
	if len(e.Records) < maxRecordErrors {
		e.Records = append(e.Records, RecordError{index, reason, err})
	}
	return e
}

// timestampFits reports whether ts is within the allowed distance from NowMs. It uses unsigned
// differences to avoid overflow, because either limit may be 2^63-1.
func (r *Rules) timestampFits(ts int64) bool {
	if r.LogAppendTime || ts == NoTimestamp {
		return true
	}
	if ts < r.NowMs {
		return uint64(r.NowMs)-uint64(ts) <= uint64(r.BeforeMaxMs)
	}
	return uint64(ts)-uint64(r.NowMs) <= uint64(r.AfterMaxMs)
}
