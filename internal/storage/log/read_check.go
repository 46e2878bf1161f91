package log

import (
	"fmt"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// errBadIndex: an index entry points to another batch.
var errBadIndex = fmt.Errorf("%w: an index entry does not fit the segment", ErrCorrupt)

// readCheck checks the batches of one read before they are served, unless they are trusted. It advances in steps, so that the
// search for the end of the range can stay behind it, and the file is read in order.
type readCheck struct {
	l       *Log
	s       *segment
	f       *segmentFile
	headers *record.Scanner // of the search
	size    int64           // the batches that may be read end here
	from    int64           // where the search began
	next    int64           // the lowest offset that the batch there may have; -1: unknown

	inspection *inspection // nil until there is something to check
	reached    int64       // by the inspection
}

// upTo checks the batches before a position, where a batch must end. After an error for which record.IsBadBatch holds, the
// caller must find out what is damaged.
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

// begin starts the inspection. It starts where the search did, and not at the first unchecked batch: no checksum covers the
// offset and the epoch of that batch, so they must be compared with those of the batches before it.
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

// finish is the last step. If all batches are intact, they are trusted from then on.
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
