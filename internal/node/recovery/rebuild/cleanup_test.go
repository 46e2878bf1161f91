package rebuild

import (
	"maps"
	"strings"
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// settingRecords returns the records for settings that are written as "a=1 b=2".
func settingRecords(settings string) (records []metadata.Record) {
	for setting := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(setting, "=")
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig), ResourceName: "ledger", Name: key, Value: &value,
		})
	}
	return records
}

// ledgerHistory returns a metadata log with a topic named "ledger". The topic has retention.ms=5
// and the given settings. The file argument is one "key=value" line of the broker's properties
// file, or empty if that file is unknown.
func ledgerHistory(file, settings string) history {
	h := newHistory()
	if key, value, isKnown := strings.Cut(file, "="); isKnown {
		h = h.with(1, 1500, registration(2, key, value))
	}
	return h.with(1, 2000, topicRecords("ledger", 2)...).with(1, 3000, settingRecords(settings)...)
}

func TestWhichCleanupARecoveryStops(t *testing.T) {
	const (
		protected = "deletion.protection=true "
		limited   = "log.retention.bytes=777"
		compact   = "log.cleanup.policy=compact"
		stopped   = "min.compaction.lag.ms=9223372036854775807 max.compaction.lag.ms=9223372036854775807 "
		unstopped = "min.compaction.lag.ms= "
	)
	stop := Settings{StopCompaction: true}
	keep := Settings{StopRetention: true}
	internal := Settings{StopRetention: true, StopCompaction: true, Internal: map[string]InternalTopic{"ledger": {}}}
	for name, c := range map[string]struct {
		options   Settings
		file, own string
		// The want field lists the topic's expected settings, where "key=" means that the key is
		// not set. The text field is checked against the recovery's report.
		want, text string
	}{
		"none of an unprotected topic": {
			file: compact, want: unstopped + "retention.bytes= retention.ms=5", text: "!ledger"},
		"an inherited retention": {
			file: limited, own: protected, want: unstopped + "cleanup.policy=delete retention.bytes=-1 retention.ms=5",
			text: "retention.bytes=-1 for topic ledger. It was 777"},
		"and the local one that must equal it": {
			file: limited, own: protected + "remote.log.copy.disable=true local.retention.bytes=777",
			want: "local.retention.bytes=-2", text: "check first"},
		"an inherited compaction": {
			file: compact, own: protected, want: stopped + "cleanup.policy=compact",
			text: "defaults: cleanup.policy=compact, delete.retention.ms=86400000[.]"},
		"also with lags of its own": {
			file: compact, own: protected + "min.compaction.lag.ms=3 max.compaction.lag.ms=4 delete.retention.ms=5",
			want: stopped, text: "They were 3 and 4"},
		"a compaction with an inherited lag": {
			file: "log.cleaner.min.compaction.lag.ms=9", own: protected + "cleanup.policy=compact", want: stopped, text: "They were 9 and"},
		"also if that lag was 0": {
			file: limited, own: protected + "cleanup.policy=compact max.compaction.lag.ms=4 delete.retention.ms=5",
			want: stopped, text: "default and 4"},
		"all that is inherited from an unknown file": {
			own: protected, want: stopped + "retention.bytes=-1 retention.ms=-1", text: "They were 5 and the broker's default"},
		"an own retention under a policy without a pin": {
			file: "log.cleanup.policy=compact,delete", own: protected, want: stopped + "retention.ms=-1", text: "They were 5 and -1"},
		"with the former values on request too": {
			options: keep, file: limited, own: protected, want: "retention.ms=-1", text: "They were 5 and 777"},
		"no compaction with the retention": {
			options: keep, file: compact, want: unstopped + "retention.ms=-1", text: "!min.compaction"},
		"no compaction that inherits nothing": {
			file: limited, own: protected + "cleanup.policy=compact min.compaction.lag.ms=3 max.compaction.lag.ms=4 delete.retention.ms=5",
			want: "min.compaction.lag.ms=3", text: "!ledger"},
		"on request a topic's own compaction": {
			options: stop, file: limited, own: "cleanup.policy=compact max.compaction.lag.ms=4",
			want: stopped, text: "They were the broker's default and 4"},
		"and one that a file may have": {options: stop, file: limited, want: stopped + "retention.ms=5", text: "keep this plan"},
		"but none that the topic turns off": {
			options: stop, file: compact, own: "cleanup.policy=delete", want: unstopped, text: "!min.compaction",
		},
		"or that of an internal topic": {options: internal, file: compact, own: protected, want: unstopped, text: "!min.compaction"},
	} {
		t.Run(name, func(t *testing.T) {
			h := ledgerHistory(c.file, c.own)
			r := mustRebuild(t, c.options, []*Directory{dirOf(2, h.mark())}, h.copy("", Replaced))
			got := r.Image.Config(metadata.TopicConfig, "ledger")
			for setting := range strings.FieldsSeq(c.want) {
				if key, value, _ := strings.Cut(setting, "="); got[key] != value {
					t.Errorf("the topic has %v, want %s", got, setting)
				}
			}
			expectText(t, r.Changes, c.text)
		})
	}
}

func TestSettingsThatMayBeOutdatedRemoveNoRecordsUntilTheyAreConfirmed(t *testing.T) {
	h := ledgerHistory("", "retention.ms=5")
	later := h.with(1, 4000, noOps(1)...).mark()
	current := dirOf(2, h.mark(), logOf("ledger", 0))
	ahead := dirOf(2, later, logOf("ledger", 0))
	damaged := h.copy("", Replaced)
	damaged.Damage = []string{"a batch is torn"}
	ofBroker := h.snapshot("", SnapshotFile)
	ofBroker.Directory = ahead.ID
	for name, c := range map[string]struct {
		dirs      []*Directory
		copy      *Copy
		isCurrent bool
	}{
		"all brokers confirm the copy":  {[]*Directory{current}, h.copy("", Replaced), true},
		"a broker has seen more":        {[]*Directory{ahead}, h.copy("", Replaced), false},
		"also than its own file":        {[]*Directory{ahead}, ofBroker, false},
		"a broker is not given":         {nil, h.copy("", Replaced), false},
		"a directory does not say that": {[]*Directory{dirOf(2, journal.Mark{}, logOf("ledger", 0))}, h.copy("", Replaced), false},
		"the copy is damaged":           {[]*Directory{current}, damaged, false},
	} {
		for _, isConfirmed := range []bool{false, true} {
			r := mustRebuild(t, Settings{ConfirmRetention: isConfirmed}, c.dirs, c.copy)
			want := map[string]string{"retention.ms": "-1", "retention.bytes": "-1", minLagKey: endlessLag, maxLagKey: endlessLag}
			text := "--confirm-retention"
			if c.isCurrent || isConfirmed {
				want = map[string]string{"retention.ms": "5"}
				text = "!" + text
			}
			if got := r.Image.Config(metadata.TopicConfig, "ledger"); !maps.Equal(got, want) {
				t.Errorf("%s (confirmed: %v): the topic has %v, want %v", name, isConfirmed, got, want)
			}
			expectText(t, r.Changes, text)
		}
	}
}

func TestThePlansOwnSettingsAreNoLoss(t *testing.T) {
	h := ledgerHistory("log.retention.bytes=777", "deletion.protection=true")
	best := h.with(3, 5000, noOps(5)...).copy("", Replaced)
	for settings, text := range map[string]string{
		"retention.ms=5": "!Not taken", "retention.ms=6": "Not taken from it: the settings of topic ledger",
	} {
		fork := h.with(2, 4000, settingRecords(settings)...)
		r := mustRebuild(t, Settings{}, nil, best, fork.copy("", OtherLog))
		expectText(t, r.Losses, text)
	}
}
