package spec

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func settingsOf(text string) map[string]string {
	settings := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		settings[key] = value
	}
	return settings
}

func TestChangesThatCanRemoveRecordsAreFound(t *testing.T) {
	const unknown = "?"
	for _, c := range []struct {
		name           string
		file           string    // the properties file of the second broker
		cluster, topic [2]string // before and after
		want           string    // the keys with a loss, and "late" if the topic changes last
	}{
		{name: "longer retention", topic: [2]string{"retention.ms=5", "retention.ms=6"}},
		{name: "shorter than the default", topic: [2]string{"", "retention.ms=5"}, want: "retention.ms"},
		{name: "back to a longer default", topic: [2]string{"retention.ms=7200000", ""}},
		{name: "back to one broker's shorter default", file: "log.retention.hours=1", topic: [2]string{"retention.ms=7200000", ""},
			want: "retention.ms"},
		{name: "back to an unknown default", file: unknown, topic: [2]string{"retention.ms=7200000", ""}, want: "retention.ms"},
		{name: "longer than the inherited value", file: unknown, topic: [2]string{"", "retention.ms=-1"}},
		{name: "a lower default", cluster: [2]string{"", "log.retention.ms=5"}, want: "log.retention.ms"},
		{name: "a lower default that the topic escapes", cluster: [2]string{"", "log.retention.ms=5"},
			topic: [2]string{"", "retention.ms=-1"}},
		{name: "a value moves to the default", cluster: [2]string{"", "log.retention.ms=-1"}, topic: [2]string{"retention.ms=-1", ""},
			want: "late"},
		{name: "a removed default", cluster: [2]string{"log.retention.ms=-1", ""}, want: "log.retention.ms"},
		{name: "no compaction any more", topic: [2]string{"cleanup.policy=compact", ""}, want: "cleanup.policy"},
		{name: "another spelling", topic: [2]string{"cleanup.policy=compact,delete", "cleanup.policy=delete,compact"}},
		{name: "tiering off", topic: [2]string{"remote.storage.enable=true", "remote.storage.enable=false"}, want: "remote.storage.enable"},
		{name: "unclean elections", cluster: [2]string{"", uncleanKey + "=true"}, want: uncleanKey},
		{name: "clean elections move to the default", cluster: [2]string{uncleanKey + "=true", uncleanKey + "=false"},
			topic: [2]string{uncleanKey + "=false", ""}, want: "late"},
		{name: "a shorter trash", cluster: [2]string{trashKey + "=5", ""}, want: trashKey},
	} {
		cluster := func(i int) Cluster {
			return Cluster{Settings: settingsOf(c.cluster[i]), Topics: []Topic{{Name: "t", Settings: settingsOf(c.topic[i])}}}
		}
		has := &Reading{Cluster: cluster(0)}
		const dynamic, static = kmsg.ConfigSourceDynamicDefaultBrokerConfig, kmsg.ConfigSourceStaticBrokerConfig
		brokers := []layers{{dynamic: has.Settings}, {dynamic: has.Settings, static: settingsOf(c.file)}}
		if c.file == unknown {
			brokers = nil
		}
		changes := compare(has, new(cluster(1)))
		markLosses(has, changes, brokers)
		var got []string
		for _, change := range changes {
			if change.Loss != "" {
				got = append(got, change.Key)
			} else if change.isLate {
				got = append(got, "late")
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
