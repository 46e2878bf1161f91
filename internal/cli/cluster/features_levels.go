package cluster

import (
	"errors"
	"fmt"

	"gregor/internal/metadata"
)

// The kafka-features subcommands version-mapping and feature-dependencies use a built-in table of
// Kafka releases, and do not contact a cluster.

const metadataVersion = metadata.MetadataVersionFeature

// levelText formats a feature level. A level of metadata.version is shown as its release name.
func levelText(feature string, level int16) string {
	if feature != metadataVersion {
		return fmt.Sprint(level)
	}
	if name, ok := metadata.ReleaseName(level); ok {
		return name
	}
	return fmt.Sprintf("UNKNOWN %d", level)
}

// featureLevel is one feature at one level.
type featureLevel struct {
	Feature string `json:"feature"`
	Level   int16  `json:"level"`
	Release string `json:"release,omitempty"` // set only for metadata.version
}

func newFeatureLevel(feature string, level int16) featureLevel {
	l := featureLevel{Feature: feature, Level: level}
	if feature == metadataVersion {
		l.Release, _ = metadata.ReleaseName(level)
	}
	return l
}

func (l featureLevel) String() string {
	if l.Release != "" {
		return fmt.Sprintf("%s=%d (%s)", l.Feature, l.Level, l.Release)
	}
	return fmt.Sprintf("%s=%d", l.Feature, l.Level)
}

// versionMapping returns the default level of every feature in a Kafka release. The entry for
// metadata.version names the release exactly as the user typed it.
func versionMapping(text string) ([]featureLevel, error) {
	level, err := metadata.ParseRelease(text)
	if err != nil {
		return nil, err
	}
	levels := []featureLevel{{metadataVersion, level, text}}
	for _, f := range metadata.KafkaFeatures() {
		levels = append(levels, featureLevel{Feature: f.Name, Level: f.DefaultLevel(level)})
	}
	return levels, nil
}

// dependencies returns the levels of other features that a feature level requires.
func dependencies(feature string, level int16) ([]featureLevel, error) {
	if feature == metadataVersion {
		if _, ok := metadata.ReleaseName(level); !ok {
			return nil, fmt.Errorf("Unknown metadata.version %d", level)
		}
		return nil, nil
	}
	for _, f := range metadata.KafkaFeatures() {
		if f.Name != feature {
			continue
		}
		if level < 0 || level > f.MaxLevel() {
			return nil, fmt.Errorf("No feature:%s with feature level %d", feature, level)
		}
		if feature == "eligible.leader.replicas.version" && level == 1 {
			return []featureLevel{newFeatureLevel(metadataVersion, 23)}, nil
		}
		return nil, nil
	}
	return nil, errors.New("Unknown feature: " + feature)
}
