package config

import (
	"cmp"
	"strconv"
	"strings"
)

// The broker settings that say how long records are kept, and that no topic can override.
const (
	CleanerKey              = "log.cleaner.enable"
	OffsetsRetentionKey     = "offsets.retention.minutes"
	TransactionRetentionKey = "transactional.id.expiration.ms"
)

// BrokerOnlyCleanupKeys returns the broker settings that affect how long records are kept, and that
// topics cannot override.
func BrokerOnlyCleanupKeys() []string {
	return []string{CleanerKey, OffsetsRetentionKey, TransactionRetentionKey}
}

// BrokerOnlyCleanup looks up key in a broker's settings, and returns its value or default in lower
// case. The key must be one of [BrokerOnlyCleanupKeys].
func BrokerOnlyCleanup(key string, broker map[string]string) string {
	return strings.ToLower(cmp.Or(trim(broker[key]), *Lookup(ScopeBroker, key).Default))
}

// BrokerRemovesSooner is like [RemovesSooner], but checks one of the [BrokerOnlyCleanupKeys].
func BrokerRemovesSooner(key string, before, after map[string]string) bool {
	was, is := BrokerOnlyCleanup(key, before), BrokerOnlyCleanup(key, after)
	if was == is || key == CleanerKey && is == "false" {
		return false
	}
	old, oldErr := strconv.ParseInt(was, 10, 64)
	next, nextErr := strconv.ParseInt(is, 10, 64)
	return oldErr != nil || nextErr != nil || next < old
}
