package metadata

import "strings"

// ProtectionFeature is in the registration of each node that honours deletion.protection. Like the features below it is never finalized,
// so controllers of Apache Kafka and of older releases only store it.
const ProtectionFeature = "gregor.deletion.protection"

// CleanupFeaturePrefix is followed by NAME=VALUE, for each setting in a broker's file that says how long records are kept.
const CleanupFeaturePrefix = "gregor.cleanup."

// HonoursProtection reports whether the broker knows deletion.protection. Only such a broker has [Broker.StaticCleanupSettings].
func (b *Broker) HonoursProtection() bool { return b.Features[ProtectionFeature].Max > 0 }

// StaticCleanupSettings returns the settings in the broker's file that say how long records are kept.
func (b *Broker) StaticCleanupSettings() map[string]string {
	settings := map[string]string{}
	for feature := range b.Features {
		if setting, ok := strings.CutPrefix(feature, CleanupFeaturePrefix); ok {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
	}
	return settings
}

// StoreFeaturePrefix is followed by the identity of a broker's remote store, as JSON.
const StoreFeaturePrefix = "gregor.store="

// LacksStore reports whether the broker is known to have no remote store. Apache Kafka and older releases do not tell.
func (b *Broker) LacksStore() bool {
	for feature := range b.Features {
		if strings.HasPrefix(feature, StoreFeaturePrefix) {
			return false
		}
	}
	return b.HonoursProtection()
}
