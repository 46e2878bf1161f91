package broker

import (
	"slices"
	"strings"

	"gregor/internal/config"
)

// settingsSection returns the part of docs/reference/compatibility.md that is generated from
// internal/config/facts. It lists the settings of Apache Kafka that do not work as they do there.
func settingsSection() string {
	var keys []*config.Key
	for _, scope := range []config.Scope{config.ScopeBroker, config.ScopeTopic, config.ScopeGroup, config.ScopeClientMetrics} {
		keys = append(keys, config.Keys(scope)...)
	}
	return "\n## Settings\n\nEvery setting of Apache Kafka 4.4.0 works, unless it is listed below. The broker warns of names that it does not know.\n" +
		"\n### Refused\n\nThe broker starts only if these settings have their default values.\n" + settingsTable(keys, config.Refused) +
		"\n### No meaning here\n\nThese settings are accepted without a warning, and have no effect.\n" +
		settingsTable(keys, config.Irrelevant) +
		"\n### Later\n\nThese settings are accepted with a warning, and have no effect yet.\n" + settingsTable(keys, config.Later)
}

// settingsTable returns a Markdown table of the settings with the given status, such as
// config.Refused. Settings with the same explanation share a row.
func settingsTable(keys []*config.Key, status config.Status) string {
	names := map[string][]string{}
	for _, k := range keys {
		if k.Removed || k.Status != status {
			continue
		}
		why := k.Why
		if status != config.Refused {
			why = strings.TrimPrefix(k.Effect(), "without effect: ")
		}
		name := "`" + k.Name + "`"
		if !slices.Contains(names[why], name) {
			names[why] = append(names[why], name)
		}
	}
	var rows []string
	for why, row := range names {
		rows = append(rows, "| "+strings.Join(row, ", ")+" | "+why+" |\n")
	}
	slices.Sort(rows)
	return "\n| settings | why |\n|---|---|\n" + strings.Join(rows, "")
}
