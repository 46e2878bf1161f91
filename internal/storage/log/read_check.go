package log

import (
	"fmt"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// errBadIndex means that an index entry does not match the batch that it points to.
var errBadIndex = fmt.Errorf("%w: an index entry does not fit the segment", ErrCorrupt)

// readCheck checks batches for corruption during one read of a segment. It skips batches that were
// checked before. The read scans the batch headers to find the bytes to return. readCheck stays
// just ahead of that scan, so that the file is read sequentially.
type readCheck struct {
	l *Log
	s *segment
	f *segmentFile
	// headers scans the batch headers. The read that is being checked uses the same Scanner to find
	// its batches.
	headers *record.Scanner
	// size is the file position at which the readable batches end.
	size int64
	// from is the file position at which the search for the requested offset began.
	from int64
	// next is the lowest offset that the first batch may have, or -1 if unknown.
	next int64

	inspection *inspection // inspection is nil until the read reaches an unverified batch.
	reached    int64       // reached is the position up to which batches are verified.
}

// upTo verifies the batches up to the given file position, which must be a batch boundary. If the
// error satisfies record.IsBadBatch, the caller must call findDamage.
func (c *readCheck) upTo(to int64) error {
	if c.inspection == nil {
		if c.from >= c.s.trust.from.Load() {
			return nil
		}
		trustedTo := c.s.trustedTo(c.from)
		if to <= trustedTo {
			return nil
		}
		if err := c.begin(trustedTo); err != nil {
			return err
		}
	}
	reached, _, bad, err := c.inspection.advance(c.reached, to, nil)
	c.reached = reached
	switch {
	case err != nil:
		return err
	case bad != nil:
		return logio.Corruptf(c.s.path(logfile.LogSuffix), "%v", bad)
	case reached != to:
		return errBadIndex
	}
	return nil
}

// begin prepares to verify batches, starting at c.from even if the batch there was verified before.
// Checksums do not cover a batch's offset and leader epoch, so these fields are checked against the
// preceding batches.
func (c *readCheck) begin(trustedTo int64) error {
	top, err := c.l.topOf(c.s)
	if err != nil {
		return err
	}
	c.inspection = c.l.inspect(c.s, c.f, c.size, top, c.next)
	c.inspection.trustedTo = trustedTo
	c.inspection.headers = c.headers
	c.inspection.reset()
	c.reached = c.from
	return nil
}

// finish verifies the remaining batches up to the given file position. It then marks the range as
// verified, so that later reads skip the check.
func (c *readCheck) finish(to int64) error {
	err := c.upTo(to)
	if err == nil && c.inspection != nil {
		c.s.markVerified(c.from, to)
	}
	return err
}

func (c *readCheck) close() {
	if c.inspection != nil {
		c.inspection.w.Close()
	}
}
