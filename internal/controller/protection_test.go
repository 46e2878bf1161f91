package controller

import (
	"fmt"
	"maps"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// protectedWorld returns a controller whose topic "t" has deletion protection. Brokers 1 and 3 have
// unlimited retention, and broker 2 has a retention of 3 seconds.
func protectedWorld(t *testing.T, replicas ...int32) trashWorld {
	w := newTrashWorld(t)
	for id, ms := range []string{"-1", "3000", "-1"} {
		w.register(int32(id+1), false, metadata.NodeFeatures(map[string]string{"log.retention.ms": ms})...)
	}
	w.write(&metadata.PartitionRecord{TopicID: trashedID, Replicas: replicas, ISR: replicas, Leader: replicas[0]})
	w.set(config.DeletionProtectionKey, "true", nil)
	return w
}

func (w trashWorld) set(name, value string, want error) {
	w.t.Helper()
	resp, _ := w.Request(w.t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}})
	if err := kerr.ErrorForCode(resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode); err != want {
		w.t.Fatalf("%s=%s gives %v, want %v", name, value, err, want)
	}
}

func (w trashWorld) wantPins(history, topic, want string) {
	w.t.Helper()
	pins := maps.Clone(w.m.hard.image.Config(metadata.TopicConfig, topic))
	delete(pins, config.DeletionProtectionKey)
	if got := fmt.Sprint(pins); got != "map["+want+"]" {
		w.t.Errorf("%s: the topic has %s, want %q", history, got, want)
	}
}

func TestNoReplicaOfAProtectedTopicKeepsLess(t *testing.T) {
	for broker, want := range map[int32]string{2: "retention.ms:-1", 3: ""} {
		protectedWorld(t, broker, 1).wantPins("turned on", "t", want)
		for history, req := range map[string]kmsg.Request{
			"moved": &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
				Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{broker}}},
			}}},
			"grown": &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{
				Topic: "t", Count: 2, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: []int32{broker}}},
			}}},
		} {
			w := protectedWorld(t, 1)
			w.write(w.m.request(w.e, Caller{}, req).records...)
			w.wantPins(history, "t", want)
		}
	}
	w := protectedWorld(t, 1)
	w.write(w.m.request(w.e, Caller{}, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "u", NumPartitions: 3, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: config.DeletionProtectionKey, Value: new("true")}},
	}}}).records...)
	w.wantPins("placed", "u", "retention.ms:-1")
}

func TestNoDefaultFromZooKeeperShortensAProtectedTopic(t *testing.T) {
	setting := func(broker, key string, value *string) metadata.Record {
		return &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: broker, Name: key, Value: value}
	}
	for history, test := range map[string]struct {
		change metadata.Record
		want   string
	}{
		"lowered":           {setting("", "log.retention.ms", new("1000")), "retention.ms:5000"},
		"deleted":           {setting("", "log.retention.ms", nil), "retention.ms:5000"},
		"raised":            {setting("", "log.retention.ms", new("9000")), ""},
		"on its broker":     {setting("2", "log.cleanup.policy", new("compact")), "cleanup.policy:delete"},
		"on another broker": {setting("1", "log.retention.ms", new("1000")), ""},
	} {
		w := protectedWorld(t, 2)
		w.write(setting("", "log.retention.ms", new("5000")))
		pins, _ := w.m.pinsForDefaults([]metadata.Record{test.change})
		w.write(append(pins, test.change)...)
		w.wantPins(history, "t", test.want)
	}
}

func TestProtectedTopicOutlastsItsRegistrations(t *testing.T) {
	const all = "cleanup.policy:delete retention.bytes:-1 retention.ms:-1"
	unregister := func(w trashWorld, id int32) {
		_, _ = w.Request(t.Context(), &kmsg.UnregisterBrokerRequest{BrokerID: id})
	}
	w := protectedWorld(t, 1, 3)
	unregister(w, 1)
	w.wantPins("one broker is left", "t", "")
	unregister(w, 3)
	w.wantPins("no broker is left", "t", all)
	unpinned := maps.Clone(w.m.hard.image.Config(metadata.TopicConfig, "t"))
	delete(unpinned, "retention.bytes")
	if w.m.checkProtectedOverrides(w.m.newPendingSettings(), "t", unpinned) == nil {
		t.Error("a pin can be removed")
	}
	w.set(config.DeletionProtectionKey, "false", nil)
	w.set(config.DeletionProtectionKey, "true", kerr.InvalidConfig)

	w = protectedWorld(t, 3)
	pins, _ := w.m.pinsForRegistration(&metadata.RegisterBrokerRecord{BrokerID: 1})
	w.write(pins...)
	w.wantPins("rolled back", "t", all)
}

func TestTheControllersOwnDefaultCompactsNoTopic(t *testing.T) {
	w := trashWorld{newScenario(t, map[string]string{"log.cleanup.policy": "compact"}), t, nil}
	w.write(&metadata.TopicRecord{Name: "t", TopicID: trashedID},
		&metadata.PartitionRecord{TopicID: trashedID, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	for policy, want := range map[string]int{"delete": 0, "compact": 1} {
		w.register(1, false, metadata.NodeFeatures(map[string]string{"log.cleanup.policy": policy})...)
		if got := w.m.keepSchemasCompacted(w.e, "t"); len(got) != want {
			t.Errorf("with the broker's policy %s there are %d records, want %d", policy, len(got), want)
		}
	}
}

func TestProtectionNeedsAPolicyIfTheReplicasHaveTwo(t *testing.T) {
	w := protectedWorld(t, 2, 3)
	w.set(config.DeletionProtectionKey, "false", nil)
	w.set("retention.ms", "3000", nil)
	w.register(3, false, metadata.NodeFeatures(map[string]string{"log.cleanup.policy": "compact"})...)
	w.set(config.DeletionProtectionKey, "true", kerr.InvalidConfig)
	w.set("cleanup.policy", "delete", nil)
	w.set(config.DeletionProtectionKey, "true", nil)
}

func TestTheControllersOwnDefaultsRefuseNoChangeOfATieredTopic(t *testing.T) {
	for _, file := range []map[string]string{
		{config.StoreURLKey: "file:///store", "log.cleanup.policy": "compact"},
		{config.StoreURLKey: "file:///store", "log.retention.ms": "1"},
		{},
	} {
		w := trashWorld{newScenario(t, file), t, nil}
		w.register(1, false, metadata.ProtectionFeature, metadata.StoreFeaturePrefix+"{}")
		w.write(&metadata.TopicRecord{Name: "t", TopicID: trashedID},
			&metadata.PartitionRecord{TopicID: trashedID, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
		w.set(config.TieredKey, "true", nil)
		w.set("local.retention.ms", "1000", nil)
		w.set("cleanup.policy", "compact", kerr.InvalidConfig)
	}
}

func TestAProtectedTopicGetsNoTimeoutThatGivesUpRemoteRecords(t *testing.T) {
	w := protectedWorld(t, 1)
	w.set(config.RecoveryTimeoutKey, "0", kerr.PolicyViolation)
	w.set(config.RecoveryTimeoutKey, "-1", nil)
}

func TestUnknownDefaultsCountAsTheShortest(t *testing.T) {
	for _, c := range []struct {
		own        map[string]string
		key, value string
		want       error
	}{
		{map[string]string{"min.compaction.lag.ms": "9"}, "min.compaction.lag.ms", "0", kerr.PolicyViolation},
		{map[string]string{"min.compaction.lag.ms": "9"}, "min.compaction.lag.ms", "10", nil},
		{map[string]string{"cleanup.policy": "compact", "retention.ms": "-1"}, "cleanup.policy", "compact,delete", kerr.PolicyViolation},
	} {
		w := protectedWorld(t, 1)
		w.write(append(topicConfigRecords("t", c.own), &metadata.UnregisterBrokerRecord{BrokerID: 1})...)
		w.set(c.key, c.value, c.want)
	}
}
