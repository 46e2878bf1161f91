package differ

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/setup"
)

// Compare returns the harmful differences between the brokers, by topic. Topics without differences
// are omitted. Brokers and topics with identical settings are grouped, and compared only once.
func Compare(brokers map[int32]Broker, topics map[string]Topic) map[string]*plan.Differences {
	var groups []Broker
	groupOf := map[int32]int{}
	numbers := map[string]int{}
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		key := fmt.Sprintf("%q %#v %t %t", brokers[id].Cleanup, brokers[id].Store, brokers[id].Protects, brokers[id].OnlyDefaults)
		if _, known := numbers[key]; !known {
			numbers[key] = len(groups)
			groups = append(groups, brokers[id])
		}
		groupOf[id] = numbers[key]
	}
	byTopic := map[string]*plan.Differences{}
	bySettings := map[string]*plan.Differences{}
	for name, t := range topics {
		key := fmt.Sprintf("%q %s", t, expiryKeys[name])
		if _, known := bySettings[key]; !known {
			bySettings[key] = t.differences(expiryKeys[name], groups, groupOf)
		}
		if bySettings[key] != nil {
			byTopic[name] = bySettings[key]
		}
	}
	return byTopic
}

// expiryKeys maps each coordinator's topic to the broker setting that determines when the
// coordinator expires the topic's records.
var expiryKeys = map[string]string{ident.OffsetsTopic: config.OffsetsRetentionKey, ident.TransactionsTopic: config.TransactionRetentionKey}

func (t Topic) differences(expiryKey string, groups []Broker, groupOf map[int32]int) *plan.Differences {
	d := &plan.Differences{Group: groupOf, Harms: make([][]*plan.Harm, len(groups))}
	found := false
	for i, from := range groups {
		for _, to := range groups {
			harm := t.harm(expiryKey, from, to)
			d.Harms[i] = append(d.Harms[i], harm)
			found = found || harm != nil
		}
	}
	if !found {
		return nil
	}
	return d
}

const policyKey = "cleanup.policy"

// harm returns the setting that makes it unsafe to move the topic between two brokers, or nil if
// the move is safe.
func (t Topic) harm(expiryKey string, from, to Broker) *plan.Harm {
	// For a tiered topic, the destination broker needs a remote store even if the source broker has
	// none. A broker without one cannot start while it hosts a tiered replica.
	lack := to.Store.Lacks(cmp.Or(from.Store, &setup.Identity{}))
	if t.IsTiered() && lack != "" {
		return &plan.Harm{Has: lack, Remedy: "Give all brokers the same settings for tiered storage, and restart those that you change."}
	}
	if config.IsProtected(t) && !to.Protects {
		return &plan.Harm{
			Has:    "Apache Kafka, which ignores " + config.DeletionProtectionKey,
			Remedy: "Replace it with gregor, or remove that setting from the topic.",
		}
	}
	before := config.InheritedCleanup(from.Cleanup).With(t)
	after := config.InheritedCleanup(to.Cleanup).With(t)
	isKnown := !from.OnlyDefaults && !to.OnlyDefaults
	if expiryKey != "" && isKnown && config.BrokerRemovesSooner(expiryKey, from.Cleanup, to.Cleanup) {
		return harmOfBroker(expiryKey, from, to)
	}
	if harm := harmOfBroker(config.CleanerKey, from, to); harm != nil &&
		isKnown && strings.Contains(before.Settings()[policyKey], "compact") {
		return harm
	}
	removal := config.RemovesSooner(before, after)
	// A different cleanup.policy is harmful even if it removes fewer records: the disk would fill
	// up, or deleted keys would be retained.
	key := policyKey
	if removal != nil {
		key = removal.Key
	} else if Normalized(before)[policyKey] == Normalized(after)[policyKey] {
		return nil
	}
	return &plan.Harm{
		Has: Origin(key, to.Cleanup) + " instead of " + Origin(key, from.Cleanup),
		Remedy: fmt.Sprintf("Give all brokers the same %s, in their files or with kafka-configs, or set %s on the topic.",
			BrokerKey(key), key),
	}
}

// harmOfBroker describes how two brokers differ in key, which is one of
// config.BrokerOnlyCleanupKeys. It returns nil if their values are equal.
func harmOfBroker(key string, from, to Broker) *plan.Harm {
	was, is := config.BrokerOnlyCleanup(key, from.Cleanup), config.BrokerOnlyCleanup(key, to.Cleanup)
	if was == is {
		return nil
	}
	return &plan.Harm{
		Has:    fmt.Sprintf("%s=%s instead of %s", key, is, was),
		Remedy: fmt.Sprintf("Give all brokers the same %s, and restart those that you change.", key),
	}
}

// Normalized returns the cleanup settings that topics inherit from brokers, in a canonical form in
// which equivalent values are equal.
func Normalized(c config.Cleanup) map[string]string {
	settings := c.Settings()
	delete(settings, config.TieredKey)
	for name, text := range settings {
		settings[name] = SortedList(text, ",")
		if strings.HasPrefix(settings[name], "-") {
			settings[name] = "-1"
		}
	}
	return settings
}

// SortedList returns the canonical form of an unordered list: trimmed, sorted, and without
// duplicates.
func SortedList(text, separator string) string {
	var items []string
	for item := range strings.SplitSeq(text, separator) {
		if item := strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	slices.Sort(items)
	return strings.Join(slices.Compact(items), separator)
}

// BrokerKey returns the name of the broker setting that provides the default for a topic setting,
// such as log.retention.ms for retention.ms. If there are several, it returns the one with the
// highest precedence.
func BrokerKey(topicKey string) string {
	return config.Lookup(config.ScopeTopic, topicKey).Inherits[0].Name
}

// Origin returns the name and value of the broker setting that a topic setting inherits. For
// retention.ms it may return "log.retention.hours=168".
func Origin(topicKey string, broker map[string]string) string {
	origin := ""
	for _, inherited := range config.Lookup(config.ScopeTopic, topicKey).Inherits {
		if text, isSet := broker[inherited.Name]; isSet {
			return inherited.Name + "=" + text
		}
		if text := config.Lookup(config.ScopeBroker, inherited.Name).Default; text != nil {
			origin = inherited.Name + "=" + *text
		}
	}
	return origin
}
