package metadata

import (
	"slices"
	"strings"
)

// A node announces its capabilities and settings by listing these names as supported features in
// its registration. The features are never finalized, so even controllers of Apache Kafka accept
// and store them.
const (
	ProtectionFeature = "gregor.deletion.protection" // the node honours deletion.protection
	TrashFeature      = "gregor.trash"               // the node supports the trash for deleted topics
	BackupFeature     = "gregor.backup"              // the node can restore a topic from a backup
	// SettingFeaturePrefix begins a feature name that announces a setting from the node's
	// properties file: gregor.setting.NAME=VALUE.
	SettingFeaturePrefix = "gregor.setting."
	// StoreFeaturePrefix begins a feature name that announces the broker's remote store. The rest
	// of the name is JSON that identifies the store.
	StoreFeaturePrefix = "gregor.store="
	// BackupStoreFeaturePrefix begins a feature name that announces the store and the key of the
	// broker's automatic backup.
	BackupStoreFeaturePrefix = "gregor.backup.store="
)

// NodeFeatures returns the feature names with which a node announces its capabilities and the given
// settings. They are written to the metadata log, so settings must not contain secrets.
func NodeFeatures(settings map[string]string) []string {
	names := []string{ProtectionFeature, TrashFeature, MirrorFeature, BackupFeature}
	for name, value := range settings {
		names = append(names, SettingFeaturePrefix+name+"="+value)
	}
	slices.Sort(names)
	return names
}

// AnnouncedSettings extracts the settings that a node has encoded as feature names in its
// registration; see [NodeFeatures].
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

// HonoursProtection reports whether the broker supports deletion.protection. If it does not, its
// registration says nothing about its settings or its remote store either.
func (b *Broker) HonoursProtection() bool { return b.Features[ProtectionFeature].Max > 0 }

// LacksStore reports whether the broker is known to have no remote store. It returns false for
// Apache Kafka, which does not announce its store.
func (b *Broker) LacksStore() bool {
	for feature := range b.Features {
		if strings.HasPrefix(feature, StoreFeaturePrefix) {
			return false
		}
	}
	return b.HonoursProtection()
}
