package settings

import (
	"log/slog"
	"testing"

	"gregor/internal/config"
	"gregor/internal/protocol/ident"
)

func dynamicWith(t *testing.T, props map[string]string) *Dynamic {
	t.Helper()
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	return NewDynamic(1, config.NewLive(v), slog.New(slog.DiscardHandler))
}

func TestTheListOfRemoteSegmentsIsSyncedAndKept(t *testing.T) {
	c, err := dynamicWith(t, nil).TopicConfig(ident.RemoteLogTopic, map[string]string{"cleanup.policy": "compact", "retention.bytes": "1"})
	if err != nil {
		t.Fatal(err)
	}
	if l := c.Log; l.FlushMessages != 1 || l.RetentionMs != -1 || l.RetentionBytes != -1 || l.CleanupCompact {
		t.Errorf("got %+v", l)
	}
}

// If a broker cannot serve a tiered topic, for example because it has no remote store, TopicConfig
// must fail. That protects the data, because a log without valid settings deletes nothing.
func TestATieredTopicHasNoSettingsOnABrokerThatCannotServeIt(t *testing.T) {
	tiered := map[string]string{config.TieredKey: "true"}
	for _, props := range []map[string]string{nil, {config.StoreURLKey: "s3://b", "log.cleanup.policy": "compact"}} {
		if _, err := dynamicWith(t, props).TopicConfig("t", tiered); err == nil {
			t.Errorf("%v: no error", props)
		}
	}
	c, err := dynamicWith(t, map[string]string{config.StoreURLKey: "s3://b"}).TopicConfig("t", tiered)
	if err != nil || !c.Log.Tiering.Enabled || c.Log.Tiering.LocalRetentionMs != c.Log.RetentionMs {
		t.Errorf("got %+v, %v", c.Log, err)
	}
}

func TestTheTopicsOfCoordinatorsAreNeverTiered(t *testing.T) {
	d := dynamicWith(t, map[string]string{config.StoreURLKey: "file:///bucket"})
	for topic, want := range map[string]bool{"__share_group_state": false, "__consumer_offsets": false, "__own": true} {
		c, err := d.TopicConfig(topic, map[string]string{config.TieredKey: "true"})
		if err != nil || c.Log.Tiering.Enabled != want {
			t.Errorf("%s: got %+v and %v, want tiering: %v", topic, c.Log, err, want)
		}
	}
}

func TestOnlyCopyIsSyncedUnlessFlushMessagesIsSetOrTheDataIsTemporary(t *testing.T) {
	const never = "9223372036854775807"
	for name, c := range map[string]struct {
		broker, topic   pairs
		temporary, want bool
	}{
		"defaults":          {want: true},
		"flush.ms":          {topic: pairs{"flush.ms": "1000"}, want: true},
		"set on the topic":  {topic: pairs{"flush.messages": never}},
		"set on the broker": {broker: pairs{"log.flush.interval.messages": "1000"}},
		"temporary data":    {temporary: true},
	} {
		p := dynamicWith(t, c.broker)
		p.TemporaryData = c.temporary
		if got, err := p.TopicConfig("t", c.topic); err != nil || got.SyncsOnlyCopy != c.want {
			t.Errorf("%s: got %v and %v, want %v", name, got.SyncsOnlyCopy, err, c.want)
		}
	}
}
