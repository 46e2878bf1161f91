package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// The files in testdata hold the output of kafka-configs --describe --all from Apache Kafka 4.4.
// They describe a broker, a topic with retention.ms=1000, and a group.

func lines(entries []Entry) string {
	null := func(s *string) string {
		if s == nil {
			return "null"
		}
		return *s
	}
	var b strings.Builder
	for _, e := range entries {
		var syn []string
		for _, s := range e.Synonyms {
			syn = append(syn, fmt.Sprintf("%s:%s=%s", s.Source, s.Name, null(s.Value)))
		}
		fmt.Fprintf(&b, "%s=%s sensitive=%v synonyms={%s}\n", e.Name, null(e.Value), e.Sensitive, strings.Join(syn, ", "))
	}
	return b.String()
}

func kafkaProps() map[string]string {
	return map[string]string{
		"process.roles": "broker,controller", "node.id": "1", "controller.quorum.voters": "1@localhost:26101",
		"controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://localhost:26100,CONTROLLER://localhost:26101",
		"log.dirs": "/data", "offsets.topic.replication.factor": "1", "transaction.state.log.replication.factor": "1",
		"transaction.state.log.min.isr": "1", "share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr": "1", "group.initial.rebalance.delay.ms": "0",
	}
}

func kafkaLive(t *testing.T) *Live {
	t.Helper()
	v, warnings, err := ParseBroker(kafkaProps())
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range warnings {
		if strings.Contains(w.Message, "no such") {
			t.Errorf("warning about a key of Kafka: %s", w)
		}
	}
	l := NewLive(v)
	// Kafka 4.4 gives a new cluster this dynamic default, because eligible leader replicas need it.
	if err := l.Update(map[string]string{"min.insync.replicas": "1"}, nil); err != nil {
		t.Fatal(err)
	}
	return l
}

func compare(t *testing.T, file, got string) {
	t.Helper()
	want, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	has := map[string]bool{}
	for line := range strings.Lines(got) {
		has[line] = true
	}
	wanted := map[string]bool{}
	for line := range strings.Lines(string(want)) {
		wanted[line] = true
		if !has[line] {
			t.Errorf("%s: missing %s", file, line)
		}
	}
	for line := range strings.Lines(got) {
		if !wanted[line] {
			t.Errorf("%s: unexpected %s", file, line)
		}
	}
}

func TestSettingsAreDescribedAsInKafka(t *testing.T) {
	l := kafkaLive(t)
	compare(t, "kafka-broker.txt", lines(l.DescribeBroker()))
	topic, err := Topic(l.Load(), map[string]string{"retention.ms": "1000"})
	if err != nil {
		t.Fatal(err)
	}
	compare(t, "kafka-topic.txt", lines(topic.Describe()))
	group, err := Group(l.Load(), nil)
	if err != nil {
		t.Fatal(err)
	}
	compare(t, "kafka-group.txt", lines(group.Describe()))
}

func TestSecretsAreNotShown(t *testing.T) {
	props := kafkaProps()
	props["ssl.keystore.password"] = "opensesame"
	props["my.plugin.password"] = "opensesame"
	v, _, err := ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	l := NewLive(v)
	if err := l.Update(map[string]string{"other.password": "opensesame"}, nil); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{lines(l.DescribeBroker()), lines(l.DescribeDefaults())} {
		if strings.Contains(text, "opensesame") {
			t.Errorf("a secret is shown: %s", text)
		}
	}
}

// DescribeConfigs omits an unset gregor-only setting, unless the request names it. Automatic
// balancing asks for its setting by name, to tell whether a broker has the feature disabled or does
// not support it.
func TestOwnKeyThatIsNotSetIsDescribedIfItIsAskedFor(t *testing.T) {
	const key = "balance.auto.enable"
	l := kafkaLive(t)
	if strings.Contains(lines(l.DescribeBroker("num.partitions")), key) || !strings.Contains(lines(l.DescribeBroker(key)), key) {
		t.Errorf("%s must be described only if it is asked for", key)
	}
}

func TestTheLastSynonymOfAGroupsSettingIsItsDefault(t *testing.T) {
	const name = "share.auto.offset.reset"
	group, err := Group(kafkaLive(t).Load(), map[string]string{name: "earliest"})
	if err != nil {
		t.Fatal(err)
	}
	entries := group.Describe()
	var got []string
	for _, s := range entries[slices.IndexFunc(entries, func(e Entry) bool { return e.Name == name })].Synonyms {
		got = append(got, *s.Value)
	}
	if want := []string{"earliest", "latest"}; !slices.Equal(got, want) {
		t.Errorf("the synonyms have the values %q, want %q", got, want)
	}
}
