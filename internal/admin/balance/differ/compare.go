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

// Compare returns the differences between the brokers for each topic that has any. Brokers with the same settings are compared only
// once, and so are topics.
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

// expiryKeys has, by topic, the broker setting by which a coordinator removes the records of the partitions that it leads.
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

// harm returns nil if to keeps the topic as well as from does.
func (t Topic) harm(expiryKey string, from, to Broker) *plan.Harm {
	// A broker without a store does not start with a tiered replica, wherever that has come from.
	lack := to.Store.Lacks(cmp.Or(from.Store, &setup.Identity{}))
	if t.IsTiered() && lack != "" {
		return &plan.Harm{Has: lack, Remedy: "Give all brokers the same settings for tiered storage, and restart those that you change."}
	}
	if config.IsProtected(t) && !to.Protects {
		return &plan.Harm{
			Has:    "Apache Kafka or an older release, which ignores " + config.DeletionProtectionKey,
			Remedy: "Upgrade it, or remove that setting from the topic.",
		}
	}
	before := config.InheritedCleanup(from.Cleanup).With(t)
	after := config.InheritedCleanup(to.Cleanup).With(t)
	isKnown := !from.OnlyDefaults && !to.OnlyDefaults
	if expiryKey != "" && isKnown && config.BrokerRemovesSooner(expiryKey, from.Cleanup, to.Cleanup) {
		return harmOfBroker(expiryKey, from, to)
	}
	if harm := harmOfBroker(config.CleanerKey, from, to); harm != nil && isKnown && strings.Contains(before.Settings()[policyKey], "compact") {
		return harm
	}
	removal := config.RemovesSooner(before, after)
	// Another policy counts also if it removes less: the disk would fill, or keys that were deleted would stay.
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

// harmOfBroker names one of config.BrokerOnlyCleanupKeys. It returns nil if the brokers agree in that.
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

// Normalized returns the topic settings of a cleanup that come from brokers, in a form that is the same if they mean the same.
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

// SortedList returns a list whose order does not matter in one form.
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

// BrokerKey returns the strongest of the broker settings from which a topic setting is inherited.
func BrokerKey(topicKey string) string {
	return config.Lookup(config.ScopeTopic, topicKey).Inherits[0].Name
}

// Origin returns the broker setting from which a topic setting is inherited, with its value, such as "log.retention.hours=168".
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
