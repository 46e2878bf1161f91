package rebuild

import (
	"maps"
	"slices"

	"gregor/internal/config"
	"gregor/internal/protocol/ident"
)

// The settings of a topic that decide what becomes of its remote records.
const (
	tieredKey          = "remote.storage.enable"
	deleteOnDisableKey = "remote.log.delete.on.disable"
	copyDisabledKey    = "remote.log.copy.disable"
)

// keepRemoteParts protects remote records from outdated topic settings. It looks for topics whose
// logs have had tiered storage, but whose recovered settings do not enable it. It changes their
// settings so that the brokers do not delete the remote records.
func (b *builder) keepRemoteParts() {
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		t := b.topics[name]
		if config.IsTrue(t.config[tieredKey]) || !slices.ContainsFunc(t.logs, b.isTieredUnknown) {
			continue
		}
		b.Differs = true
		if t.settingsLost && b.topics[ident.RemoteLogTopic] != nil {
			// Enabling tiered storage deletes no records here, because a topic whose settings were
			// lost gets unlimited retention.
			t.config[tieredKey] = "true"
			b.change("Set %s=true for topic %s, because its logs have had tiered storage.", tieredKey, name)
			continue
		}
		delete(t.config, deleteOnDisableKey)
		b.lose(
			"The logs of topic %s have had tiered storage, but its settings do not say so. The brokers keep its records, and may not serve the remote ones. "+
				"Check its retention, and then set %s=true.", name, tieredKey)
	}
}

// isTieredUnknown reports whether the recovery may be missing a topic's tiered storage settings.
// That is the case if both of these hold:
//   - The log's files suggest that it has used tiered storage.
//   - The metadata from which the recovery starts may be older than the log.
func (b *builder) isTieredUnknown(l located) bool {
	// A log from Apache Kafka has no marker that says it is tiered. The only sign is a leader epoch
	// that starts before the first local segment. A crash can cause that in any log, so also
	// require that __remote_log_metadata exists.
	ofKafka := l.dir.Seen.IsZero() && l.StartsEarlier && b.topics[ident.RemoteLogTopic] != nil
	isKnown := b.base.TopicByID(l.TopicID) != nil && b.Chosen.relationTo(l.dir) == confirmed
	return (l.Tiered || ofKafka) && !isKnown
}
