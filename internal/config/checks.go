package config

import (
	"fmt"
	"strconv"
	"strings"
)

// conflictError returns the error for a numeric setting that is out of range or conflicts with
// another setting.
func conflictError(v *Values, key, reason string, args ...any) error {
	text, _ := v.Text(key)
	return &Error{Key: key, Value: &text, Reason: fmt.Sprintf(reason, args...)}
}

// verbatimError returns an Error whose text is exactly the formatted message, without the usual
// prefix "Invalid value".
func verbatimError(key, message string, args ...any) error {
	return &Error{Key: key, Reason: fmt.Sprintf(message, args...), whole: true}
}

// retentionKeys are the names of the broker's retention time, in order of precedence.
var retentionKeys = []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}

func checkLog(v *Values) error {
	for _, key := range retentionKeys {
		if n := v.Int64(key); v.Has(key) && n < 1 && n != -1 {
			return conflictError(v, key, "must be -1 (no limit) or at least 1")
		}
	}
	if v.Has("log.roll.ms") && v.Int64("log.roll.ms") < 1 {
		return conflictError(v, "log.roll.ms", "must be at least 1")
	}
	if v.Has("log.roll.jitter.ms") && v.Int64("log.roll.jitter.ms") < 0 {
		return conflictError(v, "log.roll.jitter.ms", "must be at least 0")
	}
	if threads := v.Int64("log.cleaner.threads"); threads > 0 && v.Int64("log.cleaner.dedupe.buffer.size")/threads <= 1<<20 {
		return conflictError(v, "log.cleaner.dedupe.buffer.size",
			"must be more than 1048576 for each of the %d log.cleaner.threads", threads)
	}
	// Validate the defaults that topics inherit, as if for a topic without overrides.
	defaults, err := Topic(v, nil)
	if err != nil || !v.HasTiering() {
		return err
	}
	return checkLocalLimits(defaults)
}

func checkRequests(v *Values) error {
	wait := v.Int64("replica.fetch.wait.max.ms")
	if limit := v.Int64("replica.socket.timeout.ms"); wait > limit {
		return conflictError(v, "replica.socket.timeout.ms", "must be at least replica.fetch.wait.max.ms=%d", wait)
	}
	if limit := v.Int64("replica.lag.time.max.ms"); wait > limit {
		return conflictError(v, "replica.lag.time.max.ms",
			"must be at least replica.fetch.wait.max.ms=%d, otherwise replicas repeatedly leave the ISR", wait)
	}
	if queued, largest := v.Int64("queued.max.request.bytes"), v.Int64("socket.request.max.bytes"); queued > 0 && queued < largest {
		return conflictError(v, "queued.max.request.bytes", "must be at least socket.request.max.bytes=%d, or -1 for no limit", largest)
	}
	overrides, err := v.ConnectionsPerIP()
	if err != nil {
		return err
	}
	if v.Int("max.connections.per.ip") == 0 && len(overrides) == 0 {
		return conflictError(v, "max.connections.per.ip", "can be 0 only if max.connections.per.ip.overrides allows some connections")
	}
	if idle, delay := v.Int64("connections.max.idle.ms"), v.Int64("connection.failed.authentication.delay.ms"); idle >= 0 && delay >= idle {
		return conflictError(v, "connection.failed.authentication.delay.ms", "must be less than connections.max.idle.ms=%d", idle)
	}
	return nil
}

// ConnectionsPerIP parses max.connections.per.ip.overrides, a comma-separated list of host:count
// pairs.
func (v *Values) ConnectionsPerIP() (map[string]int, error) {
	const key = "max.connections.per.ip.overrides"
	m := map[string]int{}
	for _, pair := range splitList(v.String(key)) {
		i := strings.LastIndexByte(pair, ':')
		if i <= 0 {
			return nil, &Error{Key: key, Value: &pair, Reason: "expected host:count"}
		}
		n, err := strconv.ParseInt(strings.TrimSpace(pair[i+1:]), 10, 32)
		if err != nil || n < 0 {
			return nil, &Error{Key: key, Value: &pair, Reason: "expected host:count"}
		}
		m[strings.Trim(pair[:i], "[] ")] = int(n)
	}
	return m, nil
}
