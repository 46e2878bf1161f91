package rebuild

import (
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

func TestATopicWhoseSettingsAreLostKeepsItsTieredStorage(t *testing.T) {
	noted := logOf("noted", 0)
	noted.Tiered = true
	ofKafka := logOf("kafkas", 0)
	ofKafka.StartsEarlier = true
	logs := []Replica{noted, ofKafka, logOf("plain", 0)}

	r := mustRebuild(t, Settings{NodeID: 2}, []*Directory{dirOf(2, journal.Mark{}, append(logs, logOf(ident.RemoteLogTopic, 0))...)})
	for topic, want := range map[string]string{"noted": "true", "kafkas": "true", "plain": ""} {
		config := r.Image.Config(metadata.TopicConfig, topic)
		if config[tieredKey] != want || config["retention.ms"] != "-1" {
			t.Errorf("topic %s has the settings %v, want %s=%q and no retention", topic, config, tieredKey, want)
		}
	}

	// If no log of __remote_log_metadata is found, the rebuilt metadata must not set
	// remote.storage.enable. The brokers may have no remote store, and would then refuse to start.
	r = mustRebuild(t, Settings{NodeID: 2}, []*Directory{dirOf(2, journal.Mark{}, logs...)})
	if config := r.Image.Config(metadata.TopicConfig, "noted"); config[tieredKey] != "" {
		t.Errorf("the settings are %v, want no %s", config, tieredKey)
	}
	expectText(t, r.Losses, "logs of topic noted have had tiered storage")
}

func TestOlderMetadataDoesNotGiveUpRemoteRecords(t *testing.T) {
	off := &metadata.ConfigRecord{
		ResourceType: int8(metadata.TopicConfig), ResourceName: "orders", Name: deleteOnDisableKey, Value: new("true"),
	}
	old := newHistory(2).with(1, 1000, append(topicRecords("orders", 2), off)...)
	later := old.with(1, 2000, noOps(3)...)
	tiered := logOf("orders", 0)
	tiered.Tiered = true
	for _, c := range []struct {
		seen journal.Mark
		want string
	}{
		{later.mark(), ""},
		// The broker has seen no metadata newer than the backup, so the setting from the backup
		// stays. The log is still tiered only because the broker has not applied the setting yet.
		{old.mark(), "true"},
	} {
		r := mustRebuild(t, Settings{NodeID: 2}, []*Directory{dirOf(2, c.seen, tiered)}, old.copy("/backup", OtherLog))
		if got := r.Image.Config(metadata.TopicConfig, "orders")[deleteOnDisableKey]; got != c.want {
			t.Errorf("the broker has seen %v: %s=%q, want %q", c.seen, deleteOnDisableKey, got, c.want)
		}
	}
}
