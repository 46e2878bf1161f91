package clusterdir

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/watch"
	"gregor/internal/config"
)

// ErrBrokersDiffer means that the existing brokers disagree on an important setting, so the
// operator must choose which broker to copy.
var ErrBrokersDiffer = errors.New("the files of the brokers differ")

const auditKey = "audit.log.file"

func isAddress(key string) bool {
	return key == "listeners" || key == "advertised.listeners" || slices.Contains(httpKeys, key)
}

// isOwnFile reports whether a setting names a file or directory that nodes must not share.
func isOwnFile(key string) bool { return slices.Contains(dataKeys, key) || key == auditKey }

func isKeyStore(key string) bool {
	return strings.Contains(key, "ssl.keystore.") || strings.HasSuffix(key, "ssl.key.password")
}

func isOfStore(key string) bool { return hasPrefix(key, "remote.log.storage.", "rsm.config.") }

// mustAgree reports whether all existing brokers must have the same value for a setting before it
// is copied to a new broker. That is required if a wrong value could grant access, disable
// auditing, or lose remote segments. This includes passwords and trust stores.
func mustAgree(key string) bool {
	return isOfStore(key) || watch.IsSecuritySetting(key) ||
		!isKeyStore(key) && hasPrefix(key, "ssl.", "sasl.", "listener.", "authorizer.", "principal.", "delegation.", "audit.")
}

func hasPrefix(key string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// compared returns the part of a setting that should be equal across brokers:
//   - for a node-specific setting, nothing
//   - for an address or the audit file, only whether it is set
//   - for any other setting, its value
func (d draft) compared(key string) string {
	value := d.Get(key)
	switch {
	case isDirList(key) || slices.Contains([]string{"node.id", "broker.id", "process.roles", rackKey, KeyStoreKey}, key):
		return ""
	case isAddress(key) || key == auditKey:
		return strconv.FormatBool(value != "")
	}
	return value
}

func keysOf(drafts []draft) []string {
	all := map[string]string{}
	for _, d := range drafts {
		maps.Copy(all, d.props)
	}
	return slices.Sorted(maps.Keys(all))
}

func allAgree(drafts []draft, key string) bool {
	return !slices.ContainsFunc(drafts, func(d draft) bool { return d.Get(key) != drafts[0].Get(key) })
}

// dissenters compares the settings in d with those of each broker in drafts. For each setting, it
// returns the ids of the brokers that have a different value. It also returns the total number of
// differences.
func (d draft) dissenters(drafts []draft) (ids map[string][]string, total int) {
	ids = map[string][]string{}
	for _, key := range keysOf(drafts) {
		for _, other := range drafts {
			if other.compared(key) != d.compared(key) {
				ids[key] = append(ids[key], strconv.Itoa(other.model.ID))
				total++
			}
		}
	}
	return ids, total
}

func (d draft) keepsLongest(drafts []draft) bool {
	return !slices.ContainsFunc(drafts, func(other draft) bool {
		return config.RemovesSooner(config.InheritedCleanup(other.props), config.InheritedCleanup(d.props)) != nil ||
			slices.ContainsFunc(config.BrokerOnlyCleanupKeys(), func(key string) bool {
				return config.BrokerRemovesSooner(key, other.props, d.props)
			})
	})
}

// choose selects the properties file for a new broker. Each draft is a copy of one existing
// broker's file. One draft is taken whole, because a mix would be an untested configuration.
//
// The last argument is the id of the broker to copy. If it is 0, there are two steps:
//  1. Keep the drafts with the longest retention. With a shorter one, the new broker would, as a
//     leader, delete records that the other brokers are meant to keep.
//  2. Of these, take the draft that differs least from all other drafts.
//
// The returned notes and errors never show a setting's value, which may be a password.
func choose(drafts []draft, like int) (chosen draft, notes []string, err error) {
	candidates := slices.DeleteFunc(slices.Clone(drafts), func(d draft) bool {
		return d.model.ID != like && (like != 0 || !d.keepsLongest(drafts))
	})
	var undecided []string
	if len(candidates) == 0 && (like != 0 || len(drafts) == 0) {
		return chosen, nil, fmt.Errorf("the directory has no file of a broker with the id %d", like)
	} else if len(candidates) == 0 {
		candidates = drafts
		undecided = append(config.BrokerCleanupKeys(), config.BrokerOnlyCleanupKeys()...)
	}
	chosen = slices.MinFunc(candidates, func(a, b draft) int {
		_, ofA := a.dissenters(drafts)
		_, ofB := b.dissenters(drafts)
		return ofA - ofB
	})
	var conflicts []string
	dissenters, _ := chosen.dissenters(drafts)
	for _, key := range slices.Sorted(maps.Keys(dissenters)) {
		difference := fmt.Sprintf("%s (node %d and node %s)", key, chosen.model.ID, strings.Join(dissenters[key], ", "))
		notes = append(notes, fmt.Sprintf("The brokers differ in %s. The new one is like node %d.", difference, chosen.model.ID))
		if like == 0 && (mustAgree(key) || slices.Contains(undecided, key)) {
			conflicts = append(conflicts, difference)
		}
	}
	if len(conflicts) > 0 {
		return chosen, nil, fmt.Errorf("%w in %s", ErrBrokersDiffer, strings.Join(conflicts, ", "))
	}
	return chosen, notes, nil
}
