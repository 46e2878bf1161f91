package config

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// cleanupKeys lists the topic settings that determine how long a record is kept. It omits settings
// such as segment.ms, which only affect how promptly an expired record is removed. It also omits
// local.retention.*, which removes only records that the remote store contains.
var cleanupKeys = [...]string{
	"cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms", "max.compaction.lag.ms", "delete.retention.ms", TieredKey,
}

// IsCleanupKey reports whether a topic setting determines how long records are kept, and so is part
// of a [Cleanup].
func IsCleanupKey(name string) bool { return slices.Contains(cleanupKeys[:], name) }

// BrokerCleanupKeys returns the broker settings from which topics inherit their retention and
// compaction settings.
func BrokerCleanupKeys() []string {
	var names []string
	for _, name := range cleanupKeys {
		for _, inherited := range Lookup(ScopeTopic, name).Inherits {
			names = append(names, inherited.Name)
		}
	}
	return names
}

// Cleanup holds the effective values, as text, of the settings that determine how long a topic
// keeps its records.
type Cleanup struct {
	texts [len(cleanupKeys)]string
}

// InheritedCleanup returns the Cleanup of a topic without overrides. layers contains the settings
// of a broker, in order of precedence. Without layers, the result contains Kafka's defaults.
func InheritedCleanup(layers ...map[string]string) Cleanup {
	broker := &Values{scope: ScopeBroker}
	for _, props := range layers {
		broker.layers = append(broker.layers, layer{SourceStatic, props})
	}
	return broker.Cleanup()
}

// Cleanup returns what a topic without overrides inherits from a broker's settings.
func (v *Values) Cleanup() Cleanup {
	topic := Values{scope: ScopeTopic, parent: v}
	var c Cleanup
	for i, name := range cleanupKeys {
		c.texts[i], _ = topic.Text(name)
	}
	return c
}

// With returns c with a topic's overrides applied.
func (c Cleanup) With(topic map[string]string) Cleanup {
	for i, name := range cleanupKeys {
		if text, isSet := topic[name]; isSet {
			c.texts[i] = text
		}
	}
	return c
}

// Settings returns the values of c as a map of topic settings.
func (c Cleanup) Settings() map[string]string {
	settings := map[string]string{}
	for i, name := range cleanupKeys {
		settings[name] = c.texts[i]
	}
	return settings
}

func (c Cleanup) text(name string) string { return trim(c.texts[slices.Index(cleanupKeys[:], name)]) }

// value returns the parsed value of a setting. It returns nil if the text is invalid. It also
// returns nil for a ${...} reference, which only the broker can resolve.
func (c Cleanup) value(name string) any {
	text := c.text(name)
	value, err := Lookup(ScopeTopic, name).parseType(text)
	if err != nil || strings.Contains(text, "${") {
		return nil
	}
	return value
}

// hasPolicy reports whether cleanup.policy includes policy. If the setting cannot be parsed, it
// returns the inDoubt argument.
func (c Cleanup) hasPolicy(policy string, inDoubt bool) bool {
	policies, isKnown := c.value("cleanup.policy").([]string)
	if !isKnown {
		return inDoubt
	}
	return slices.Contains(policies, policy)
}

func (c Cleanup) isUnlimited(name string) bool {
	limit, isKnown := c.value(name).(int64)
	return isKnown && limit < 0
}

// Limits returns the limits that are certainly in force, by the name of the topic setting. A higher
// one keeps more, and math.MaxInt64 is no limit. That is also the result for a value that the
// cleanup policy does not use, or that cannot be parsed.
func (c Cleanup) Limits() map[string]int64 {
	limits := map[string]int64{}
	for name, policy := range map[string]string{
		"retention.ms": "delete", "retention.bytes": "delete",
		"min.compaction.lag.ms": "compact", "max.compaction.lag.ms": "compact", "delete.retention.ms": "compact",
	} {
		limits[name] = math.MaxInt64
		if value, isKnown := c.value(name).(int64); isKnown && value >= 0 && c.hasPolicy(policy, false) {
			limits[name] = value
		}
	}
	return limits
}

// Removal describes a change to a topic setting that can cause records to be deleted sooner, such
// as a lower retention.ms.
type Removal struct {
	Key    string
	Before string
	After  string
}

// String returns a part of a sentence, such as "retention.ms=1000 instead of -1".
func (r *Removal) String() string {
	return fmt.Sprintf("%s=%s instead of %s", r.Key, r.After, r.Before)
}

// RemovesSooner compares a topic's old and new cleanup settings. It returns the first change that
// can remove records earlier, or nil. A changed value that cannot be parsed is assumed to remove
// records earlier.
//
// Lowering a limit is ignored if cleanup.policy does not use the limit. For example, retention.ms
// has no effect without "delete". A user cannot exploit this in two steps, because adding "delete"
// to the policy is itself reported.
func RemovesSooner(before, after Cleanup) *Removal {
	for _, name := range cleanupKeys {
		if changeRemovesSooner(name, before, after) {
			return &Removal{Key: name, Before: before.text(name), After: after.text(name)}
		}
	}
	return nil
}

func changeRemovesSooner(name string, before, after Cleanup) bool {
	if before.text(name) == after.text(name) {
		return false
	}
	deletes := after.hasPolicy("delete", true) && !(after.isUnlimited("retention.ms") && after.isUnlimited("retention.bytes"))
	compacts := after.hasPolicy("compact", true)
	switch name {
	case "cleanup.policy":
		return deletes && !before.hasPolicy("delete", false) || compacts && !before.hasPolicy("compact", false)
	case TieredKey:
		return IsTrue(before.text(name)) && !IsTrue(after.text(name))
	case "retention.ms", "retention.bytes":
		return deletes && isLower(name, before, after)
	}
	return compacts && isLower(name, before, after)
}

func isLower(name string, before, after Cleanup) bool {
	if after.isUnlimited(name) {
		return false
	}
	was, wasKnown := before.value(name).(int64)
	is, isKnown := after.value(name).(int64)
	return !wasKnown || !isKnown || was < 0 || is < was
}
