// Package logging writes the log of a process in the format of Kafka's log, or as JSON.
//
// A part is a named component with its own logger, like a logger of log4j. Its level can be changed
// while the process runs; see [Logs].
//
// Clients must not be able to forge lines or to flood the log. The handlers escape line breaks in
// messages and values. Callers must pass any line that a client can trigger through a [Limiter].
package logging
