package settings

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
)

// groupsFixture feeds metadata records to the Groups under test.
type groupsFixture struct {
	*Groups
	t     *testing.T
	image *metadata.Image
	log   bytes.Buffer
}

func brokerWith(t *testing.T, settings map[string]string) *config.Values {
	t.Helper()
	settings["log.dirs"] = t.TempDir()
	v, _, err := config.ParseBroker(settings)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func newGroupsFixture(t *testing.T) *groupsFixture {
	t.Helper()
	f := &groupsFixture{t: t, image: metadata.NewImage("c")}
	f.Groups = NewGroups(config.NewLive(brokerWith(t, map[string]string{})), f.image, slog.New(slog.NewTextHandler(&f.log, nil)))
	return f
}

func (f *groupsFixture) publish(records ...metadata.Record) {
	f.t.Helper()
	delta := metadata.NewDelta(f.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			f.t.Fatal(err)
		}
	}
	f.image = delta.Image(f.image.Offset()+int64(len(records)), 1)
	f.Publish(delta, f.image)
}

func (f *groupsFixture) cluster() *group.Cluster { return &f.now.Load().Cluster }

func groupSetting(id, name string, value *string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: int8(metadata.GroupConfig), ResourceName: id, Name: name, Value: value}
}

func TestAChangeReadsOnlyTheSettingsOfItsGroup(t *testing.T) {
	f := newGroupsFixture(t)
	const limit = "share.delivery.count.limit"
	f.publish(groupSetting("a", limit, new("3")), groupSetting("b", limit, new("4")))
	before, old := f.Share("a"), f.cluster()
	f.publish(groupSetting("b", limit, new("6")))
	if f.Share("a") != before || f.cluster().ByGroup("a") != old.ByGroup("a") {
		t.Error("the settings of group a were read again")
	}
	if f.cluster().TopicsVersion != old.TopicsVersion {
		t.Error("a setting has changed the version of the topics")
	}
	if got := f.Share("b").MaxDeliveries; got != 6 {
		t.Errorf("group b has %d deliveries, want 6", got)
	}
	f.publish(groupSetting("b", limit, nil))
	if f.Share("b") != f.Share("without settings") {
		t.Error("group b does not have the defaults after its last setting was deleted")
	}
}

func TestStoredSettingsOfAGroupAreBounded(t *testing.T) {
	f := newGroupsFixture(t)
	f.publish(
		groupSetting("g", "consumer.session.timeout.ms", new("10")),
		groupSetting("g", "streams.num.standby.replicas", new("1000")),
		groupSetting("g", "share.record.lock.duration.ms", new("99999999")),
		groupSetting("g", "share.isolation.level", new("of a later version")),
		groupSetting("g", "share.auto.offset.reset", new("earliest")),
	)
	own, shared := f.cluster().ByGroup("g"), f.Share("g")
	got := fmt.Sprint(own.Of[group.Consumer].SessionTimeoutMs, own.Standbys, shared.LockMs, shared.Earliest)
	if want := "45000 2 60000 true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, want := range []string{"10 is beyond group.consumer.min.session.timeout.ms, so 45000 applies", "setting=share.isolation.level"} {
		if !strings.Contains(f.log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &f.log)
		}
	}
}

func TestHeartbeatIntervalOfAGroupStaysBelowItsSession(t *testing.T) {
	broker := brokerWith(t, map[string]string{"group.share.max.heartbeat.interval.ms": "90000"})
	v, warnings := config.EffectiveGroup(broker, map[string]string{
		"share.session.timeout.ms": "120000", "share.heartbeat.interval.ms": "90000",
	})
	if got := v.Int64("share.heartbeat.interval.ms"); got != 20_000 || len(warnings) != 2 {
		t.Errorf("the interval is %d, want 20000; warnings: %v", got, warnings)
	}
}

func TestGroupsLearnWhichTopicsHaveChanged(t *testing.T) {
	f := newGroupsFixture(t)
	a, b := metadata.UUID{1}, metadata.UUID{2}
	partition := func(id metadata.UUID, n int32) metadata.Record {
		return &metadata.PartitionRecord{TopicID: id, PartitionID: n, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}
	}
	for _, step := range []struct {
		records []metadata.Record
		want    []string
	}{
		{[]metadata.Record{&metadata.TopicRecord{Name: "a", TopicID: a}, partition(a, 0)}, []string{"a"}},
		{[]metadata.Record{&metadata.TopicRecord{Name: "b", TopicID: b}, partition(b, 0), partition(a, 1)}, []string{"a", "b"}},
		{[]metadata.Record{partition(a, 1)}, nil},
		{[]metadata.Record{&metadata.RemoveTopicRecord{TopicID: b}}, []string{"b"}},
	} {
		before := f.cluster().TopicsVersion
		f.publish(step.records...)
		got, known := f.cluster().Changes.Since(before)
		if !known || !slices.Equal(got, step.want) || (f.cluster().TopicsVersion > before) != (step.want != nil) {
			t.Errorf("got %v (known %t), version %d after %d; want %v", got, known, f.cluster().TopicsVersion, before, step.want)
		}
	}
}

// When metadata publishing starts over, the first delta is relative to an empty image, so it lists
// no deletions. Group settings that are absent from that delta must still be dropped.
func TestGroupsForgetWhatAFirstDeltaDoesNotHave(t *testing.T) {
	f := newGroupsFixture(t)
	f.publish(&metadata.TopicRecord{Name: "a", TopicID: metadata.UUID{1}}, groupSetting("g", "share.auto.offset.reset", new("earliest")))
	before := f.cluster().TopicsVersion
	f.image = metadata.NewImage("c")
	f.publish(&metadata.TopicRecord{Name: "b", TopicID: metadata.UUID{2}})
	if names, known := f.cluster().Changes.Since(before); known || f.cluster().TopicsVersion <= before {
		t.Errorf("only %v have changed, in version %d after %d", names, f.cluster().TopicsVersion, before)
	}
	if f.Share("g").Earliest {
		t.Error("the group still has its setting")
	}
}

func TestAGroupIDThatIsNotUTF8HasItsSettings(t *testing.T) {
	f := newGroupsFixture(t)
	f.publish(groupSetting("z\xe4hler", "share.delivery.count.limit", new("3")))
	if got := f.Share("z\xe4hler").MaxDeliveries; got != 3 {
		t.Errorf("got the delivery count limit %d, want 3", got)
	}
}
