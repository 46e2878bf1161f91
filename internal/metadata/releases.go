package metadata

import (
	"fmt"
	"strings"
)

// LatestRelease is the name of MaxMetadataVersion.
const LatestRelease = "4.4-IV2"

// releases lists the names of the levels of metadata.version, starting at MinMetadataVersion. The
// levels after LatestRelease are unstable.
const releases = `3.3-IV3 3.4-IV0 3.5-IV0 3.5-IV1 3.5-IV2 3.6-IV0 3.6-IV1 3.6-IV2 3.7-IV0 3.7-IV1 3.7-IV2 3.7-IV3 3.7-IV4 3.8-IV0 3.9-IV0
	4.0-IV0 4.0-IV1 4.0-IV2 4.0-IV3 4.1-IV0 4.1-IV1 4.2-IV0 4.2-IV1 4.3-IV0 4.4-IV0 4.4-IV1 4.4-IV2 4.5-IV0`

// ReleaseName returns the name of a level of metadata.version.
func ReleaseName(level int16) (name string, ok bool) {
	names, i := strings.Fields(releases), int(level)-int(MinMetadataVersion)
	if i < 0 || i >= len(names) {
		return "", false
	}
	return names[i], true
}

// ParseRelease returns the level of metadata.version for a name such as 4.0-IV1. For a release
// number such as 4.0 or 4.0.1, it returns the last stable level of that release.
func ParseRelease(text string) (level int16, err error) {
	name := text
	if parts := strings.SplitN(text, ".", 3); len(parts) > 2 {
		name = parts[0] + "." + parts[1]
	}
	names := strings.Fields(releases)
	for i := len(names) - 1; i >= 0; i-- {
		level := MinMetadataVersion + int16(i)
		if names[i] == name || level <= MaxMetadataVersion && strings.HasPrefix(names[i], name+"-") {
			return level, nil
		}
	}
	//lint:ignore ST1005 the text is Kafka's
	return 0, fmt.Errorf("Unknown metadata.version '%s'. Supported metadata.version are: %s", text, strings.Join(names, ", "))
}

// Feature is a feature of Apache Kafka other than metadata.version.
type Feature struct {
	Name string
	// since[i] is the lowest metadata.version with which a new cluster gets level i+1 of the
	// feature.
	since []int16
}

// KafkaFeatures returns the features in the order in which Kafka's tools print them.
func KafkaFeatures() []Feature {
	return []Feature{
		{KRaftVersionFeature, []int16{21}},
		{TransactionVersion, []int16{24, 24}},
		{GroupVersionFeature, []int16{22}},
		{ELRVersionFeature, []int16{26}},
		{ShareVersionFeature, []int16{28, 31}},
		{StreamsVersionFeature, []int16{29}},
	}
}

// MaxLevel returns the highest level that Apache Kafka knows.
func (f Feature) MaxLevel() int16 { return int16(len(f.since)) }

// DefaultLevel returns the level that a new cluster with this metadata.version has.
func (f Feature) DefaultLevel(metadataVersion int16) (level int16) {
	for level < f.MaxLevel() && f.since[level] <= metadataVersion {
		level++
	}
	return level
}
