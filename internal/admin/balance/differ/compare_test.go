package differ

import (
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/tiered/setup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answer builds a response from settings such as "a=1 b". A setting without a value is hidden.
func answer(text string, source kmsg.ConfigSource) (r kmsg.DescribeConfigsResponseResource) {
	for setting := range strings.FieldsSeq(text) {
		name, value, isShown := strings.Cut(setting, "=")
		c := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Source: source}
		if isShown {
			c.Value = &value
		}
		r.Configs = append(r.Configs, c)
	}
	return r
}

func TestHarmNamesTheSettingThatTheTopicInherits(t *testing.T) {
	const (
		tiered = "remote.storage.enable=true"
		on     = "remote.log.storage.system.enable=true "
		url    = on + "remote.log.storage.url="
		aiven  = on +
			"rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage rsm.config.storage.s3.bucket.name=b "
		apache = on + "rsm.config.storage.backend.class rsm.config.storage.s3.bucket.name "
		key    = " rsm.config.encryption.key.pairs=k"
	)
	for _, c := range []struct{ topic, from, to, want string }{
		{"", "log.retention.hours=8760", "log.retention.ms", "log.retention.hours=168 instead of log.retention.hours=8760"},
		{"", "log.retention.hours=1", "log.retention.minutes=60", ""},
		{"", "log.retention.hours=1", "log.retention.ms=-1", ""},
		{"", "log.retention.hours=-1", "log.retention.hours=-1 log.retention.ms=5", "log.retention.ms=5"},
		{"retention.ms=9", "", "log.retention.ms=5", ""},
		{"retention.ms=9", "", "log.retention.bytes=5", "log.retention.bytes=5"},
		{"cleanup.policy=compact", "", "log.retention.ms=5", ""},
		{"cleanup.policy=compact", "log.cleaner.min.compaction.lag.ms=5", "", "log.cleaner.min.compaction.lag.ms=0"},
		{"", "", "log.cleanup.policy=compact", "log.cleanup.policy=compact"},
		{"", "log.cleanup.policy=compact", "", "log.cleanup.policy=delete"},
		{"", "log.cleanup.policy=compact,delete", "", "log.cleanup.policy=delete"},
		{"", "log.cleanup.policy=compact,delete", "log.cleanup.policy=delete,compact", ""},
		{"cleanup.policy=compact", "", "log.cleaner.enable=false", "log.cleaner.enable=false instead of true"},
		{"", "", "log.cleaner.enable=false", ""},
		{"", url + "s3://b/p", "", ""},
		{tiered, url + "s3://b/p", "", "no store (remote.log.storage.url"},
		{"deletion.protection=true", "", "", "ignores deletion.protection"},
		{tiered, "", "", "no store"},
		{tiered, "", url + "s3://b/p", ""},
		{tiered, url + "s3://b/p", url + "s3://c/p", "s3://c/p/ instead of s3://b/p/"},
		{tiered, url + "s3://b/p", url + "S3://b/p/?region=eu-west-1", ""},
		{tiered, url + "s3://b/p", aiven + "rsm.config.key.prefix=p/", ""},
		{tiered, url + "s3://b/p", aiven + "rsm.config.key.prefix=p", "s3://b/p instead"},
		{tiered, url + "s3://b?endpoint=https://One:443/", aiven + "rsm.config.storage.s3.endpoint.url=https://one", ""},
		{tiered, url + "s3://b?endpoint=https://one", url + "s3://b?endpoint=https://two", "two instead of one"},
		{tiered, url + "file:///a/b", url + "file:///a/./b/", ""},
		{tiered, url + "s3://b" + key, url + "s3://b", "no key pair k"},
		{tiered, url + "s3://b", url + "s3://b" + key, ""},
		{tiered, apache, url + "s3://b", ""},
		{tiered, apache + "rsm.config.encryption.key.pairs.k.public.key.file", url + "s3://b", "no key pair k"},
		{tiered, url + "s3://b" + key, apache, "no key pair k"},
	} {
		brokers := map[int32]Broker{1: ReadBroker(answer(c.from, 0)), 2: ReadBroker(answer(c.to, 0))}
		inherited := answer("retention.ms=1 cleanup.policy=delete", kmsg.ConfigSourceStaticBrokerConfig).Configs
		topic := ReadTopic(append(inherited, answer(c.topic, kmsg.ConfigSourceDynamicTopicConfig).Configs...))
		harm := Compare(brokers, map[string]Topic{"t": topic})["t"].Between(1, 2)
		if (harm == nil) != (c.want == "") || harm != nil && !strings.Contains(harm.Has, c.want) {
			t.Errorf("%q from %q to %q: got %+v, want %q", c.topic, c.from, c.to, harm, c.want)
		}
	}
}

func TestBrokerTellsWhatItsSettingsDoNotShow(t *testing.T) {
	told := func(store setup.Identity) Broker {
		values, _, err := config.ParseBroker(map[string]string{})
		if err != nil {
			t.Fatal(err)
		}
		var answer kmsg.Tags
		Tell(config.NewLive(values), &store, &Ask().UnknownTags, &answer)
		b, _ := Told(&answer)
		return b
	}
	d := Compare(map[int32]Broker{
		1: told(setup.Identity{Place: "/a/", Encrypts: "true", Keys: map[string]string{"k": "1"}}),
		2: told(setup.Identity{Place: "/link/", RealPlace: "/a/", Encrypts: "true", Keys: map[string]string{"k": "1"}}),
		3: told(setup.Identity{Place: "/a/", Encrypts: "true", Keys: map[string]string{"k": "2"}}),
		4: told(setup.Identity{Place: "/a/", Encrypts: "false", Keys: map[string]string{"k": "1"}}),
	}, map[string]Topic{"t": {"remote.storage.enable": "true", "deletion.protection": "true"}})["t"]
	if d.Between(1, 2) != nil || d.Between(1, 3) == nil || d.Between(1, 4) == nil {
		t.Errorf("got %v for a link, %v for other keys and %v without encryption, want only the last two",
			d.Between(1, 2), d.Between(1, 3), d.Between(1, 4))
	}
}

func TestTheRetentionOfACoordinatorCountsOnlyForItsTopic(t *testing.T) {
	topics := map[string]Topic{"__consumer_offsets": {}, "__transaction_state": {}, "t": {}}
	for topic, key := range map[string]string{
		"__consumer_offsets": "offsets.retention.minutes", "__transaction_state": "transactional.id.expiration.ms",
	} {
		all := Compare(map[int32]Broker{1: {}, 2: ReadBroker(answer(key+"=1", 0))}, topics)
		harm := all[topic].Between(1, 2)
		if len(all) != 1 || harm == nil || !strings.Contains(harm.Has, key+"=1 ") || all[topic].Between(2, 1) != nil {
			t.Errorf("got %v and %v, want that %s keeps only %s from broker 2", all, harm, key, topic)
		}
	}
}

func TestWhatABrokerSeesInItsStoreCountsMoreThanItsName(t *testing.T) {
	writer := setup.Identity{Place: "/a/", Server: "one", Witness: "w", ClaimedMs: 1000}
	for _, c := range []struct {
		from, to setup.Identity
		want     string
	}{
		{writer, setup.Identity{Place: "/b/", Server: "two", Witness: "w"}, ""},
		{writer, setup.Identity{Place: "/b/", Witness: "x"}, "/b/ instead"},
		{writer, setup.Identity{Place: "/a/", MissedMs: 60_000}, "without the claim"},
		{writer, setup.Identity{Place: "/a/", MissedMs: 1001}, ""},
		{setup.Identity{Place: "s/", RealPlace: "/1/s/"}, setup.Identity{Place: "s/", RealPlace: "/2/s/"}, "/2/s/ instead"},
		{setup.Identity{Place: "/s/", RealPlace: "/1/s/"}, setup.Identity{Place: "/s/", RealPlace: "/2/s/"}, ""},
	} {
		if got := c.to.Lacks(&c.from); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("from %+v to %+v: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestTheDefaultsOfABrokerShowInItsTopics(t *testing.T) {
	topics := map[string]Topic{"__consumer_offsets": {"retention.ms": "5"}, "t": {}, "u": {}}
	questions := AskDefaults(topics)
	if len(questions) != 2 || questions[1].ResourceName != "t" || strings.Join(questions[1].ConfigNames, " ") != "retention.ms" {
		t.Errorf("got %+v, want that only retention.ms needs a second topic", questions)
	}
	hidden := ReadDefaults([]kmsg.DescribeConfigsResponseResource{answer("retention.ms=1", 0)})
	all := Compare(map[int32]Broker{1: ReadBroker(answer("offsets.retention.minutes=999999", 0)), 2: hidden}, topics)
	if all["t"].Between(1, 2) == nil || all["__consumer_offsets"] != nil {
		t.Errorf("got %v, want that the retention counts, and nothing that is not known", all)
	}
}
