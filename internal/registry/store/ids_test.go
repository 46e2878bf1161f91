package store

import (
	"context"
	"errors"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *cluster) allocate(_ context.Context, r kmsg.Request, done func(kmsg.Response)) {
	req := r.(*kmsg.AllocateProducerIDsRequest)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.noController {
		c.publish(&metadata.ProducerIdsRecord{HighestSchemas: metadata.SchemaIDsIn(&req.UnknownTags)})
		done(req.ResponseKind())
	}
}

func (c *cluster) ListGroups(context.Context, *kmsg.ListGroupsRequest) (*kmsg.ListGroupsResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &kmsg.ListGroupsResponse{Groups: c.groups}, nil
}

func TestIDsOutlastALossThatNoBrokerHasSeen(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.serve(testTopic)
		first := c.broker(2)
		first.mustRegister("a", 1)
		first.mustRegister("b", 2)
		first.mustRegister(":.c:a", 3)
		first.Close()
		kit.ExpectProblems(t, first.board.ReportTo)
		c.elect(1)
		next := c.broker(1)
		if got := next.current().HighestIDs(); got[subjects.DefaultContext] != 2 || got[":.c:"] != 3 {
			t.Errorf("the highest ids are %v, want 2 and 3", got)
		}
		kit.ExpectProblems(t, next.board.ReportTo, "schemas_lost _schemas")
	})
}

func TestWithoutAControllerOneWriteWaitsAndTheIDsAreSavedLater(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.serve(testTopic)
		c.noController = true
		b := c.broker(2)
		began := time.Now()
		b.mustRegister("a", 1)
		b.mustRegister("b", 2)
		if took := time.Since(began); took >= 2*saveTimeout {
			t.Errorf("two writes took %v", took)
		}
		c.locked(func() { c.noController = false })
		time.Sleep(saveTimeout + 2*idleInterval)
		if got := savedID(b.o.Cluster.SavedIDs(), subjects.DefaultContext); got != 2 {
			t.Errorf("the metadata has the id %d, want 2", got)
		}
	})
}

func TestARegistryInAnotherGroupStopsWritesOnceItHasWritten(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.groups = []kmsg.ListGroupsResponseGroup{
			{Group: "theirs", ProtocolType: "sr", GroupState: "Stable"},
			{Group: "unrelated", ProtocolType: "sr", GroupState: "Stable"},
			{Group: "readers", ProtocolType: "consumer", GroupState: "Stable"},
		}
		b := c.broker(1)
		b.o.UnrelatedGroups = []string{"unrelated"}
		b.mustRegister("a", 1)
		c.locked(func() { c.produce(subjects.Record{Key: []byte(`{"keytype":"NOOP","magic":0}`)}) })
		for range 2 {
			if _, err := b.register("b"); !errors.Is(err, registry.ErrOtherRegistry) {
				t.Fatalf("the error is %v, want ErrOtherRegistry", err)
			}
		}
		c.locked(func() { c.groups[0].GroupState = "Empty" })
		b.mustRegister("b", 2)
		// The migration from the other registry is now complete. Its group no longer blocks writes,
		// even if it becomes active again, and even on a broker that starts later.
		c.locked(func() { c.groups[0].GroupState = "Stable" })
		c.broker(2).mustRegister("c", 3)
	})
}

func TestIDsThatARestoreHasSkippedAreNoLoss(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		id := metadata.SchemaID{Highest: 500}
		c.locked(func() {
			c.publish(&metadata.ProducerIdsRecord{HighestSchemas: []metadata.SchemaID{id.AsSkipped()}})
			c.addTopic(testTopic)
		})
		b := c.broker(1)
		if got := b.current().HighestIDs(); len(got) != 1 || got[subjects.DefaultContext] != 500 {
			t.Errorf("the highest ids are %v, want only 500", got)
		}
		kit.ExpectProblems(t, b.board.ReportTo)
	})
}

func (c *cluster) electRecovering(leader int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.epoch++
	c.publish(&metadata.PartitionChangeRecord{
		TopicID: c.image.Topic(testTopic).ID, Leader: leader, LeaderRecoveryState: int8(metadata.LeaderRecovering),
	})
}

func TestIDsThatNoControllerKnowsAreSkipped(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.serve(testTopic)
		c.noController = true
		first := c.broker(2)
		first.mustRegister("a", 1)
		first.mustRegister("b", 2)
		c.electRecovering(1)
		if got := first.current().HighestID(subjects.DefaultContext); got != 2 {
			t.Errorf("after a mere crash of the leader new ids follow %d, want 2", got)
		}
		first.Close()
		given := int32(2)
		for range 2 {
			c.elect(1)
			c.electRecovering(2)
			next := c.broker(1)
			skipped := next.current().HighestID(subjects.DefaultContext)
			if skipped < given {
				t.Fatalf("new ids follow %d, although %d was given", skipped, given)
			}
			time.Sleep(idleInterval)
			next.Close()
			restarted := c.broker(1)
			if got := restarted.current().HighestID(subjects.DefaultContext); got != skipped {
				t.Errorf("after a restart new ids follow %d, want %d", got, skipped)
			}
			restarted.Close()
			given = skipped + 1
		}
	})
}
