package record

import (
	"errors"
	"fmt"
)

var (
	// ErrTruncated means that the bytes end inside a batch: after a torn write, or because not
	// enough was read.
	ErrTruncated = errors.New("record batch is incomplete")
	// ErrCorrupt means that the bytes cannot be a batch, or that the checksum is wrong.
	ErrCorrupt = errors.New("record batch is corrupt")
	// ErrOldMagic says that the bytes are a message set of format 0 or 1; see NextMessage.
	ErrOldMagic = errors.New("message format older than magic 2")
	// ErrUnsupportedCodec means that the compression codec is undefined or not allowed here.
	ErrUnsupportedCodec = errors.New("unsupported compression codec")
	// ErrTooLarge means that a batch, a record or a decompressed payload exceeds its limit.
	ErrTooLarge = errors.New("record batch is too large")
	// ErrInvalidTimestamp means that a record's timestamp is outside the range that the topic
	// allows.
	ErrInvalidTimestamp = errors.New("timestamp out of range")
	// ErrInvalidRecord means that the batch is intact but its content is invalid (counts, offsets,
	// keys, sequences).
	ErrInvalidRecord = errors.New("invalid record")
	// ErrMisnumbered means that the offsets in a produced batch do not count from 0, see Renumber.
	ErrMisnumbered = errors.New("the offsets of the records in the batch do not count from 0")
)

func corruptf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrCorrupt}, args...)...)
}

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrInvalidRecord}, args...)...)
}
