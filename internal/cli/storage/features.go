package storage

import (
	"cmp"
	"errors"
	"fmt"
	"gregor/internal/metadata"
	"strconv"
	"strings"
)

// firstLevels returns a new cluster's feature levels from --release-version and --feature: the
// level of metadata.version, and the levels of any other features that the user named.
func firstLevels(f options) (metadataVersion int16, features map[string]int16, err error) {
	features = map[string]int16{}
	for _, text := range f.features {
		name, number, ok := strings.Cut(text, "=")
		level, err := strconv.ParseInt(strings.TrimSpace(number), 10, 16)
		if !ok || err != nil {
			return 0, nil, fmt.Errorf("Can't parse feature=level string %s: want a name and a number, such as transaction.version=1.", text)
		}
		features[strings.TrimSpace(name)] = int16(level)
	}
	kraft := int16(0)
	if f.standalone || f.noInitialControllers || f.initialControllers != "" {
		kraft = 1
	}
	if level, ok := features[metadata.KRaftVersionFeature]; ok && level != kraft {
		return 0, nil, fmt.Errorf(
			"Cannot set kraft.version to %d: it is 1 with --standalone, --initial-controllers or --no-initial-controllers, and 0 without them.",
			level)
	}
	metadataVersion, named := features[metadata.MetadataVersionFeature]
	delete(features, metadata.KRaftVersionFeature)
	delete(features, metadata.MetadataVersionFeature)
	if !named {
		metadataVersion, err = metadata.ParseRelease(cmp.Or(f.release, metadata.LatestRelease))
	} else if f.release != "" {
		err = errors.New("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.")
	}
	return metadataVersion, features, err
}
