package follow

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func parseSettings(text string) map[string]string {
	settings := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		settings[key] = value
	}
	return settings
}

func describedAs(from kmsg.ConfigSource, text string) (described []request.Config) {
	for key, value := range parseSettings(text) {
		described = append(described, request.Config{Name: key, Value: &value, Source: from})
	}
	return described
}

func TestWhichSettingsACopyGets(t *testing.T) {
	defaults, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
	if err != nil {
		t.Fatal(err)
	}
	const tiered = "remote.storage.enable=true local.retention.ms=5"
	for _, test := range []struct {
		what, ofTopic, ofBrokers, own, required, optional, note string
		hasStore                                                bool
	}{
		{what: "only some defaults count", ofBrokers: "retention.ms=-1 segment.ms=5", required: "retention.ms=-1"},
		{what: "equal values need no change", ofTopic: "retention.ms=7 segment.ms=5", own: "retention.ms=7 segment.ms=5"},
		{what: "a removed setting is removed", ofBrokers: "segment.ms=9", own: "segment.ms=5", required: "segment.ms="},
		{what: "some settings are local", ofTopic: "min.insync.replicas=2 leader.replication.throttled.replicas=* vendor.key=1"},
		{what: "the source cannot set the state of a copy", ofTopic: "gregor.mirror=open remote.log.restore=x"},
		{what: "a flush setting is offered", ofTopic: "flush.ms=5 flush.messages=5", own: "flush.ms=9", optional: "flush.messages=5"},
		{what: "an offered setting stays", ofBrokers: "flush.ms=5", own: "flush.ms=9"},
		{what: "an invalid value is left out", ofTopic: "segment.bytes=100", note: "segment.bytes=100"},
		{what: "tiering needs a store", ofTopic: tiered, note: "tiered storage, which this cluster lacks"},
		{what: "tiering follows with a store", ofTopic: tiered, hasStore: true, required: tiered},
		{what: "a copy may be tiered by itself", ofBrokers: "remote.storage.enable=false", own: tiered, hasStore: true},
	} {
		r := &round{Follower: &Follower{target: &Target{HasStore: test.hasStore, Config: func() *config.Values { return defaults }}}}
		described := append(describedAs(kmsg.ConfigSourceDynamicTopicConfig, test.ofTopic),
			describedAs(kmsg.ConfigSourceStaticBrokerConfig, test.ofBrokers)...)
		got := r.wantedSettings("orders", described, parseSettings(test.own))
		if !maps.Equal(got.required, parseSettings(test.required)) || !maps.Equal(got.optional, parseSettings(test.optional)) ||
			!strings.Contains(got.note, test.note) || test.note == "" && got.note != "" {
			t.Errorf("%s: got %+v, want the required %q, the optional %q and the note %q",
				test.what, got, test.required, test.optional, test.note)
		}
	}
}

func TestManyTopicsTakeTurnsWithTheirSettings(t *testing.T) {
	const topics = 2*topicsAtOnce + 1
	r := &round{Follower: &Follower{settingsNotes: map[string]string{}}}
	for i := range topics {
		r.following = append(r.following, &source.Topic{SourceTopic: mirror.SourceTopic{Name: fmt.Sprintf("t%04d", i)}})
	}
	turns := map[string]int{}
	for range 6 {
		due := r.dueForSettings()
		if len(due) > topicsAtOnce {
			t.Fatalf("a round compares %d topics, want at most %d", len(due), topicsAtOnce)
		}
		for _, topic := range due {
			turns[topic.Name]++
		}
	}
	for _, topic := range r.following {
		if turns[topic.Name] != 2 {
			t.Fatalf("%s had %d turns in six rounds, want 2", topic.Name, turns[topic.Name])
		}
	}
	r.isComplete = true
	if due := r.dueForSettings(); len(due) != topics {
		t.Errorf("a complete round compares %d topics, want all %d", len(due), topics)
	}
}
