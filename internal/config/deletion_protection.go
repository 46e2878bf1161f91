package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
)

// DeletionProtectionKey is the topic setting that makes the cluster refuse any operation that would
// remove the topic's records early.
const DeletionProtectionKey = "deletion.protection"

// RecoveryTimeoutKey is the topic setting that limits how long a new leader waits for remote
// records that it cannot read. After that time the leader gives these records up.
const RecoveryTimeoutKey = "remote.log.recovery.timeout.ms"

// GivesUpSooner reports whether a change of a topic's overrides sets or lowers
// remote.log.recovery.timeout.ms, so that a new leader would abandon unreadable remote records
// sooner.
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
func IsProtected(overrides map[string]string) bool { return IsTrue(overrides[DeletionProtectionKey]) }

// checkBrokerProtection refuses broker settings that look as if they protect topics from deletion,
// but have no effect. An example is deletion.protection, which works only as a topic setting.
func checkBrokerProtection(props map[string]string) error {
	for _, name := range sortedKeys(props) {
		meant := strings.TrimPrefix(name, "log.")
		switch {
		case strings.HasPrefix(meant, DeletionProtectionKey) && !strings.EqualFold(trim(props[name]), "false"):
			return verbatimError(name, "%s protects nothing as a setting of a broker. Remove it, and set %s=true for each topic",
				name, DeletionProtectionKey)
		case strings.HasPrefix(meant, "deleted.topic.retention") && Lookup(ScopeBroker, name) == nil:
			return verbatimError(name, "%s is unknown, and would keep no deleted topic. Replace it with deleted.topic.retention.ms", name)
		}
	}
	return nil
}

// ShortestCleanup returns the retention and compaction settings that remove records soonest.
// Callers assume this worst case for a broker whose settings they do not know.
func ShortestCleanup() Cleanup {
	return InheritedCleanup().With(map[string]string{
		"cleanup.policy": "compact,delete", "retention.ms": "0", "retention.bytes": "0",
		"min.compaction.lag.ms": "0", "max.compaction.lag.ms": "1", "delete.retention.ms": "0",
	})
}

// ProtectionRefusal returns the error message for an operation that deletion protection forbids.
// The message shows the command that lifts the protection. The reason argument completes the
// sentence "Topic T has deletion.protection=true, ...".
func ProtectionRefusal(topic, reason string) string {
	lift := words.Command("kafka-configs", "--bootstrap-server", "HOST:PORT",
		"--alter", "--topic", topic, "--add-config", DeletionProtectionKey+"=false")
	return fmt.Sprintf("Topic %s has %s=true, %s. To lift the protection, run: %s", topic, DeletionProtectionKey, reason, lift)
}

// DeleteRecordsRefusal returns the [ProtectionRefusal] for DeleteRecords. That response has no
// field for a message, so the command line tool and the console produce the text themselves.
func DeleteRecordsRefusal(topic string) string {
	return ProtectionRefusal(topic, "so its records cannot be deleted")
}

// Pins returns the overrides to set on a topic so that a change of the brokers' defaults does not
// remove its records sooner. With these overrides, no broker removes a record that any broker would
// have kept before the change. The arguments list the topic's effective retention and compaction
// settings on the brokers, before and after the change.
//
// A setting may have no safe value, for example cleanup.policy if one broker deletes and another
// compacts. The second result then names that setting. Its override gets the value from before[0],
// if that value is valid.
func Pins(before, after []Cleanup) (pins map[string]string, undecided string) {
	// A broker never compacts a tiered topic, even if compact is its default policy. So ignore the
	// entries that combine tiering with compaction.
	before = slices.DeleteFunc(slices.Clone(before), func(c Cleanup) bool {
		return IsTrue(c.text(TieredKey)) && c.hasPolicy("compact", false)
	})
	pins = map[string]string{}
	// cleanup.policy is handled first, because it determines which of the other settings apply.
	for _, name := range cleanupKeys {
		keepsLess := func(c Cleanup) bool {
			return slices.ContainsFunc(before, func(b Cleanup) bool { return changeRemovesSooner(name, b.With(pins), c.With(pins)) })
		}
		if !slices.ContainsFunc(after, keepsLess) {
			continue
		}
		best := slices.IndexFunc(before, func(b Cleanup) bool {
			pin := map[string]string{name: b.text(name)}
			return b.value(name) != nil && !slices.ContainsFunc(slices.Concat(before, after), func(c Cleanup) bool {
				return keepsLess(c.With(pin))
			})
		})
		if best < 0 {
			undecided = name
			best = 0
		}
		if before[best].isUnlimited(name) {
			pins[name] = "-1" // On a broker any negative number means no limit; normalize it.
		} else if before[best].value(name) != nil {
			pins[name] = before[best].text(name)
		}
	}
	return pins, undecided
}
