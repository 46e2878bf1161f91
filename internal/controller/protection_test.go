package controller

import (
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// protectedWorld has brokers of which the odd ones keep records for ever, and the even ones for 3 seconds. 5 and 6 are down, and 7 is not
// registered. The protection is turned on although the replicas differ.
func protectedWorld(t *testing.T, leader int32, replicas []int32) trashWorld {
	w := newTrashWorld(t)
	for id := int32(1); id <= 6; id++ {
		w.register(id, id >= 5, metadata.ProtectionFeature, metadata.CleanupFeaturePrefix+"log.retention.ms="+[]string{"3000", "-1"}[id%2])
	}
	w.write(&metadata.PartitionRecord{TopicID: trashedID, Replicas: replicas, ISR: difference(replicas, []int32{5, 6, 7}), Leader: leader})
	w.set(config.DeletionProtectionKey, "true", nil)
	return w
}

func (w trashWorld) set(name, value string, want error) {
	w.t.Helper()
	resp, _ := w.Request(w.t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}})
	if err := kerr.ErrorForCode(resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode); err != want {
		w.t.Fatalf("%s=%s gives %v, want %v", name, value, err, want)
	}
}

func TestAProtectedTopicMovesUnlessThatKeepsLess(t *testing.T) {
	for name, c := range map[string]struct {
		leader   int32
		from, to []int32
		allowed  bool
	}{
		"only the short replica stays":                  {1, []int32{1, 2}, []int32{2}, false},
		"the only long follower leaves":                 {2, []int32{2, 1}, []int32{2}, false},
		"the short replica becomes preferred":           {1, []int32{1, 2}, []int32{2, 1}, false},
		"the short replica succeeds the leader":         {1, []int32{1, 5, 2}, []int32{5, 2}, false},
		"a short replica is added":                      {1, []int32{1}, []int32{1, 2}, false},
		"the only replica is down":                      {none, []int32{5}, []int32{2}, false},
		"the short follower leaves":                     {1, []int32{1, 2}, []int32{1}, true},
		"the short leader leaves":                       {2, []int32{2, 1}, []int32{3, 1}, true},
		"the short follower gives way to its like":      {1, []int32{1, 2}, []int32{1, 4}, true},
		"the long leader gives way to its like":         {1, []int32{1, 2}, []int32{3, 2}, true},
		"a dead long replica is replaced":               {2, []int32{5, 2}, []int32{4, 2}, true},
		"a dead replica gives way to the leader's like": {2, []int32{2, 1, 5}, []int32{2, 1, 4}, true},
		"a dead short replica is replaced":              {1, []int32{1, 6}, []int32{1, 4}, true},
		"an unregistered replica is replaced":           {1, []int32{7, 1, 2}, []int32{3, 1, 2}, true},
	} {
		w := protectedWorld(t, c.leader, c.from)
		move := &kmsg.AlterPartitionAssignmentsRequestTopicPartition{Replicas: c.to}
		if _, err := w.m.reassign(w.e, "t", move, true); (err == nil) != c.allowed {
			t.Errorf("%s: the move gives %v, want it to be allowed: %t", name, err, c.allowed)
		}
		w.set("retention.ms", "-1", nil)
		if _, err := w.m.reassign(w.e, "t", move, true); err != nil {
			t.Errorf("%s: with the topic's own retention the move gives %v", name, err)
		}
	}
}

func TestAProtectedTopicGetsNoTimeoutThatGivesUpRemoteRecords(t *testing.T) {
	w := protectedWorld(t, 1, []int32{1})
	w.set(config.RecoveryTimeoutKey, "0", kerr.PolicyViolation)
	w.set(config.RecoveryTimeoutKey, "-1", nil)
}
