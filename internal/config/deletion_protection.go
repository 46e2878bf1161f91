package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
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

// checkBrokerProtection refuses the settings of a broker that ask to keep topics, but would be ignored like any unknown name.
func checkBrokerProtection(props map[string]string) error {
	for _, name := range sortedKeys(props) {
		meant := strings.TrimPrefix(name, "log.")
		switch {
		case strings.HasPrefix(meant, DeletionProtectionKey) && !strings.EqualFold(trim(props[name]), "false"):
			return whole(name, "%s protects nothing as a setting of a broker. Remove it, and set %s=true for each topic", name, DeletionProtectionKey)
		case strings.HasPrefix(meant, "deleted.topic.retention") && Lookup(ScopeBroker, name) == nil:
			return whole(name, "%s is unknown, and would keep no deleted topic. Replace it with deleted.topic.retention.ms", name)
		}
	}
	return nil
}

// ShortestCleanup keeps less than any other. It stands for a broker whose file is unknown.
func ShortestCleanup() Cleanup {
	return InheritedCleanup().With(map[string]string{
		"cleanup.policy": "compact,delete", "retention.ms": "0", "retention.bytes": "0",
		"min.compaction.lag.ms": "0", "max.compaction.lag.ms": "1", "delete.retention.ms": "0",
	})
}

// ProtectionRefusal says that a topic is protected, and how to lift that. reason continues the first sentence.
func ProtectionRefusal(topic, reason string) string {
	lift := words.Command("kafka-configs", "--bootstrap-server", "HOST:PORT", "--alter", "--topic", topic, "--add-config", DeletionProtectionKey+"=false")
	return fmt.Sprintf("Topic %s has %s=true, %s. To lift the protection, run: %s", topic, DeletionProtectionKey, reason, lift)
}

// DeleteRecordsRefusal is the [ProtectionRefusal] for DeleteRecords. That response has no field for a text, so the tool and the console add it.
func DeleteRecordsRefusal(topic string) string {
	return ProtectionRefusal(topic, "so its records cannot be deleted")
}

// Pins returns the overrides that a topic needs so that no cleanup in after removes a record which one in before keeps.
//
// undecided names a setting of which before has no value that keeps all of them, as with the policies delete and compact. That
// setting gets the value of before[0], if it can be read.
func Pins(before, after []Cleanup) (pins map[string]string, undecided string) {
	// A broker does not apply a default of compact to a tiered topic, so that is nothing to preserve.
	before = slices.DeleteFunc(slices.Clone(before), func(c Cleanup) bool { return isTrue(c.text(TieredKey)) && c.hasPolicy("compact", false) })
	pins = map[string]string{}
	for _, name := range cleanupKeys { // the policy comes first, because it decides which limits count
		keepsLess := func(c Cleanup) bool {
			return slices.ContainsFunc(before, func(b Cleanup) bool { return changeRemovesSooner(name, b.With(pins), c.With(pins)) })
		}
		if !slices.ContainsFunc(after, keepsLess) {
			continue
		}
		best := slices.IndexFunc(before, func(b Cleanup) bool {
			pin := map[string]string{name: b.text(name)}
			return b.value(name) != nil && !slices.ContainsFunc(slices.Concat(before, after), func(c Cleanup) bool { return keepsLess(c.With(pin)) })
		})
		if best < 0 {
			undecided = name
			best = 0
		}
		if before[best].isUnlimited(name) {
			pins[name] = "-1" // a broker may have any negative number
		} else if before[best].value(name) != nil {
			pins[name] = before[best].text(name)
		}
	}
	return pins, undecided
}
