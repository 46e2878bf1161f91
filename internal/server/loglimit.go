package server

import (
	"log/slog"

	"gregor/internal/logging"
)

// linesPerShare is how many different lines of one class a user or an address can cause in a minute.
const linesPerShare = 50

// newLogLimiter returns a limiter that says in the log what it has left out.
func newLogLimiter(log *slog.Logger) *logging.Limiter {
	return logging.NewLimiter(linesPerShare, func(left logging.LeftOut) {
		log.Info("lines were left out of the log", "source", left.Source.String(), "kind", left.Class, "repeated", left.Repeats, "others", left.Excess)
	})
}

// MayLog reports whether a line may be logged now, as [logging.Limiter.Allow] does.
func (s *Server) MayLog(source logging.Source, class, text string) (times int, ok bool) {
	return s.logLimit.Allow(source, class, text)
}

// Warn logs a warning about the client, at most once a minute for each address and message. The message must be a fixed text.
func (c *Conn) Warn(message string, args ...any) { c.warn(message, "", message, args...) }

// warn logs a warning at most once a minute for each address, class and text. "occurrences" counts the warnings since the last line.
// Any goroutine may call it, so it does not read the principal, which a login changes.
func (c *Conn) warn(class, text, message string, args ...any) {
	if times, ok := c.server.logLimit.Allow(logging.SourceOf("", c.host), class, c.host+" "+text); ok {
		c.server.log.Warn(message, append([]any{"address", c.net.RemoteAddr().String(), "listener", c.listener, "occurrences", times}, args...)...)
	}
}
