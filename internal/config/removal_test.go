package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyChangesThatShortenTheLifeOfARecordRemoveSooner(t *testing.T) {
	// cleanup parses a list of name=value pairs, which may mix broker and topic settings, and
	// returns the topic's effective cleanup settings.
	cleanup := func(list string) Cleanup {
		settings := map[string]string{}
		for pair := range strings.FieldsSeq(list) {
			name, value, _ := strings.Cut(pair, "=")
			settings[name] = value
		}
		return InheritedCleanup(settings).With(settings)
	}
	const compact = "cleanup.policy=compact "
	for _, c := range []struct{ before, after, want string }{
		{"", "retention.ms=1000", "retention.ms"},
		{"", "retention.ms=-1", ""},
		{"retention.ms=-1", "", "retention.ms"},
		{"retention.ms=1000", "", ""},
		{"", "retention.bytes=0", "retention.bytes"},
		{"", "retention.bytes=-2", ""},
		{"log.retention.hours=1", "log.retention.minutes=60", ""},
		{"log.retention.hours=1", "log.retention.minutes=59", "retention.ms"},
		{"log.retention.hours=-1", "log.retention.hours=-1 log.retention.ms=9", "retention.ms"},
		{"retention.ms=5", "retention.ms=5 log.retention.ms=1", ""},
		{"", "log.retention.ms=${env:KEEP}", "retention.ms"},
		{"log.retention.ms=${env:KEEP}", "retention.ms=-1", ""},
		{"", "log.cleanup.policy=${env:POLICY}", "cleanup.policy"},
		{"", compact, "cleanup.policy"},
		{compact, "", "cleanup.policy"},
		{compact, "retention.ms=-1", ""},
		{compact, compact + "retention.ms=1", ""},
		{compact, "cleanup.policy=compact,delete", "cleanup.policy"},
		{"cleanup.policy=compact,delete", "cleanup.policy=delete,compact", ""},
		{"cleanup.policy=compact,delete", compact, ""},
		{"", "cleanup.policy=", ""},
		{"cleanup.policy=", "", "cleanup.policy"},
		{compact, compact + "delete.retention.ms=1", "delete.retention.ms"},
		{compact, compact + "max.compaction.lag.ms=1", "max.compaction.lag.ms"},
		{compact + "log.cleaner.min.compaction.lag.ms=9", compact, "min.compaction.lag.ms"},
		{"", "delete.retention.ms=1 segment.ms=1", ""},
		{"remote.storage.enable=TRUE", "", TieredKey},
		{"", "remote.storage.enable=true local.retention.ms=1", ""},
	} {
		got := ""
		if removal := RemovesSooner(cleanup(c.before), cleanup(c.after)); removal != nil {
			got = removal.Key
		}
		if got != c.want {
			t.Errorf("from %q to %q: got the setting %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

func TestPinsKeepWhatAnyFormerCleanupKept(t *testing.T) {
	parse := func(text string) (all []Cleanup) {
		for one := range strings.SplitSeq(text, "|") {
			settings := map[string]string{}
			for setting := range strings.FieldsSeq(one) {
				name, value, _ := strings.Cut(setting, "=")
				settings[name] = value
			}
			all = append(all, InheritedCleanup().With(settings))
		}
		return all
	}
	for _, c := range []struct{ before, after, pins, undecided string }{
		{"retention.ms=5", "retention.ms=9", "", ""},
		{"retention.ms=5 | retention.ms=9 | retention.ms=7", "retention.ms=7", "retention.ms:9", ""},
		{"retention.ms=-2", "retention.bytes=1", "retention.bytes:-1 retention.ms:-1", ""},
		{"retention.ms=9", "cleanup.policy=compact retention.ms=1", "cleanup.policy:delete retention.ms:9", ""},
		{"cleanup.policy=compact,delete | cleanup.policy=compact", "retention.ms=1", "cleanup.policy:compact", ""},
		{"| cleanup.policy=compact", "", "cleanup.policy:delete", "cleanup.policy"},
		{"retention.ms=${env:A}", "", "", "retention.ms"},
		{"remote.storage.enable=true cleanup.policy=compact", "remote.storage.enable=true", "", ""},
	} {
		pins, undecided := Pins(parse(c.before), parse(c.after))
		if fmt.Sprint(pins) != "map["+c.pins+"]" || undecided != c.undecided {
			t.Errorf("got %v and %q, want %+v", pins, undecided, c)
		}
	}
}
