package run

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// changingBefore returns a client that simulates a concurrent change to the cluster. It counts the
// requests with the given API key, and calls change() just before request number count.
func changingBefore(f *fake, key kmsg.Key, count int, change func()) Client {
	return func(broker int32) kmsg.Requestor {
		return requestor(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if req.Key() == key.Int16() {
				count--
				if count == 0 {
					f.prepare(change)
				}
			}
			return f.client(broker).Request(ctx, req)
		})
	}
}

func TestReplicationFactorThatChangesAfterTheLastLookIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100*mib)
		p := f.partition("t", 0)
		client := changingBefore(f, kmsg.AlterPartitionAssignments, 1, func() { f.reassign(p, []int32{1, 2}) })
		begin(client, emptyThird, slow()).end(t, nil)
		if !slices.Equal(p.replicas, []int32{1, 2}) {
			t.Errorf("the replicas are %v, want the two that somebody else has chosen", p.replicas)
		}
		f.wantRemains()
	})
}

func TestCancelSparesAReassignmentThatReplacesOursAfterItsFirstLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100_000*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		j.interrupt()
		j.end(t, context.Canceled)
		time.Sleep(f.lag)

		p := f.partition("t", 0)
		client := changingBefore(f, kmsg.ListPartitionReassignments, 2, func() { f.reassign(p, []int32{4, 2, 3}) })
		result, err := Cancel(t.Context(), client, nil)
		if err != nil || result.Cancelled != 0 || !slices.Equal(p.removing, []int32{1}) {
			t.Errorf("got %+v and %v, and %v are leaving, want the other reassignment to go on", result, err, p.removing)
		}
	})
}

func TestLookKnowsAReassignmentThatBeginsRightBeforeItsMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100_000*mib)
		client := changingBefore(f, kmsg.Metadata, 2, func() { f.reassign(f.partition("t", 0), []int32{1, 2, 4}) })
		c, err := Look(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		p := &c.Topics[0].Partitions[0]
		if !p.Moving || !slices.Equal(p.Brokers(), []int32{1, 2, 4}) {
			t.Errorf("got %+v, want a partition that is moving to 1, 2 and 4", p)
		}
	})
}

func TestThrottleThatArrivesAfterItsMoveIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 3, 100*mib)
		o := slow()
		o.Parallel = 1
		var first string
		lists := f.topics["t"].settings
		early := changingBefore(f, kmsg.AlterPartitionAssignments, 1, func() { first = lists[followerList] })
		late := changingBefore(f, kmsg.AlterPartitionAssignments, 2, func() { lists[followerList] += "," + first })
		client := func(broker int32) kmsg.Requestor {
			if first == "" {
				return early(broker)
			}
			return late(broker)
		}
		begin(client, emptyThird, o).end(t, nil)
		f.wantRemains()
	})
}

// A lagging broker can show entries in a throttled-replicas list that were already removed. Execute
// then subtracts its own entries instead of deleting the setting, which leaves an empty list. That
// empty setting must be deleted in the end.
func TestListThatASubtractionHasEmptiedIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100*mib)
		client := changingBefore(f, kmsg.AlterPartitionAssignments, 1, func() { f.topics["t"].settings[followerList] = "" })
		begin(client, emptyThird, slow()).end(t, nil)
		f.wantRemains()
	})
}
