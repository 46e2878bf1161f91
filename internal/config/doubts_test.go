package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// Apache Kafka starts with these settings and warns about them.
func TestDoubtfulSettingsCauseWarnings(t *testing.T) {
	controller := map[string]string{
		"process.roles": "controller", "node.id": "1", "controller.quorum.voters": "1@c1:9093", "controller.listener.names": "CONTROLLER",
		"listeners": "CONTROLLER://:9093", "advertised.listeners": "PLAINTEXT://b1:9092,CONTROLLER://c1:9093",
	}
	for _, c := range []struct {
		props     map[string]string
		key, want string
	}{
		{map[string]string{"log.dirs": "/a, /a,/b"}, "log.dirs", "the second one is ignored"},
		{nil, "(none)", "no property is set: the broker uses defaults and stores its data in /tmp/kafka-logs"},
		{map[string]string{"log.cleanup.policy": "delete,delete"}, "log.cleanup.policy", "the second one is ignored"},
		{map[string]string{"process.roles": "broker,controller,broker", "node.id": "1",
			"controller.quorum.voters": "1@c1:9093", "controller.listener.names": "CONTROLLER",
			"listeners": "PLAINTEXT://:9092,CONTROLLER://:9093"}, "process.roles", "the second one is ignored"},
		{map[string]string{"broker.heartbeat.interval.ms": "8000"}, "broker.heartbeat.interval.ms", "set at most 4500"},
		{controller, "advertised.listeners", "does not advertise PLAINTEXT"},
	} {
		v, warnings, err := ParseBroker(c.props)
		if err != nil {
			t.Errorf("%v: %v", c.props, err)
			continue
		}
		if len(warnings) != 1 || warnings[0].Key != c.key || !strings.Contains(warnings[0].Message, c.want) {
			t.Errorf("%v: %v", c.props, warnings)
		}
		if c.key == "log.dirs" && !slices.Equal(v.LogDirs(), []string{"/a", "/b"}) {
			t.Errorf("log.dirs are %q", v.LogDirs())
		}
	}
}

// A topic that was created before Kafka 4.0 may have configs that 4.0 removed. It may keep them,
// and its other configs can still be changed.
func TestATopicMayKeepRemovedSettings(t *testing.T) {
	broker := parse(t, nil)
	old := map[string]string{"message.format.version": "2.8-IV1", "retention.ms": "5"}
	if err := ValidateTopicChange(broker, old, map[string]string{"message.format.version": "2.8-IV1", "retention.ms": "6"}); err != nil {
		t.Error(err)
	}
	for name, next := range map[string]map[string]string{
		"another value": {"message.format.version": "3.0"},
		"another name":  {"message.format": "3.0"},
	} {
		if err := ValidateTopicChange(broker, old, next); !errors.Is(err, ErrUnknownKey) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := ValidateTopicChange(broker, old, map[string]string{"retention.ms": "x"}); err == nil {
		t.Error("retention.ms=x was accepted")
	}
}
