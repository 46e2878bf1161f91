package server

import "gregor/internal/base/logging"

// MayLog applies the server's rate limit for log lines, and reports whether the line may be written
// now. See [logging.Limiter.Allow] for the arguments.
func (s *Server) MayLog(source logging.Source, class, text string) (times int, ok bool) {
	return s.logLimit.Allow(source, class, text)
}

// Warn logs a warning about the client, at most once a minute for each address and message. The
// message must be a fixed text.
func (c *Conn) Warn(message string, args ...any) { c.warn(message, "", message, args...) }

// warn logs a warning at most once a minute for each combination of client host, class and text.
// The "occurrences" attribute counts the warnings since the previous line. Any goroutine may call
// warn, so reading c.principal here would race with a login.
func (c *Conn) warn(class, text, message string, args ...any) {
	if times, ok := c.server.logLimit.Allow(logging.SourceOf("", c.host), class, c.host+" "+text); ok {
		c.server.log.Warn(message,
			append([]any{"address", c.net.RemoteAddr().String(), "listener", c.listener, "occurrences", times}, args...)...)
	}
}
