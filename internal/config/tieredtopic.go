package config

import (
	"fmt"
	"slices"
	"strconv"
)

// TieredKey turns tiered storage on for a topic.
const TieredKey = "remote.storage.enable"

// restoreKey is set while a topic is being restored from the remote store. Kafka has no such key,
// so DescribeConfigs shows it only while it is set.
const restoreKey = "remote.log.restore"

// sameAsTotal is a special value of local.retention.ms and local.retention.bytes. It means that the
// local retention equals retention.ms or retention.bytes.
const sameAsTotal = -2

// retentionUnits lists the suffixes of the retention settings, in the order in which Kafka
// validates them.
var retentionUnits = [...]string{"bytes", "ms"}

// IsTiered reports whether the overrides of a topic turn tiered storage on.
func IsTiered(overrides map[string]string) bool { return IsTrue(overrides[TieredKey]) }

// LocalRetention returns a topic's effective local.retention.ms or local.retention.bytes, for the
// unit "ms" or "bytes". -1 means no limit.
//
// The result is capped at the total retention. That is needed because the broker's default
// retention may have been lowered since the topic's settings were validated.
func (v *Values) LocalRetention(unit string) int64 {
	local := v.Int64("local.retention." + unit)
	total := v.Int64("retention." + unit)
	if exceeds(local, total) || local == sameAsTotal {
		return total
	}
	return local
}

// exceeds reports whether a local retention is longer than the total one.
func exceeds(local, total int64) bool {
	return total >= 0 && (local == -1 || local > total)
}

// CheckTierable returns an error if a topic enables tiered storage but cannot use it. The result
// depends on the broker's settings, so a topic that was valid when it was configured can fail
// later.
func (v *Values) CheckTierable() error {
	switch {
	case !v.Bool(TieredKey):
		return nil
	case !v.parent.HasTiering():
		return verbatimError(TieredKey,
			"Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
	case slices.Contains(v.List("cleanup.policy"), "compact"):
		return verbatimError("cleanup.policy",
			"Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.")
	}
	return nil
}

// checkTieredTopic checks the settings for tiered storage before they are stored. The messages are
// Kafka's.
func checkTieredTopic(v *Values) error {
	if err := v.CheckTierable(); err != nil {
		return err
	}
	if !v.Bool(TieredKey) {
		if v.source["local.retention.ms"] == SourceTopic || v.source["local.retention.bytes"] == SourceTopic {
			return checkLocalRetention(v)
		}
		return nil
	}
	if err := checkLocalLimits(v); err != nil {
		return err
	}
	return checkCopyDisabled(v)
}

// checkLocalLimits checks that remote.copy.lag.ms <= local.retention.ms <= retention.ms, and the
// same for the limits in bytes.
func checkLocalLimits(v *Values) error {
	if err := checkLocalRetention(v); err != nil {
		return err
	}
	for _, unit := range retentionUnits {
		key := "remote.copy.lag." + unit
		lag := v.Int64(key)
		local := v.LocalRetention(unit)
		if local >= 0 && lag > local {
			reason := fmt.Sprintf("Value must not exceed local.retention.%s (effective value: %d)", unit, local)
			return &Error{Key: key, Value: new(strconv.FormatInt(lag, 10)), Reason: reason}
		}
	}
	return nil
}

// checkLocalRetention checks that local retention is not longer than total retention (KIP-405).
func checkLocalRetention(v *Values) error {
	for _, unit := range retentionUnits {
		key := "local.retention." + unit
		local := v.Int64(key)
		total := v.Int64("retention." + unit)
		if !exceeds(local, total) {
			continue
		}
		reason := fmt.Sprintf("Value must not be more than retention.%s property value: %d", unit, total)
		if local == -1 {
			reason = fmt.Sprintf("Value must not be -1 as retention.%s value is set as %d.", unit, total)
		}
		return &Error{Key: key, Value: new(strconv.FormatInt(local, 10)), Reason: reason}
	}
	return nil
}

// checkCopyDisabled requires the local retention to equal the total retention if
// remote.log.copy.disable has stopped a topic's uploads (KIP-950).
func checkCopyDisabled(v *Values) error {
	if !v.Bool("remote.log.copy.disable") {
		return nil
	}
	for _, unit := range retentionUnits {
		if v.LocalRetention(unit) != v.Int64("retention."+unit) {
			return verbatimError("local.retention."+unit,
				"When `remote.log.copy.disable` is set to true, the `local.retention.%s` and `retention.%s` must be "+
					"set to the identical value because there will be no more logs copied to the remote storage.", unit, unit)
		}
	}
	return nil
}

// checkSwitchingOff refuses to disable tiered storage for a topic unless
// remote.log.delete.on.disable is true (KIP-950).
func checkSwitchingOff(old, next map[string]string) error {
	if !IsTiered(old) || IsTiered(next) || IsTrue(next["remote.log.delete.on.disable"]) {
		return nil
	}
	return verbatimError(TieredKey, "It is invalid to disable remote storage without deleting remote data. "+
		"If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. "+
		"If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
}
