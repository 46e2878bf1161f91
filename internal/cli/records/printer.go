package records

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/cli/tool"
)

const (
	bufferBytes = 60 << 10
	// maxDelay is how long a rare match may stay in the buffer while the scan goes on.
	maxDelay = 100 * time.Millisecond
	rowStart = "%-23v  %9v  %10v  %-12s  "
)

// printer writes one line for each record. A terminal gets control characters escaped, and a pipe
// or a file gets the bytes as they are.
type printer struct {
	out        io.Writer
	format     string
	decoder    *codec.Decoder
	buffer     []byte
	flushed    time.Time
	hasHeading bool
	err        error
}

func newPrinter(out io.Writer, format string, decoder *codec.Decoder) *printer {
	return &printer{out: tool.ForData(out), format: format, decoder: decoder}
}

func (p *printer) print(r *scan.Record, key, value *codec.Part) error {
	switch {
	case p.format == "json":
		p.buffer = p.decoder.Line(p.buffer, r, *key, *value)
	case p.format == "table":
		p.addRow(r, key, value)
	case value.Raw == nil:
		p.buffer = append(p.buffer, "null"...)
	default:
		p.buffer = append(p.buffer, value.Text...)
	}
	p.buffer = append(p.buffer, '\n')
	if len(p.buffer) >= bufferBytes {
		return p.flush()
	}
	return p.err
}

func (p *printer) addRow(r *scan.Record, key, value *codec.Part) {
	if !p.hasHeading {
		p.hasHeading = true
		p.buffer = fmt.Appendf(p.buffer, rowStart+"VALUE\n", "TIME (UTC)", "PARTITION", "OFFSET", "KEY")
	}
	at := "-"
	if r.Timestamp >= 0 {
		at = time.UnixMilli(r.Timestamp).UTC().Format("2006-01-02 15:04:05.000")
	}
	p.buffer = fmt.Appendf(p.buffer, rowStart+"%s", at, r.Partition, r.Offset, cell(key), cell(value))
	for _, h := range r.Headers {
		p.buffer = fmt.Appendf(p.buffer, "  [%s=%s]", tool.Cell(h.Key), cell(&codec.Part{Raw: h.Value, Text: h.Value}))
	}
	switch {
	case r.Aborted:
		p.buffer = append(p.buffer, "  (aborted)"...)
	case r.Undecided:
		p.buffer = append(p.buffer, "  (undecided)"...)
	}
}

func cell(p *codec.Part) string {
	switch {
	case p.Raw == nil:
		return "null"
	case p.IsJSON():
		return tool.Cell(string(codec.AppendOnOneLine(nil, p.Text)))
	case p.Format == "" && !codec.IsText(p.Text):
		return fmt.Sprintf("binary: % x", p.Text)
	}
	return tool.Cell(string(bytes.ToValidUTF8(p.Text, []byte("\ufffd"))))
}

func (p *printer) flushIfDue() error {
	if time.Since(p.flushed) < maxDelay {
		return p.err
	}
	return p.flush()
}

func (p *printer) flush() error {
	if len(p.buffer) > 0 && p.err == nil {
		if _, err := p.out.Write(p.buffer); err != nil {
			p.err = fmt.Errorf("cannot write the output: %v", tool.Cause(err))
		}
		p.flushed = time.Now()
	}
	p.buffer = p.buffer[:0]
	return p.err
}
