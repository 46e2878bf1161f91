package operators

import (
	"os"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// outliveFollower leaves the second broker as the only one with the last records of a topic, and then kills it too.
func outliveFollower(t *testing.T, brokers []*node) *topic {
	t.Helper()
	orders := createTopic(t, brokers[1], "orders", "3:2")
	stop(brokers[0])
	orders.write(brokers[1])
	crash(brokers[1])
	return orders
}

// A last leader whose directory was restored may have lost records. Its partition waits for the other replica, also under a new
// controller, until the operator decides.
func TestRestoredLastLeaderWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := outliveFollower(t, brokers)
	last := brokers[1]
	putInPlace(t, last.dataDir(), backUp(t, last.dataDir()))
	up(last)
	stop(c)
	up(c)
	c.await(`wait for replicas that may have more records.*gregor recover --bootstrap-server.*orders-0.*\[2\]`)
	orders.awaitOffline(last)
	if got := localEnd(t, last); got.ErrorCode != 0 || got.Offset != 40 {
		t.Fatalf("the replica says %+v of its end, want offset 40", got)
	}
	electUncleanly(t, last)
	orders.expectWorking(last)
}

// If the disks of all replicas are missing after a power failure, no empty log takes their place. The records are there when the
// disks are back.
func TestAllDisksUnmountedAfterAPowerFailure(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := createTopic(t, brokers[0], "orders", "3:2")
	crash(brokers...)
	mounts := []func(){unmount(t, brokers[0].dataDir()), unmount(t, brokers[1].dataDir())}
	up(brokers...)
	c.await(`all their replicas have lost their logs.*orders-0`)
	orders.awaitOffline(brokers[0])
	if got := localEnd(t, brokers[0]); got.ErrorCode != kerr.LogDirNotFound.Code {
		t.Fatalf("the replica says %+v of its end, want LOG_DIR_NOT_FOUND", got)
	}
	stop(brokers...)
	for _, mount := range mounts {
		mount()
	}
	up(brokers...)
	orders.expectWorking(brokers[0])
}

// An unclean election gives up a partition whose only disk is gone, and it begins again.
func TestUncleanElectionGivesUpALostPartition(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 1)
	only := brokers[0]
	orders := createTopic(t, only, "orders", "2")
	stop(only)
	must(t, os.RemoveAll(only.dataDir()))
	up(only)
	orders.awaitOffline(only)
	electUncleanly(t, only)
	orders.records[0] = nil
	orders.expectWorking(only)
}

func electUncleanly(t *testing.T, via *node) {
	t.Helper()
	req := &kmsg.ElectLeadersRequest{ElectionType: 1, TimeoutMillis: 30_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}}
	resp, err := req.RequestWith(kit.Context(t), clientOf(t, via).SeedBrokers()[0])
	must(t, err)
	must(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

// localEnd asks a broker where its replica ends, as a tool that may ask followers.
func localEnd(t *testing.T, n *node) kmsg.ListOffsetsResponseTopicPartition {
	t.Helper()
	req := &kmsg.ListOffsetsRequest{ReplicaID: -2, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}},
	}}}
	resp, err := req.RequestWith(kit.Context(t), clientOf(t, n).SeedBrokers()[0])
	must(t, err)
	return resp.Topics[0].Partitions[0]
}
