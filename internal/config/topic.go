package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/pattern"
)

// Topic returns the effective configuration of a topic: its overrides, and the broker's values for
// the rest. The error is an [*Error].
func Topic(broker *Values, overrides map[string]string) (*Values, error) {
	v, err := newValues(ScopeTopic, broker, layer{SourceTopic, overrides})
	if err != nil {
		return nil, err
	}
	if err := checkTopic(v); err != nil {
		return nil, err
	}
	return v, nil
}

// ValidateTopic checks the overrides of a new topic. Unlike [Topic] it refuses unknown names.
func ValidateTopic(broker *Values, overrides map[string]string) error {
	if err := unknown(ScopeTopic, overrides, "Unknown topic config name: "); err != nil {
		return err
	}
	v, err := Topic(broker, overrides)
	if err != nil {
		return err
	}
	return checkTieredTopic(v)
}

// ValidateTopicChange checks a change to a topic's settings. It accepts an unknown setting if the
// topic already had it with the same value. An example is message.format.version, which Kafka 4.0
// removed. Such settings have no effect.
func ValidateTopicChange(broker *Values, old, next map[string]string) error {
	known := maps.Clone(next)
	maps.DeleteFunc(known, func(name, value string) bool {
		was, had := old[name]
		return had && was == value && Lookup(ScopeTopic, name) == nil
	})
	if err := ValidateTopic(broker, known); err != nil {
		return err
	}
	return checkSwitchingOff(old, next)
}

// Group returns the effective configuration of a group.
func Group(broker *Values, overrides map[string]string) (*Values, error) {
	return newValues(ScopeGroup, broker, layer{SourceGroup, overrides})
}

// ValidateGroup checks the overrides of a group.
func ValidateGroup(broker *Values, overrides map[string]string) error {
	if err := unknown(ScopeGroup, overrides, "Unknown group config name: "); err != nil {
		return err
	}
	v, err := Group(broker, overrides)
	if err != nil {
		return err
	}
	return checkGroup(v)
}

// ErrClientMetrics is returned for an invalid client metrics subscription (INVALID_REQUEST).
var ErrClientMetrics = errors.New("invalid client metrics subscription")

// matchable are the client properties that a subscription can select.
var matchable = []string{
	"client_instance_id", "client_id", "client_software_name", "client_software_version", "client_source_address", "client_source_port",
}

// ValidateClientMetrics checks a client metrics subscription (KIP-714).
func ValidateClientMetrics(props map[string]string) error {
	for _, name := range sortedKeys(props) {
		if Lookup(ScopeClientMetrics, name) == nil {
			return fmt.Errorf("%w: Unknown client metrics configuration: %s", ErrClientMetrics, name)
		}
	}
	v, err := ClientMetrics(props)
	if err != nil {
		return err
	}
	if ms := v.Int64("interval.ms"); ms < 100 || ms > 3600000 {
		return fmt.Errorf("%w: Invalid value %d for interval.ms, interval must be between 100 and 3600000 (1 hour)", ErrClientMetrics, ms)
	}
	for _, pair := range v.List("match") {
		name, expr, ok := strings.Cut(pair, "=")
		_, err := pattern.Parse(strings.TrimSpace(expr))
		if limit, isLimit := errors.AsType[*pattern.LimitError](err); isLimit {
			return &Error{
				Key:    "match",
				Value:  &pair,
				whole:  true,
				Reason: fmt.Sprintf("The client matching pattern %.200s is too costly: %v", pair, limit),
			}
		}
		if !ok || err != nil || !slices.Contains(matchable, strings.TrimSpace(name)) {
			return &Error{Key: "match", Value: &pair, whole: true, Reason: "Illegal client matching pattern: " + pair}
		}
	}
	return nil
}

// ClientMetrics returns the configuration of a client metrics subscription.
func ClientMetrics(props map[string]string) (*Values, error) {
	return newValues(ScopeClientMetrics, nil, layer{SourceClientMetrics, props})
}

func unknown(scope Scope, props map[string]string, message string) error {
	for _, name := range sortedKeys(props) {
		if Lookup(scope, name) == nil {
			return fmt.Errorf("%w: %s%s", ErrUnknownKey, message, name)
		}
	}
	return nil
}

// checkTopic checks combinations of topic keys.
func checkTopic(v *Values) error {
	min, max := v.Int64("min.compaction.lag.ms"), v.Int64("max.compaction.lag.ms")
	if min > max {
		return &Error{Key: "max.compaction.lag.ms", Value: new(strconv.FormatInt(max, 10)), whole: true,
			Reason: fmt.Sprintf("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", min, max)}
	}
	return nil
}

// scale converts a broker's value to the unit of the topic or group key that inherits it, such as
// hours to milliseconds. Negative numbers (no limit) stay unchanged.
func scale(text string, factor int64) string {
	if factor == 1 {
		return text
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n < 0 {
		return text
	}
	if n > (1<<63-1)/factor {
		return strconv.FormatInt(1<<63-1, 10)
	}
	return strconv.FormatInt(n*factor, 10)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
