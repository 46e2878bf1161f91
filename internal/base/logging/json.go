package logging

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"
)

// jsonHandler writes the messages of one component as JSON:
//
//	{"time":"2026-03-01T12:00:00.000Z","level":"INFO","message":"text","component":"broker","fields":{"key":"value"}}
//
// The attributes of a message are nested under "fields", so that they cannot replace the time or
// the level.
type jsonHandler struct {
	slog.Handler
	logs  *Logs
	level *partLevel
}

func newJSONHandler(l *Logs, part string, level *partLevel) slog.Handler {
	h := slog.NewJSONHandler(writerFunc(l.write), &slog.HandlerOptions{ReplaceAttr: jsonAttr})
	return jsonHandler{h.WithAttrs([]slog.Attr{slog.String("component", part)}).WithGroup("fields"), l, level}
}

func (h jsonHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.get(h.logs)
}

func (h jsonHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

func (h jsonHandler) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}

// jsonAttr keeps numbers and booleans, and converts other values to the text that a plain line
// would show. By default slog would marshal all exported fields of a value, including secrets that
// its String method hides.
func jsonAttr(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.MessageKey {
		return slog.Attr{Key: "message", Value: a.Value}
	}
	if level, ok := a.Value.Any().(slog.Level); ok {
		return slog.String(a.Key, levelName(level))
	}
	if t, ok := a.Value.Any().(time.Time); ok {
		return slog.String(a.Key, t.Format(timeFormat))
	}
	if slices.Contains([]slog.Kind{slog.KindAny, slog.KindDuration}, a.Value.Kind()) {
		return slog.String(a.Key, a.Value.String())
	}
	return a
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// ErrorWriter is an io.Writer that logs each write as one message at the level ERROR.
type ErrorWriter struct{ Log *slog.Logger }

func (w ErrorWriter) Write(text []byte) (int, error) {
	w.Log.Error(strings.TrimSpace(string(text)))
	return len(text), nil
}
