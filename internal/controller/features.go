package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SupportedFeatures returns the range of levels that gregor supports, for each feature.
func SupportedFeatures() map[string]metadata.VersionRange {
	return map[string]metadata.VersionRange{
		metadata.MetadataVersionFeature: {Min: metadata.MinMetadataVersion, Max: metadata.MaxMetadataVersion},
		metadata.KRaftVersionFeature:    {Min: 0, Max: 1},
		metadata.GroupVersionFeature:    {Min: 0, Max: 1},
		metadata.ShareVersionFeature:    {Min: 0, Max: 2},
		metadata.StreamsVersionFeature:  {Min: 0, Max: 1},
		metadata.TransactionVersion:     {Min: 0, Max: 2},
		metadata.ELRVersionFeature:      {Min: 0, Max: 1},
	}
}

// BootstrapRecords returns the first records of a new cluster: the newest level of each feature
// (KIP-584).
func BootstrapRecords() []metadata.Versioned {
	return FeatureRecords(DefaultLevels(metadata.MaxMetadataVersion))
}

// DefaultLevels returns the feature levels of a new cluster with the given metadata.version. It
// omits kraft.version, which depends on whether the voters are static or dynamic.
func DefaultLevels(metadataVersion int16) map[string]int16 {
	levels, supported := map[string]int16{metadata.MetadataVersionFeature: metadataVersion}, SupportedFeatures()
	for _, f := range metadata.KafkaFeatures() {
		if f.Name != metadata.KRaftVersionFeature {
			levels[f.Name] = min(f.DefaultLevel(metadataVersion), supported[f.Name].Max)
		}
	}
	return levels
}

// FeatureRecords returns the records that give a new cluster these levels, metadata.version first.
func FeatureRecords(levels map[string]int16) []metadata.Versioned {
	record := func(name string) metadata.Versioned {
		return metadata.Versioned{Record: &metadata.FeatureLevelRecord{Name: name, FeatureLevel: levels[name]}}
	}
	records := []metadata.Versioned{record(metadata.MetadataVersionFeature)}
	for _, name := range slices.Sorted(maps.Keys(levels)) {
		if name != metadata.MetadataVersionFeature && levels[name] > 0 {
			records = append(records, record(name))
		}
	}
	return records
}

// BootstrapFrom returns the first records of a new cluster, given the encoded records that
// kafka-storage format has stored: SCRAM users and feature levels. Levels that gregor does not
// support are lowered.
func BootstrapFrom(values [][]byte) ([]metadata.Versioned, error) {
	var records []metadata.Versioned
	supported := SupportedFeatures()
	features := false
	for _, value := range values {
		r, err := metadata.Parse(value)
		if err != nil {
			return nil, err
		}
		if f, ok := r.Record.(*metadata.FeatureLevelRecord); ok {
			features = true
			level, err := adoptLevel(supported, f.Name, f.FeatureLevel)
			if err != nil {
				return nil, err
			}
			if level == 0 {
				continue
			}
			r.Record = &metadata.FeatureLevelRecord{Name: f.Name, FeatureLevel: level}
		}
		records = append(records, r)
	}
	if !features {
		records = append(BootstrapRecords(), records...)
	}
	return records, nil
}

// adoptLevel returns level if gregor supports it for the named feature, and otherwise the highest
// supported level. An unsupported metadata.version is an error.
func adoptLevel(supported map[string]metadata.VersionRange, name string, level int16) (int16, error) {
	r := supported[name]
	if level <= r.Max && level >= r.Min {
		return level, nil
	}
	if name == metadata.MetadataVersionFeature {
		return 0, fmt.Errorf("the metadata log has %s %d, but this program supports only %d to %d; use the program that wrote the log",
			name, level, r.Min, r.Max)
	}
	return r.Max, nil
}

// adoptFeatures returns the records that lower each unsupported feature level to the highest level
// that gregor supports. A log written by Apache Kafka may have finalized higher levels, which would
// keep all gregor brokers from registering.
func (m *machine) adoptFeatures() ([]metadata.Record, error) {
	var records []metadata.Record
	supported, features := SupportedFeatures(), m.hard.image.Features()
	for _, name := range slices.Sorted(maps.Keys(features)) {
		level, err := adoptLevel(supported, name, features[name])
		if err != nil {
			return nil, err
		}
		if level != features[name] {
			records = append(records, &metadata.FeatureLevelRecord{Name: name, FeatureLevel: level})
		}
	}
	return records, nil
}

// Upgrade types of UpdateFeatures (KIP-778).
const (
	upgrade         = 1
	safeDowngrade   = 2
	unsafeDowngrade = 3
)

// updateFeatures handles UpdateFeatures (KIP-584, KIP-778). Either all updates succeed, or none.
func (m *machine) updateFeatures(e env, req *kmsg.UpdateFeaturesRequest) decision {
	resp := req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	var records []metadata.Record
	var failed *apiError
	upgradeQuorum := false
	levels := maps.Clone(m.hard.image.Features())
	for _, u := range req.FeatureUpdates {
		levels[u.Feature] = u.MaxVersionLevel
	}
	for _, u := range req.FeatureUpdates {
		failed = m.checkFeature(e, req, u, levels)
		if failed != nil {
			break
		}
		if u.Feature == metadata.KRaftVersionFeature {
			upgradeQuorum = upgradeQuorum || u.MaxVersionLevel > e.kraftVersion
			continue
		}
		if u.MaxVersionLevel == m.hard.image.Features()[u.Feature] {
			continue // the level is unchanged, so unlike Apache Kafka, write no record
		}
		records = append(records, &metadata.FeatureLevelRecord{Name: u.Feature, FeatureLevel: u.MaxVersionLevel})
		switch {
		case u.Feature == metadata.ELRVersionFeature && u.MaxVersionLevel > 0:
			records = append(records, m.minISRRecords(e)...)
		case u.Feature == metadata.ELRVersionFeature:
			// The request disables eligible leader replicas (ELR). With the feature off, the
			// controller no longer clears the ELR lists when min.insync.replicas changes, so they
			// could become wrong. Clear them now, in case the feature is enabled again later.
			records = append(records, m.clearAllELR()...)
		}
	}
	if failed != nil {
		failed = refuse(failed.code, "The update failed for all features since the following feature had an error: %s", failed.text)
	}
	failed.put(&resp.ErrorCode, &resp.ErrorMessage)
	if req.Version < 2 && failed == nil {
		for _, u := range req.FeatureUpdates {
			none := "NONE" // Kafka's text for success
			resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{Feature: u.Feature, ErrorMessage: &none})
		}
	}
	if failed != nil || req.ValidateOnly {
		records, upgradeQuorum = nil, false
	}
	return decision{records: records, upgradeQuorum: upgradeQuorum, reply: resp}
}

// checkFeature checks one update. levels are the levels after all updates of the request.
func (m *machine) checkFeature(
	e env, req *kmsg.UpdateFeaturesRequest, u kmsg.UpdateFeaturesRequestFeatureUpdate, levels map[string]int16,
) *apiError {
	kind := u.UpgradeType
	if req.Version == 0 {
		kind = upgrade // Kafka's controllers ignore AllowDowngrade
	}
	bad := func(format string, args ...any) *apiError {
		err := refuse(kerr.InvalidUpdateVersion, format, args...)
		return refuse(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s. %s", u.MaxVersionLevel, u.Feature, err.text)
	}
	level, current := u.MaxVersionLevel, m.hard.image.Features()[u.Feature]
	if u.Feature == metadata.KRaftVersionFeature {
		current = e.kraftVersion
	}
	if kind < upgrade || kind > unsafeDowngrade {
		return bad("The controller does not support the given upgrade type.")
	}
	if level < 0 {
		return bad("A feature version cannot be less than 0.")
	}
	if who, r, ok := m.findUnsupported(e, u.Feature, level); ok {
		if r == (metadata.VersionRange{}) {
			return bad("%s does not support this feature.", who)
		}
		return bad("%s only supports versions %d-%d", who, r.Min, r.Max)
	}
	switch {
	case level < current && kind == upgrade:
		return bad("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case level > current && kind != upgrade:
		return bad("Can't downgrade to a newer version.")
	case level > current && u.Feature == metadata.KRaftVersionFeature &&
		(e.config.OnZooKeeper() || len(e.config.List("controller.listener.names")) == 0):
		return bad("Only a quorum of controllers has this feature. Name the others with --feature, in place of --release-version.")
	case level < current && u.Feature == metadata.KRaftVersionFeature:
		return bad("Can't downgrade the version of this feature.")
	case level < current && u.Feature == metadata.MetadataVersionFeature && metadata.LosesRecords(current, level):
		why := "Refusing to perform the requested downgrade because it might delete metadata information."
		if kind == unsafeDowngrade {
			why = "Unsafe metadata downgrade is not supported in this version."
		}
		return refuse(kerr.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. %s", current, level, why)
	case u.Feature == metadata.ELRVersionFeature && level > 0 && levels[metadata.MetadataVersionFeature] < metadata.LevelELR:
		return bad("%s could not be set to %d because it depends on %s level %d",
			u.Feature, level, metadata.MetadataVersionFeature, metadata.LevelELR)
	}
	return nil
}

// findUnsupported looks for a node that does not support the given level of a feature. It returns a
// description of that node, and the range that the node supports.
func (m *machine) findUnsupported(e env, feature string, level int16) (who string, r metadata.VersionRange, found bool) {
	if r := SupportedFeatures()[feature]; level < r.Min || level > r.Max {
		return "Local controller " + strconv.Itoa(e.config.Int("node.id")), r, true
	}
	for b := range m.hard.image.Brokers() {
		if r := b.Features[feature]; level != 0 && (level < r.Min || level > r.Max) {
			return "Broker " + strconv.Itoa(int(b.ID)), r, true
		}
	}
	for c := range m.hard.image.Controllers() {
		if r := c.Features[feature]; level != 0 && (level < r.Min || level > r.Max) {
			return "Controller " + strconv.Itoa(int(c.ID)), r, true
		}
	}
	return "", r, false
}
