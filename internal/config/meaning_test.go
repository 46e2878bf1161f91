package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func allKeys() []*Key {
	return slices.Concat(Keys(ScopeTopic), Keys(ScopeBroker), Keys(ScopeGroup), Keys(ScopeClientMetrics))
}

func TestEverySettingHasASentenceOfItsOwn(t *testing.T) {
	sentence := regexp.MustCompile(`^[A-Z]\S*( \S+){3,}\.$`)
	owners := map[string]string{}
	for _, k := range allKeys() {
		meaning := k.Meaning()
		if !sentence.MatchString(meaning) {
			t.Errorf("meanings/%s.txt: %s needs a sentence with a capital and a full stop, and has %q", k.Scope, k.Name, meaning)
		}
		if other := owners[meaning]; other != "" {
			t.Errorf("%s and %s have the same meaning", other, k.Name)
		}
		owners[meaning] = k.Name
	}
}

func TestEverySettingIsBelowOneSubject(t *testing.T) {
	listed := map[*Key]int{}
	for scope := range ScopeClientMetrics + 1 {
		for _, subject := range Subjects(scope) {
			for _, k := range subject.Keys {
				listed[k]++
			}
		}
	}
	for _, k := range allKeys() {
		if listed[k] != 1 {
			t.Errorf("meanings/%s.txt has %s %d times, want once", k.Scope, k.Name, listed[k])
		}
	}
}

func TestMeaningsNameTheirUnit(t *testing.T) {
	units := map[string]string{".ms": "milliseconds", ".seconds": "seconds", ".minutes": "minutes", ".hours": "hours", ".bytes": "bytes"}
	for _, k := range allKeys() {
		for suffix, unit := range units {
			if strings.HasSuffix(k.Name, suffix) && !strings.Contains(k.Meaning(), unit) {
				t.Errorf("the meaning of %s does not say %q: %s", k.Name, unit, k.Meaning())
			}
		}
	}
}

// dottedName matches what looks like the name of a setting. It skips paths, and the names of Java
// classes.
var dottedName = regexp.MustCompile(`(^| )([a-z][a-z0-9]*(?:\.[a-z][a-z0-9]*)+)([ ,;:=]|\.$|\. )`)

func TestMeaningsNameOnlySettingsThatExist(t *testing.T) {
	ofOthers := []string{
		"auto.offset.reset", "client.rack", "delivery.timeout.ms", "group.protocol", "group.remote.assignor", "session.timeout.ms",
		"transaction.timeout.ms", "kafkastore.topic", "kraft.version",
	}
	exists := map[string]bool{}
	for _, k := range allKeys() {
		exists[k.Name] = true
	}
	for _, k := range allKeys() {
		for _, m := range dottedName.FindAllStringSubmatch(k.Meaning(), -1) {
			if name := m[2]; !exists[name] && !slices.Contains(ofOthers, name) {
				t.Errorf("the meaning of %s names %s, which is no setting", k.Name, name)
			}
		}
	}
}

func TestDocumentationIsTheMeaningAndTheEffect(t *testing.T) {
	for name, want := range map[string]string{
		"log.retention.bytes": "The default of the topic setting retention.bytes. " + Lookup(ScopeTopic, "retention.bytes").Meaning(),
		"group.share.min.session.timeout.ms": "The lowest value, in milliseconds, that a group may choose for its setting " +
			"share.session.timeout.ms.",
		"group.streams.max.standby.replicas": "The highest value that a group may choose for its setting streams.num.standby.replicas.",
		"queued.max.requests": "In Kafka, it limits the number of requests that wait for a free thread. " +
			"gregor ignores it: waiting requests are limited by size: queued.max.request.bytes.",
		"security.providers": "In Kafka, it names Java classes that add cryptographic algorithms. " +
			"gregor accepts only the default: this program cannot load Java classes; remove it to use the built-in cryptography.",
	} {
		if got := Lookup(ScopeBroker, name).Documentation(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestEveryDescribedSettingHasItsDocumentation(t *testing.T) {
	broker, _, err := ParseBroker(map[string]string{"web.console": "off"})
	if err != nil {
		t.Fatal(err)
	}
	live := NewLive(broker)
	if err := live.Update(map[string]string{"log.retention.ms": "1000"}, nil); err != nil {
		t.Fatal(err)
	}
	topic, _ := Topic(broker, nil)
	group, _ := Group(broker, nil)
	subscription, _ := ClientMetrics(nil)
	for scope, entries := range map[Scope][]Entry{
		ScopeBroker: append(live.DescribeBroker(), live.DescribeDefaults()...),
		ScopeTopic:  topic.Describe(), ScopeGroup: group.Describe(), ScopeClientMetrics: subscription.Describe(),
	} {
		for _, e := range entries {
			if want := Lookup(scope, e.Name).Documentation(); e.Doc != want {
				t.Errorf("%s setting %s: got %q, want %q", scope, e.Name, e.Doc, want)
			}
		}
	}
}

func TestTypeInWords(t *testing.T) {
	for name, want := range map[string]string{
		"log.preallocate":                 "boolean",
		"cluster.id":                      "string",
		"log.dirs.reserved.bytes":         "long, at least -1",
		"compression.zstd.level":          "int, from -131072 to 22",
		"compression.gzip.level":          "int, from 1 to 9, or -1",
		"process.roles":                   "list, any of: broker, controller",
		"ssl.client.auth":                 "string, one of: required, requested, none",
		"group.consumer.migration.policy": "string, in upper or lower case one of: DISABLED, DOWNGRADE, UPGRADE, BIDIRECTIONAL",
	} {
		if got := Lookup(ScopeBroker, name).TypeInWords(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
