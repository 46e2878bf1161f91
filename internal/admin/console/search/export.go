package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/words"
)

const (
	// exportPatience lets an export outlast the election after a broker has died.
	exportPatience = 30 * time.Second
	// An export writes when it has chunkBytes, or after flushInterval.
	chunkBytes    = 64 << 10
	flushInterval = time.Second
)

// ErrTooManyExports reports that the budget has no room for another export.
var ErrTooManyExports = errors.New("this console is busy with other exports; try again when one has finished, or use gregor consume")

// ErrMayMatch reports that only a guess of the decoder decides whether an export has a record.
var ErrMayMatch = errors.New("only a guess decides whether the export has the record")

// Format is a file format for exports.
type Format struct {
	FileSuffix, ContentType string

	start      string
	appendLine func(dst []byte, decoder *codec.Decoder, d *Decoded) []byte
}

// FormatNamed returns the format "json" or "csv".
func FormatNamed(name string) (Format, error) {
	switch name {
	case "json":
		return Format{".jsonl", "application/x-ndjson", "", appendJSON}, nil
	case "csv":
		return Format{".csv", "text/csv; charset=utf-8", csvStart, appendCSV}, nil
	}
	return Format{}, fmt.Errorf("%q is not a format for exports; choose json or csv", name)
}

func appendJSON(dst []byte, decoder *codec.Decoder, d *Decoded) []byte {
	return append(decoder.Line(dst, d.Record, d.KeyPart, d.ValuePart), '\n')
}

// Export writes all matches of a query, oldest first, except for aborted records. It fails rather
// than skip a record. After a failure, w has either got nothing, or ends with a line that says so.
func (s Source) Export(ctx context.Context, q *Query, format Format, w io.Writer) error {
	m, err := q.matcher()
	if err != nil {
		return err
	}
	if !s.Budget.beginExport(s.User) {
		return ErrTooManyExports
	}
	defer s.Budget.endExport(s.User)
	r, err := s.open(ctx, scan.Options{Keep: q.Includes, Patience: exportPatience})
	if err != nil {
		return err
	}
	defer r.decoder.Close()
	ranges, err := q.ranges(ctx, r.topic, q.Partitions)
	if err != nil {
		return err
	}
	e := export{reader: r, matcher: m, format: format, w: w, pending: []byte(format.start), flushedAt: time.Now()}
	_, err = r.read(ctx, ranges, false, e.visit)
	if err == nil {
		return e.flush()
	}
	if e.hasBegun {
		// The line is one cell of CSV. As JSON it is no object, so it cannot pass for a record.
		e.pending = append(appendCell(e.pending, []byte("THIS EXPORT IS INCOMPLETE: "+words.Printable(err.Error(), 500))), '\n')
		_ = e.flush() // The first error is the one to report.
	}
	return err
}

type export struct {
	*reader
	matcher   matcher
	format    Format
	w         io.Writer
	pending   []byte
	flushedAt time.Time
	hasBegun  bool
}

func (e *export) visit(d *Decoded) error {
	if d.Aborted {
		return nil
	}
	if d.err() != nil && e.decoder.GaveUp() {
		return fmt.Errorf("cannot decode offset %d of partition %d: %w", d.Offset, d.Partition, d.err())
	}
	if err := e.matcher.missingSchema(d); err != nil {
		return fmt.Errorf("cannot search offset %d of partition %d without its schema (to search the bytes, choose the decoder text): %w",
			d.Offset, d.Partition, err)
	}
	ok, err := e.matcher.matches(d)
	if err != nil {
		return err
	}
	if doubt := e.matcher.guesses(d, ok).doubt(); doubt != "" {
		// A file has no room for the warning that a search shows.
		return fmt.Errorf("%w at offset %d of partition %d, because %s", ErrMayMatch, d.Offset, d.Partition, doubt)
	}
	if ok {
		e.pending = e.format.appendLine(e.pending, e.decoder, d)
	}
	if len(e.pending) < chunkBytes && time.Since(e.flushedAt) < flushInterval {
		return nil
	}
	return e.turn.uncharged(e.flush)
}

// flush also writes if nothing is pending, so that the browser shows the download at once.
func (e *export) flush() error {
	_, err := e.w.Write(e.pending)
	e.pending = e.pending[:0]
	e.flushedAt = time.Now()
	e.hasBegun = true
	return err
}
