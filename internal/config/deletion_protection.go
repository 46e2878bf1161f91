package config

import (
	"fmt"
	"math"
	"strconv"

	"gregor/internal/words"
)

// DeletionProtectionKey is the topic setting that refuses whatever would remove the topic's records before their time.
const DeletionProtectionKey = "deletion.protection"

// RecoveryTimeoutKey is the topic setting after whose time a new leader gives up the remote records that it cannot read.
const RecoveryTimeoutKey = "remote.log.recovery.timeout.ms"

// GivesUpSooner reports whether a change of a topic's overrides sets or lowers the limit of [RecoveryTimeoutKey].
func GivesUpSooner(before, after map[string]string) bool {
	limit := func(overrides map[string]string) int64 {
		ms, err := strconv.ParseInt(trim(overrides[RecoveryTimeoutKey]), 10, 64)
		if err != nil || ms < 0 {
			return math.MaxInt64
		}
		return ms
	}
	return limit(after) < limit(before)
}

// IsProtected reports whether the overrides of a topic turn [DeletionProtectionKey] on.
func IsProtected(overrides map[string]string) bool { return isTrue(overrides[DeletionProtectionKey]) }

// ProtectionRefusal says that a topic is protected, and how to lift that. reason continues the first sentence.
func ProtectionRefusal(topic, reason string) string {
	lift := words.Command("kafka-configs", "--bootstrap-server", "HOST:PORT", "--alter", "--topic", topic, "--add-config", DeletionProtectionKey+"=false")
	return fmt.Sprintf("Topic %s has %s=true, %s. To lift the protection, run: %s", topic, DeletionProtectionKey, reason, lift)
}

// DeleteRecordsRefusal is the [ProtectionRefusal] for DeleteRecords. That response has no field for a text, so the tool and the console add it.
func DeleteRecordsRefusal(topic string) string {
	return ProtectionRefusal(topic, "so its records cannot be deleted")
}
