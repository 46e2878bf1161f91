package metadata

import (
	"slices"
	"strings"
)

// A node tells the others about itself with these features of its registration. They are never finalized, so controllers of Apache Kafka
// and of older releases only store them.
const (
	ProtectionFeature    = "gregor.deletion.protection" // the node honours deletion.protection
	TrashFeature         = "gregor.trash"               // the node knows the trash
	SettingFeaturePrefix = "gregor.setting."            // followed by NAME=VALUE, for a setting in the node's file
	StoreFeaturePrefix   = "gregor.store="              // followed by the identity of a broker's remote store, as JSON
)

// NodeFeatures returns the features of a node that announces these settings. They go into the metadata log, so they must have no secret.
func NodeFeatures(settings map[string]string) []string {
	names := []string{ProtectionFeature, TrashFeature}
	for name, value := range settings {
		names = append(names, SettingFeaturePrefix+name+"="+value)
	}
	slices.Sort(names)
	return names
}

// AnnouncedSettings returns the settings in the features of a registration.
func AnnouncedSettings(features map[string]VersionRange) map[string]string {
	settings := map[string]string{}
	for feature := range features {
		if setting, ok := strings.CutPrefix(feature, SettingFeaturePrefix); ok {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
	}
	return settings
}

// HonoursProtection reports whether the broker knows deletion.protection. Only such a broker announces its settings and its store.
func (b *Broker) HonoursProtection() bool { return b.Features[ProtectionFeature].Max > 0 }

// LacksStore reports whether the broker is known to have no remote store. Apache Kafka and older releases do not tell.
func (b *Broker) LacksStore() bool {
	for feature := range b.Features {
		if strings.HasPrefix(feature, StoreFeaturePrefix) {
			return false
		}
	}
	return b.HonoursProtection()
}
