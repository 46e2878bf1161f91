package controller

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A running node has fallen behind the start of the metadata log, and receives a snapshot. Its
// metadata publishers must get only the delta from the previous image. The delta must not include
// records of an unfinished metadata transaction.
func TestSnapshotIsPublishedAsADelta(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		registerOne(t, c)
		for _, name := range []string{"stays", "goes"} {
			if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest(name)); codeOf(got) != nil {
				t.Fatal(codeOf(got))
			}
		}
		p := &publications{c: c}
		if err := c.AddControllerPublisher(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		p.topics = nil
		base := c.Image()
		j.depose()

		ahead := metadata.NewDelta(base)
		for _, r := range []metadata.Record{
			&metadata.RemoveTopicRecord{TopicID: base.Topic("goes").ID},
			&metadata.TopicRecord{Name: "comes", TopicID: metadata.UUID{1, 15: 200}},
			&metadata.PartitionRecord{TopicID: metadata.UUID{1, 15: 200}, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
		} {
			if err := ahead.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		j.mu.Lock()
		j.commit(batchOf(base, j.next, &metadata.BeginTransactionRecord{},
			&metadata.TopicRecord{Name: "never", TopicID: metadata.UUID{2, 15: 200}}))
		j.mu.Unlock()
		if err := j.h.Load(snapshotOf(ahead.Image(1000, 7), 0)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := fmt.Sprint(p.topics); got != "[deleted goes created comes]" {
			t.Fatalf("published %s", got)
		}
		if got := c.Image(); got.Offset() != 1000 || got.Epoch() != 7 || got.Topic("stays") != base.Topic("stays") || got.NumTopics() != 2 {
			t.Fatalf("image at %d, epoch %d, %d topics", got.Offset(), got.Epoch(), got.NumTopics())
		}
		// The log continues after the snapshot.
		j.mu.Lock()
		j.epoch, j.next = 8, 1001
		j.commit(batchOf(c.Image(), 1001, &metadata.TopicRecord{Name: "more", TopicID: metadata.UUID{3, 15: 200}}))
		j.mu.Unlock()
		synctest.Wait()
		if c.Image().Topic("more") == nil || c.Image().Topic("comes") == nil {
			t.Fatal("records after the snapshot were not applied")
		}
	})
}

// The active controller dies in the middle of a metadata transaction. The next one must abort the
// transaction, and never publish its records.
func TestOpenTransactionIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		registerOne(t, c)
		p := &publications{c: c}
		if err := c.AddControllerPublisher(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		j.depose()
		j.mu.Lock()
		b := batchOf(c.Image(), j.next, &metadata.BeginTransactionRecord{},
			&metadata.TopicRecord{Name: "never", TopicID: metadata.UUID{2, 15: 200}})
		b.Epoch, j.next = j.epoch, b.LastOffset+1
		j.commit(b)
		j.mu.Unlock()
		j.Campaign()
		synctest.Wait()
		if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest("never")); codeOf(got) != nil {
			t.Fatal(codeOf(got))
		}
		if got := fmt.Sprint(p.topics); got != "[created never]" || c.Image().Topic("never").ID == (metadata.UUID{2, 15: 200}) {
			t.Fatalf("published %s, %v", got, c.Image().Topic("never"))
		}
	})
}

// A broker whose process has ended is fenced at once, unless it has registered again.
//
// The test also checks that the OnActive callback runs when the node becomes the active controller.
// The node uses it to find out which brokers still run.
func TestDeadBrokerIsFencedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		active := 0
		j.depose()
		synctest.Wait()
		c.o.OnActive = func(image *metadata.Image) {
			active++
			if !c.Active() || image.Offset() < 0 {
				t.Errorf("OnActive was called too early: active %t, offset %d", c.Active(), image.Offset())
			}
		}
		if c.Active() {
			t.Fatal("the controller is active although another node leads")
		}
		j.Campaign()
		synctest.Wait()
		if active != 1 || !c.Active() {
			t.Fatalf("OnActive was called %d times, active %t", active, c.Active())
		}
		registerOne(t, c)
		epoch := c.Image().Broker(1).Epoch
		c.Lost(1, epoch-1)
		c.Lost(7, 1)
		synctest.Wait()
		if c.Image().Broker(1).Fenced {
			t.Fatal("a broker was fenced because an earlier process had ended")
		}
		began := time.Now()
		c.Lost(1, epoch)
		synctest.Wait()
		if !c.Image().Broker(1).Fenced || time.Since(began) > 0 {
			t.Fatal("the broker was not fenced at once")
		}
		j.depose()
		synctest.Wait()
		c.Lost(1, epoch) // ignored, because this node does not lead
		synctest.Wait()
	})
}

func batchOf(image *metadata.Image, offset int64, records ...metadata.Record) (b journal.Batch) {
	values := encode(image, records)
	return journal.Batch{Offset: offset, LastOffset: offset + int64(len(values)) - 1, Epoch: 1, Values: values, SizeBytes: 100}
}

// quorumJournal is a journal whose kraft.version can be upgraded.
type quorumJournal struct {
	*memJournal
	journal.Quorum
	version int16
	changes []journal.VoterChange
	refuse  error
}

func (j *quorumJournal) Status() journal.Status {
	s := j.memJournal.Status()
	s.KRaftVersion = j.version
	return s
}

func (j *quorumJournal) ChangeVoters(_ context.Context, c journal.VoterChange) error {
	j.changes = append(j.changes, c)
	if j.refuse == nil {
		j.version = 1
	}
	return j.refuse
}

// Clients upgrade kraft.version with UpdateFeatures, like any other feature. But the controller
// passes the upgrade to the Raft layer, which stores that version itself (KIP-853).
func TestUpdateFeaturesUpgradesTheQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values, _, err := config.ParseBroker(map[string]string{
			"node.id": "1", "process.roles": "controller",
			"listeners": "CONTROLLER://localhost:9093", "controller.listener.names": "CONTROLLER",
			"controller.quorum.voters": "1@localhost:9093",
		})
		if err != nil {
			t.Fatal(err)
		}
		j := &quorumJournal{memJournal: &memJournal{}, refuse: journal.ErrInvalidVoter}
		c, err := Open(t.Context(), Options{NodeID: 1, ClusterID: "test", Journal: j, Config: config.NewLive(values)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}()
		if err := c.WaitActive(t.Context()); err != nil {
			t.Fatal(err)
		}
		update := func(level int16, kind int8, validate bool) error {
			req := kmsg.NewPtrUpdateFeaturesRequest()
			req.Version, req.ValidateOnly = 2, validate
			req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: metadata.KRaftVersionFeature, MaxVersionLevel: level, UpgradeType: kind},
			}
			return kerr.ErrorForCode(do[*kmsg.UpdateFeaturesResponse](t, c, req).ErrorCode)
		}
		if err := update(1, upgrade, true); err != nil || len(j.changes) != 0 {
			t.Fatalf("only validated: %v, changes %v", err, j.changes)
		}
		if err := update(1, upgrade, false); !errors.Is(err, kerr.InvalidRequest) || c.KRaftVersion() != 0 {
			t.Fatalf("refused: %v", err)
		}
		j.refuse = nil
		if err := update(1, upgrade, false); err != nil || !j.changes[1].Upgrade || c.KRaftVersion() != 1 {
			t.Fatalf("%v, changes %v", err, j.changes)
		}
		if err := update(1, upgrade, false); err != nil || len(j.changes) != 2 {
			t.Fatalf("second upgrade: %v, changes %v", err, j.changes)
		}
		if err := update(0, safeDowngrade, false); !errors.Is(err, kerr.InvalidUpdateVersion) {
			t.Fatalf("downgrade: %v", err)
		}
	})
}

// A controller that was busy handles waiting heartbeats before it checks timeouts.
func TestQueuedHeartbeatsPrecedeTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, map[string]string{"broker.session.timeout.ms": "9000"})
		registerOne(t, c)
		written := len(j.batches)
		beat := func() {
			req := kmsg.NewPtrBrokerHeartbeatRequest()
			req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = 1, c.Image().Broker(1).Epoch, c.Image().Offset()
			c.Do(t.Context(), Caller{}, req, func(kmsg.Response) {})
		}
		// The event loop is busy from before the first tick until after the session timeout, and a
		// heartbeat arrives meanwhile. select chooses randomly between two ready channels, so try
		// several times.
		for range 20 {
			beat()
			synctest.Wait()
			busy := make(chan struct{})
			c.enqueue(event{do: func() {
				<-busy
				// Pretend that ticks have continued. Otherwise the controller would assume that its
				// process was paused, and extend all sessions.
				c.machine.soft.lastTickMs = c.o.Now().UnixMilli()
			}})
			time.Sleep(9001 * time.Millisecond)
			beat()
			close(busy)
			synctest.Wait()
			// Look for new metadata records, and not at the broker's state. The heartbeat would
			// already have unfenced a fenced broker.
			if len(j.batches) > written {
				t.Fatal("the broker was fenced although its heartbeat was in the queue")
			}
		}
	})
}
