// Package kafka3 lists what changes for a cluster that comes from Apache Kafka 3, because gregor
// follows Kafka 4. Both migrations report from this list, and docs/reference/migration.md shows all
// of it.
//
// The list comes from Kafka's upgrade notes, and from a comparison of the settings of 3.9.2 and
// 4.4.0. It leaves out new features, and defaults that only size pools of threads.
package kafka3

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
)

// difference is one way in which gregor differs from Apache Kafka 3. Its sentences have no final
// full stop, and have the names of settings in backquotes.
type difference struct {
	what, advice string
	// settings, if not empty, restricts the difference to nodes and topics that set one of them.
	settings []string
	// unless is a setting of brokers. A broker that sets it has made its choice, and gets no note.
	unless string
}

var differences = []difference{{
	what:   "Records more than an hour in the future are refused",
	advice: "To accept them, set `log.message.timestamp.after.max.ms=9223372036854775807`",
	unless: "log.message.timestamp.after.max.ms",
}, {
	what:   "Commits in `__consumer_offsets` have version 4, which older monitors of lag may skip",
	advice: "If a program reads that topic itself, set `offsets.topic.value.version=3`",
	unless: "offsets.topic.value.version",
}, {
	what:   "Stored records in the formats before Kafka 0.11 are not served",
	advice: "If `gregor dump-log` shows `magic: 0` or `magic: 1`, let those records expire, or copy them to a new topic",
}, {
	what:   "A topic cannot be given `message.format.version`, `message.timestamp.difference.max.ms`, or `segment.bytes` below 1 MiB",
	advice: "Correct the programs that create such topics, and raise `segment.bytes` of existing ones",
}, {
	what:     "The limit on the difference of timestamps is not applied",
	advice:   "Give its value to `message.timestamp.before.max.ms` and `message.timestamp.after.max.ms`, on a broker with `log.` in front",
	settings: []string{"message.timestamp.difference.max.ms", "log.message.timestamp.difference.max.ms"},
}, {
	what:     "Records are always stored in format 2, and converted for old clients",
	advice:   "Remove the setting",
	settings: []string{"message.format.version", "log.message.format.version"},
}, {
	what:   "Features are chosen with `gregor features`",
	advice: "Remove the setting after the migration",
	settings: []string{
		"inter.broker.protocol.version", "eligible.leader.replicas.enable", "group.coordinator.new.enable", "group.share.enable",
	},
}, {
	what:     "A commit of offsets always waits for all in-sync replicas",
	advice:   "Remove the setting",
	settings: []string{"offsets.commit.required.acks"},
}, {
	what:     "Every preferred leader gets its partition back, however small the imbalance is",
	advice:   "To prevent that, set `auto.leader.rebalance.enable=false`",
	settings: []string{"leader.imbalance.per.broker.percentage"},
}, {
	what:     "The key of delegation tokens has only its newer name",
	advice:   "Give the same value to `delegation.token.secret.key`",
	settings: []string{"delegation.token.master.key"},
}, {
	what:     "Copies and deletions of remote segments no longer take their number of threads from this setting",
	advice:   "Set `remote.log.manager.copier.thread.pool.size` and `remote.log.manager.expiration.thread.pool.size`",
	settings: []string{"remote.log.manager.thread.pool.size"},
}, {
	what:     "This internal setting of Kafka 3 has no effect",
	advice:   "Remove the setting",
	settings: []string{"metadata.log.segment.min.bytes", "zookeeper.metadata.migration.min.batch.size"},
}}

func (d difference) String() string {
	return strings.ReplaceAll("differs from Apache Kafka 3: "+d.what+". "+d.advice, "`", "")
}

// Notes returns the differences that may concern a cluster although none of its settings shows
// that. isSet reports whether the brokers set a setting.
func Notes(isSet func(name string) bool) (notes []string) {
	for _, d := range differences {
		if d.settings == nil && (d.unless == "" || !isSet(d.unless)) {
			notes = append(notes, "gregor "+d.String())
		}
	}
	return notes
}

// About returns what differs for a broker or a topic that has the named setting, or "".
func About(name string) string {
	for _, d := range differences {
		if slices.Contains(d.settings, name) {
			return name + " " + d.String()
		}
	}
	return ""
}

// OfFile returns the findings for a properties file: the warnings of a node that starts with the
// file, and the differences of its settings. A difference replaces the warning about its setting.
func OfFile(props map[string]string, warnings []config.Warning) (findings []string) {
	for _, w := range warnings {
		if About(w.Key) == "" {
			findings = append(findings, w.String())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(props)) {
		if text := About(name); text != "" {
			findings = append(findings, text)
		}
	}
	return findings
}
