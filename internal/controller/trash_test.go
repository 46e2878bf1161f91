package controller

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var trashedID = metadata.UUID{7}

// trashWorld is a controller for tests of the trash, which retains deleted topics. Topic "t" has
// the replicas 3, 2 and 1, and replica 3 is not in the ISR. The trash is enabled in the brokers'
// properties, but not in the controller's.
type trashWorld struct {
	*scenario
	t    *testing.T
	open []logreport.OpenTxn // the open transactions that each replica reports
}

func newTrashWorld(t *testing.T) trashWorld {
	w := trashWorld{newScenario(t, map[string]string{keyUnclean: "true", "node.id": "9"}), t, nil}
	for id := range int32(3) {
		w.register(id+1, false)
	}
	w.write(&metadata.TopicRecord{Name: "t", TopicID: trashedID},
		&metadata.PartitionRecord{TopicID: trashedID, Replicas: []int32{3, 2, 1}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 4})
	return w
}

func (w trashWorld) write(records ...metadata.Record) { w.decide(w.t, decision{records: records}) }

// register registers a broker with a new incarnation id, as after a restart.
func (w trashWorld) register(id int32, fenced bool, features ...string) {
	r := &metadata.RegisterBrokerRecord{BrokerID: id, IncarnationID: w.e.newUUID(), Fenced: fenced}
	for _, name := range slices.Concat([]string{
		metadata.TrashFeature, metadata.SettingFeaturePrefix + metadata.TrashRetentionKey + "=1000",
	}, features, []string{logreport.Feature}) {
		r.Features = append(r.Features, metadata.RecordFeature{Name: name, MaxSupportedVersion: logreport.ProgressLevel})
	}
	w.write(r)
}

func (w trashWorld) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	d := w.m.request(w.e, Caller{}, req)
	w.write(d.records...)
	return d.reply, nil
}

func (w trashWorld) delete(name string, want error) {
	w.t.Helper()
	resp, _ := w.Request(w.t.Context(), &kmsg.DeleteTopicsRequest{TopicNames: []string{name}})
	if err := kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode); !errors.Is(err, want) {
		w.t.Fatalf("the deletion gives %v, want %v", err, want)
	}
}

func (w trashWorld) restore(want error) {
	w.t.Helper()
	if err := trash.Restore(w.t.Context(), w, trash.Request{ID: trashedID, Name: "t"}); !errors.Is(err, want) {
		w.t.Fatalf("the restore gives %v, want %v", err, want)
	}
}

func (w trashWorld) tell(broker int32, fate logreport.Fate, end int64) {
	news := logreport.TrashedLog{TopicID: trashedID, LeaderEpoch: 5, Fate: fate, LastEpoch: 4, EndOffset: end}
	_, _ = w.Request(w.t.Context(), &logreport.Request{
		BrokerID: broker, Trash: logreport.TrashNews{Logs: []logreport.TrashedLog{news}, Open: w.open},
	})
}

// report tells the controller the end offset of a broker's replica of the restored topic, and
// checks which broker then leads. An end offset of -1 reports the log as lost.
func (w trashWorld) report(broker int32, end int64, wantLeader int32) {
	w.t.Helper()
	l := logreport.Log{TopicID: trashedID, LeaderEpoch: 5, LastEpoch: 4, HighestEpoch: 4, EndOffset: end}
	if end < 0 {
		l.State = logreport.Lost
	} else {
		w.tell(broker, logreport.Listed, 0)
	}
	_, _ = w.Request(w.t.Context(), &logreport.Request{BrokerID: broker, Logs: []logreport.Log{l}})
	if got := w.m.hard.image.KeptPartition(trashedID, 0).Leader; got != wantLeader {
		w.t.Fatalf("after the report of broker %d the leader is %d, want %d", broker, got, wantLeader)
	}
}

func TestTheFirstLeaderAfterTheTrashHasAllRecords(t *testing.T) {
	for name, story := range map[string]func(w trashWorld){
		"the old leader has more than a follower, and one that was behind has as much": func(w trashWorld) {
			w.restore(nil)
			w.report(3, 12, none)
			w.report(2, 10, none)
			w.report(1, 12, 1)
		},
		"what was kept is a proof after a restart": func(w trashWorld) {
			w.tell(2, logreport.Kept, 10)
			w.register(1, true)
			w.register(2, false)
			w.restore(nil)
			w.report(2, 10, 2)
		},
		"a later process proves nothing": func(w trashWorld) {
			w.register(1, true)
			w.register(2, false)
			w.tell(2, logreport.Kept, 8)
			w.restore(nil)
			w.report(3, 5, none)
			w.report(2, 8, none)
			w.register(1, false)
			w.report(1, 10, 1)
		},
		"a log has become shorter in the trash": func(w trashWorld) {
			w.tell(2, logreport.Kept, 10)
			w.restore(nil)
			w.report(1, -1, none)
			w.report(3, 5, none)
			w.report(2, 8, none)
		},
		"a log is put back, and so is one that was behind": func(w trashWorld) {
			w.tell(2, logreport.Kept, 10)
			w.tell(1, logreport.GivenUp, 0)
			w.tell(2, logreport.NotFound, 0)
			w.tell(3, logreport.NotFound, 0)
			w.tell(3, logreport.Found, 0)
			w.restore(kerr.PolicyViolation)
			w.tell(2, logreport.Found, 0)
			w.restore(nil)
			w.report(2, 8, none)
			w.report(2, 10, 2)
		},
		"all logs are lost": func(w trashWorld) {
			w.restore(nil)
			w.report(1, -1, none)
			w.report(2, -1, none)
			w.report(3, -1, none)
		},
		"the complete logs were given up": func(w trashWorld) {
			w.tell(1, logreport.GivenUp, 0)
			w.tell(2, logreport.GivenUp, 0)
			w.restore(kerr.PolicyViolation)
			w.tell(3, logreport.GivenUp, 0)
			w.restore(kerr.UnknownTopicID)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrashWorld(t)
			w.delete("t", nil)
			story(w)
		})
	}
}

func TestARestoreReplacesABrokerThatHasLeftAndContinuesAMove(t *testing.T) {
	w := newTrashWorld(t)
	w.register(4, false, metadata.SettingFeaturePrefix+"log.retention.ms=1")
	w.register(5, false)
	w.write(&metadata.PartitionRecord{TopicID: trashedID, PartitionID: 1, Replicas: []int32{3, 1}, ISR: []int32{1}, Leader: 1,
		AddingReplicas: []int32{3}, RemovingReplicas: []int32{1}})
	w.delete("t", nil)
	w.write(&metadata.UnregisterBrokerRecord{BrokerID: 2})
	w.restore(nil)
	w.restore(nil) // a retry, as after a controller failover, must succeed too
	if err := trash.Empty(t.Context(), w, trashedID); !errors.Is(err, kerr.TopicAlreadyExists) {
		t.Errorf("emptying the trash of a restored topic gives %v, want a refusal", err)
	}
	p := w.m.hard.image.Topic("t").Partitions
	if !slices.Equal(p[0].Replicas, []int32{3, 1, 5}) || !p[1].IsReassigning() {
		t.Errorf("the partitions are %+v and %+v, want broker 5 in the place of 2, and a running move", p[0], p[1])
	}
}

func TestTheTrashExpiresByTheLatestRetentionThatANodeHasSet(t *testing.T) {
	w := newTrashWorld(t)
	w.delete("t", nil)
	setting := metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: metadata.TrashRetentionKey}
	raised := setting
	raised.Value = new("5000")
	w.write(&raised)
	w.tick(t, 2000)
	w.write(&setting, &metadata.UnregisterBrokerRecord{BrokerID: 1},
		&metadata.UnregisterBrokerRecord{BrokerID: 2}, &metadata.UnregisterBrokerRecord{BrokerID: 3})
	w.tick(t, 2999)
	if w.m.hard.image.Trashed(trashedID) == nil {
		t.Fatal("the topic has expired before its time")
	}
	w.tick(t, 1)
	if !w.m.hard.image.WasDeleted(trashedID) {
		t.Fatal("the topic has not expired")
	}
}

func trashRetention(broker, ms string) metadata.Record {
	return &metadata.ConfigRecord{
		ResourceType: int8(metadata.BrokerConfig), ResourceName: broker, Name: metadata.TrashRetentionKey, Value: &ms,
	}
}

func TestTheTrashOutlastsTheNodeWithTheLongestRetention(t *testing.T) {
	w := newTrashWorld(t)
	w.write(trashRetention("3", "9000"))
	w.delete("t", nil)
	for _, r := range []metadata.Record{
		&metadata.UnregisterBrokerRecord{BrokerID: 3}, trashRetention("", "0"), trashRetention("3", "5000"),
	} {
		if w.m.hard.image.Trashed(trashedID) == nil {
			t.Fatalf("the topic has expired before %+v", r)
		}
		w.write(r)
		w.tick(t, 2000)
	}
	if !w.m.hard.image.WasDeleted(trashedID) {
		t.Error("the topic has not expired")
	}
}

func TestADeletionIsRefusedWhileABrokerHasNoTrash(t *testing.T) {
	w := newTrashWorld(t)
	w.write(&metadata.RegisterBrokerRecord{BrokerID: 4}, &metadata.TopicRecord{Name: "__consumer_offsets", TopicID: metadata.UUID{8}})
	w.delete("t", kerr.PolicyViolation)
	w.delete("__consumer_offsets", nil)
	w.register(4, false)
	w.delete("t", nil)
	w.write(&metadata.RegisterBrokerRecord{BrokerID: 4})
	w.restore(kerr.PolicyViolation)
	w.write(&metadata.FenceBrokerRecord{ID: 4})
	w.restore(nil)
	w.delete("t", nil)
}

func TestAReadOnlyCopyStaysInTheTrashWhileABrokerWouldAcceptWrites(t *testing.T) {
	w := newTrashWorld(t)
	mirrored := (&metadata.Mirrored{Mirror: "dr", State: metadata.MirrorFollowing}).String()
	w.write(&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: config.MirrorKey, Value: &mirrored})
	w.delete("t", nil)
	for id := range int32(3) {
		w.restore(kerr.InvalidConfig)
		w.register(id+1, false, metadata.MirrorFeature)
	}
	w.restore(nil)
}

func TestADeletionIsRefusedWhileAnAbsentKafkaBrokerCouldRemoveALastCopy(t *testing.T) {
	for name, record := range map[string]metadata.Record{
		"remote segments":  topicSetting("t", "remote.storage.enable", "true"),
		"the only replica": &metadata.PartitionRecord{TopicID: trashedID, Replicas: []int32{4}, ISR: []int32{4}, Leader: metadata.NoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrashWorld(t)
			w.write(&metadata.RegisterBrokerRecord{BrokerID: 4, Fenced: true}, record)
			w.delete("t", kerr.PolicyViolation)
			w.write(&metadata.UnregisterBrokerRecord{BrokerID: 4})
			w.delete("t", nil)
		})
	}
}

func TestADeletionIsRefusedWhileOffsetsAreOfflineOnAKafkaBroker(t *testing.T) {
	offsetsID := metadata.UUID{8}
	for name, remedy := range map[string]func(trashWorld){
		"it is upgraded":       func(w trashWorld) { w.register(4, true) },
		"it is unregistered":   func(w trashWorld) { w.write(&metadata.UnregisterBrokerRecord{BrokerID: 4}) },
		"another broker leads": func(w trashWorld) { w.write(&metadata.PartitionChangeRecord{TopicID: offsetsID, Leader: 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrashWorld(t)
			w.write(&metadata.RegisterBrokerRecord{BrokerID: 4, Fenced: true},
				&metadata.TopicRecord{Name: "__consumer_offsets", TopicID: offsetsID},
				&metadata.PartitionRecord{TopicID: offsetsID, Replicas: []int32{4, 1}, ISR: []int32{4}, Leader: metadata.NoLeader})
			w.delete("t", kerr.PolicyViolation)
			remedy(w)
			w.delete("t", nil)
		})
	}
}

func TestADeletionIsRefusedWhileAStandbyControllerHasNoTrash(t *testing.T) {
	w := newTrashWorld(t)
	w.write(&metadata.RegisterControllerRecord{ControllerID: 8})
	w.e.isStandby = func(int32) bool { return true }
	w.delete("t", kerr.PolicyViolation)
	w.e.isStandby = func(int32) bool { return false }
	w.delete("t", nil)
}

func TestASecondTripThroughTheTrashKeepsTheRestOfThePause(t *testing.T) {
	w := newTrashWorld(t)
	for _, trashedMs := range []int64{900, 10} {
		w.tick(t, 100)
		w.delete("t", nil)
		w.tick(t, trashedMs)
		w.restore(nil)
	}
	if got := w.m.hard.image.Topic("t").Comeback.PauseMs; got != 900-100+10 {
		t.Errorf("the retention pauses for %d ms, want 810", got)
	}
}

func TestARestoreWaitsForABrokerThatHasNotRegisteredSinceARecovery(t *testing.T) {
	w := newTrashWorld(t)
	w.write(&metadata.PartitionRecord{TopicID: trashedID, Replicas: []int32{7}, ISR: []int32{7}, Leader: 7})
	w.delete("t", nil)
	w.restore(nil)
	if got := w.m.hard.image.Partition("t", 0).Replicas; !slices.Equal(got, []int32{7}) {
		t.Errorf("the replicas are %v, want broker 7", got)
	}
}

func topicSetting(topic, name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: topic, Name: name, Value: &value}
}

func TestATieredTopicGetsOnlySpareBrokersWithTheStore(t *testing.T) {
	w := newTrashWorld(t)
	w.register(4, false, metadata.ProtectionFeature)
	w.register(5, false, metadata.ProtectionFeature, metadata.StoreFeaturePrefix+"{}")
	w.write(topicSetting("t", "remote.storage.enable", "true"))
	w.delete("t", nil)
	w.write(&metadata.UnregisterBrokerRecord{BrokerID: 2})
	w.restore(nil)
	if got := w.m.hard.image.Partition("t", 0).Replicas; !slices.Equal(got, []int32{3, 1, 5}) {
		t.Errorf("the replicas are %v, want broker 5 in the place of 2", got)
	}
}

func TestAHeldTopicDoesNotExpire(t *testing.T) {
	w := newTrashWorld(t)
	held := &metadata.TrashedTopic{Name: "u", ID: metadata.UUID{8}, Held: true, ExpiresMs: math.MaxInt64}
	w.write(append(held.Records(), trashRetention("", "0"))...)
	w.tick(t, 2000)
	if w.m.hard.image.Trashed(held.ID) == nil {
		t.Error("the topic has expired")
	}
}

func (w trashWorld) commit() {
	end := logreport.TxnEnd{TopicID: trashedID, LeaderEpoch: 5, ProducerID: 7, Outcome: logreport.Committed}
	_, _ = w.Request(w.t.Context(), &logreport.Request{BrokerID: 3, Trash: logreport.TrashNews{TxnEnds: []logreport.TxnEnd{end}}})
}

func (w trashWorld) mustRestore(r trash.Request) {
	w.t.Helper()
	r.ID = trashedID
	if err := trash.Restore(w.t.Context(), w, r); err != nil {
		w.t.Fatal(err)
	}
}

func TestTheFirstLeaderWaitsForResultsThatItCouldNotLearnLater(t *testing.T) {
	older := &metadata.RegisterControllerRecord{ControllerID: 8}
	for name, story := range map[string]func(w trashWorld){
		"under its own name it gets the marker": func(w trashWorld) { w.restore(nil) },
		"under another name it needs the result": func(w trashWorld) {
			w.mustRestore(trash.Request{Name: "u", AcceptLoss: true})
			w.report(2, 10, none)
			w.commit()
		},
		"a result is lost in the trash": func(w trashWorld) {
			w.write(older)
			w.restore(kerr.PolicyViolation)
			w.mustRestore(trash.Request{Name: "t", AcceptLoss: true})
		},
		"a result is lost after the restore": func(w trashWorld) {
			w.mustRestore(trash.Request{Name: "u"})
			w.write(older)
			w.commit()
			w.report(2, 10, none)
			w.mustRestore(trash.Request{Name: "u", AcceptLoss: true, EndWait: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTrashWorld(t)
			w.open = []logreport.OpenTxn{{ProducerID: 7}}
			w.delete("t", nil)
			w.tell(2, logreport.Listed, 0)
			w.tell(2, logreport.Kept, 10)
			w.register(1, true)
			story(w)
			w.report(2, 10, 2)
		})
	}
}

func TestACommitDoesNotCountForAShortLog(t *testing.T) {
	w := newTrashWorld(t)
	w.delete("t", nil)
	w.restore(nil)
	w.commit()
	w.report(1, -1, none)
	w.report(2, -1, none)
	w.report(3, 5, none)
	_, _ = w.Request(t.Context(), &kmsg.ElectLeadersRequest{
		Version: 2, ElectionType: 1, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	})
	if c := w.m.hard.image.Partition("t", 0).Comeback; c.Pending || c.Result(metadata.OpenTxn{ProducerID: 7}) != metadata.TxnUnknown {
		t.Errorf("the partition has %+v, want a leader and an unknown result", c)
	}
}

// A deleted topic is restored under a new name, with the same id. A broker with stale metadata
// authorizes a deletion by id against the old name. The controller must refuse that deletion.
func TestARestoredTopicIsNotDeletedWithThePermissionForItsFormerName(t *testing.T) {
	w := newTrashWorld(t)
	w.delete("t", nil)
	if err := trash.Restore(t.Context(), w, trash.Request{ID: trashedID, Name: "evidence"}); err != nil {
		t.Fatal(err)
	}
	deleteAs := func(name string) error {
		req := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: trashedID}}}
		trash.RequireName(&req.Topics[0], name)
		resp, _ := req.RequestWith(t.Context(), w)
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err := deleteAs("t"); !errors.Is(err, kerr.UnknownTopicID) {
		t.Fatalf("the deletion under the former name gives %v, want UNKNOWN_TOPIC_ID", err)
	}
	if err := deleteAs("evidence"); err != nil {
		t.Fatalf("the deletion under the current name gives %v, want no error", err)
	}
}

func TestOnlyAnEndFromAfterTheDeletionConfirmsALog(t *testing.T) {
	w := newTrashWorld(t)
	w.delete("t", nil)
	w.tell(1, logreport.Kept, 10)
	earlier := []metadata.Departure{{BrokerID: 2, EndOffset: 10, LastEpoch: 4, LeaderEpoch: 4}}
	w.write(trashChange(metadata.TrashChange{TopicID: trashedID, ComebackEpoch: 5, Departures: earlier}))
	// A log that is taken away and put back is neither more nor less certain than before.
	for _, fate := range []logreport.Fate{logreport.NotFound, logreport.Found} {
		w.tell(1, fate, 0)
		w.tell(2, fate, 0)
	}
	image := w.m.hard.image
	if got, _ := image.KeptPartition(trashedID, 0).Departure(2); got != earlier[0] {
		t.Errorf("the departure is %+v, want %+v", got, earlier[0])
	}
	if got := trash.Describe(image, image.Trashed(trashedID)).Unconfirmed[0]; !slices.Equal(got, []int32{3, 2}) {
		t.Errorf("the unconfirmed brokers are %v, want 3 and 2", got)
	}
}
