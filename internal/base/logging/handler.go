package logging

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// timeFormat is the layout of time.Time attributes, and of the timestamp in JSON output.
const timeFormat = "2006-01-02T15:04:05.000Z07:00"

// handler is the slog.Handler that writes the messages of one component as plain text.
type handler struct {
	logs  *Logs
	part  string
	level *partLevel
	attrs []byte // attrs contains the formatted attributes from WithAttrs.
	group string // group is the key prefix from WithGroup, including the final dot.
}

func (h *handler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.get(h.logs)
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *h
	next.attrs = slices.Clip(h.attrs)
	for _, a := range attrs {
		next.attrs = appendAttr(next.attrs, h.group, a)
	}
	return &next
}

func (h *handler) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	next := *h
	next.group += name + "."
	return &next
}

func (h *handler) Handle(_ context.Context, r slog.Record) error {
	b := make([]byte, 0, 256)
	t := r.Time
	if t.IsZero() {
		t = time.Now()
	}
	b = append(b, '[')
	b = t.AppendFormat(b, "2006-01-02 15:04:05,000")
	b = append(b, "] "...)
	b = append(b, levelName(r.Level)...)
	b = append(b, " ["...)
	b = append(b, h.part...)
	b = append(b, "] "...)
	b = appendText(b, r.Message)
	b = append(b, h.attrs...)
	r.Attrs(func(a slog.Attr) bool {
		b = appendAttr(b, h.group, a)
		return true
	})
	b = append(b, '\n')
	_, err := h.logs.write(b)
	return err
}

func appendAttr(b []byte, group string, a slog.Attr) []byte {
	v := a.Value.Resolve()
	if v.Kind() == slog.KindGroup {
		if a.Key != "" {
			group += a.Key + "."
		}
		for _, inner := range v.Group() {
			b = appendAttr(b, group, inner)
		}
		return b
	}
	if a.Key == "" {
		return b
	}
	b = append(b, ' ')
	b = append(b, group...)
	b = append(b, a.Key...)
	b = append(b, '=')
	var text string
	switch v.Kind() {
	case slog.KindTime:
		text = v.Time().Format(timeFormat)
	default:
		text = v.String()
	}
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || r == '"' || r == '=' || !unicode.IsPrint(r) }) {
		return strconv.AppendQuote(b, text)
	}
	return append(b, text...)
}

// appendText keeps a message on one line, even if a peer sent line breaks.
func appendText(b []byte, s string) []byte {
	if !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return append(b, s...)
	}
	q := strconv.Quote(s)
	return append(b, bytes.ReplaceAll([]byte(q[1:len(q)-1]), []byte(`\"`), []byte(`"`))...)
}

// WarningIn reports whether a log line, plain or JSON, has the level WARN. If so, it returns the
// text after the level.
func WarningIn(line []byte) (warning []byte, ok bool) {
	level := "] WARN "
	if bytes.HasPrefix(line, []byte("{")) {
		level = `"level":"WARN",`
	}
	_, warning, ok = bytes.Cut(line, []byte(level))
	return warning, ok
}
