package rebuild

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
)

// A copy may have outdated settings, and brokers apply them as soon as they start. The functions here stop retention and compaction until
// the operator has checked. Compaction is stopped by its lag, because clients such as Kafka Connect insist on the policy.

const (
	policyKey       = "cleanup.policy"
	brokerPolicyKey = "log.cleanup.policy"
	minLagKey       = "min.compaction.lag.ms"
	maxLagKey       = "max.compaction.lag.ms" // must not be below the minimum
	endlessLag      = "9223372036854775807"
)

// pinInherited gives a protected topic settings in place of those that it inherits, because the result has no registrations. The
// brokers' files may keep less than the copy says, or more. So no inherited value may remove a record.
func (b *builder) pinInherited(image *metadata.Image, t *metadata.Topic, settings map[string]string) {
	pins := controller.PinsForAnyBroker(image, t)
	if len(pins) == 0 {
		return
	}
	former := config.ShortestCleanup().With(settings).With(pins).Settings() // only the shortest values need no pin
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if pins[key] != "" && pins[key] != "-1" {
			pins[key] = "-1"
			followTotalRetention(settings)
		}
	}
	if _, internal := b.Internal[t.Name]; !internal && concernsCompaction(pins) {
		stopCompaction(pins)
	}
	maps.Copy(settings, pins)
	var texts []string
	for _, key := range slices.Sorted(maps.Keys(pins)) {
		text := key + "=" + pins[key]
		if pins[key] != former[key] {
			text += " instead of " + former[key]
		}
		texts = append(texts, text)
	}
	b.change("Give the protected topic %s settings of its own, because its brokers may start with other defaults: %s. "+
		"To limit its growth later, lift the protection, set the former values for the topic, and turn the protection on again.", t.Name, strings.Join(texts, ", "))
}

// stopCleanup carries out --stop-retention.
func (b *builder) stopCleanup() {
	compactsByDefault := b.compactsByDefault()
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		if _, internal := b.Internal[name]; internal {
			continue
		}
		settings := b.topics[name].config
		former := func(key string) string { return cmp.Or(settings[key], "the broker's default") }
		if settings["retention.ms"] != "-1" || settings["retention.bytes"] != "-1" {
			b.change("Set retention.ms=-1 and retention.bytes=-1 for topic %s. They were %s and %s.", name, former("retention.ms"), former("retention.bytes"))
			settings["retention.ms"] = "-1"
			settings["retention.bytes"] = "-1"
			followTotalRetention(settings)
		}
		_, hasPolicy := settings[policyKey]
		mayCompact := concernsCompaction(settings) || !hasPolicy && compactsByDefault
		if mayCompact && settings[minLagKey] != endlessLag {
			b.change("Stop the compaction of topic %s: set %s and %s to %s. They were %s and %s.", name, minLagKey, maxLagKey, endlessLag, former(minLagKey), former(maxLagKey))
			stopCompaction(settings)
		}
	}
}

// stopCompaction also keeps the tombstones, because only a compaction removes them.
func stopCompaction(settings map[string]string) {
	settings[minLagKey] = endlessLag
	settings[maxLagKey] = endlessLag
}

// concernsCompaction reports whether some settings of a topic turn compaction on, or adjust one that the topic may have anyway.
func concernsCompaction(settings map[string]string) bool {
	if policy, isSet := settings[policyKey]; isSet {
		return hasCompact(policy)
	}
	return settings[minLagKey] != "" || settings[maxLagKey] != "" || settings["delete.retention.ms"] != ""
}

// compactsByDefault reports whether the base knows of a file or a dynamic default that turns compaction on.
func (b *builder) compactsByDefault() bool {
	for broker := range b.base.Brokers() {
		if hasCompact(metadata.AnnouncedSettings(broker.Features)[brokerPolicyKey]) {
			return true
		}
	}
	for r, values := range b.base.Configs() {
		if r.Kind == metadata.BrokerConfig && hasCompact(values[brokerPolicyKey]) {
			return true
		}
	}
	return false
}

// hasCompact is also true for a reference to a config provider, which only a broker can resolve.
func hasCompact(policy string) bool {
	return strings.Contains(policy, "compact") || strings.Contains(policy, "${")
}
