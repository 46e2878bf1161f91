package web

import (
	"log/slog"
	"strings"
)

// errorLog forwards the log output of net/http to a slog.Logger.
type errorLog struct{ *slog.Logger }

// Write logs one line. Errors that clients cause are logged at the debug level: anybody who reaches
// the port could fill the log with them, and each TCP probe of a load balancer is a failed
// handshake.
func (l errorLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if strings.HasPrefix(text, "http: panic") || strings.HasPrefix(text, "http2: panic") || strings.HasPrefix(text, "http: Accept error") {
		l.Warn(text)
	} else {
		l.Debug("an HTTP connection has failed", "error", text)
	}
	return len(line), nil
}
