package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// outliveFollower creates a topic, stops its follower, writes more records, and then kills the
// leader. Only the leader, brokers[1], has those records.
func outliveFollower(t *testing.T, brokers []*node) *topic {
	t.Helper()
	orders := createTopic(t, brokers[1], "orders", "3:2")
	stop(brokers[0])
	orders.write(brokers[1])
	crash(brokers[1])
	return orders
}

// A partition's last leader is restored from a backup, so it lacks records that the other, stopped
// replica has. The partition must stay offline, even across a controller restart, until the
// operator forces an unclean election.
func TestRestoredLastLeaderWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	last := brokers[1]
	orders, older := fillAfterBackup(t, last, "3:2")
	stop(brokers[0])
	orders.write(last)
	crash(last)
	putInPlace(t, last.dataDir(), older)
	up(last)
	stop(c)
	up(c)
	c.await(`wait for replicas that may have more records.*gregor recover --bootstrap-server.*orders-0.*\[2\]`)
	orders.awaitOffline(last)
	if got := localEnd(t, last); got.ErrorCode != 0 || got.Offset != 20 {
		t.Fatalf("the replica says %+v of its end, want offset 20", got)
	}
	electUncleanly(t, last)
	orders.records[0] = orders.records[0][:20]
	orders.expectWorking(last)
}

// After a power failure, all brokers start with their disks unmounted. The partition must stay
// offline instead of starting with an empty log. It must have all its records once the disks are
// mounted again.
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

// The only replica of a partition has lost its disk. After an unclean election, the partition must
// serve again with an empty log.
func TestUncleanElectionGivesUpALostPartition(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 1)
	only := brokers[0]
	orders := createTopic(t, only, "orders", "2")
	stop(only)
	kit.Must(t, os.RemoveAll(only.dataDir()))
	up(only)
	orders.awaitOffline(only)
	electUncleanly(t, only)
	orders.records[0] = nil
	orders.expectWorking(only)
}

// shortSessions makes broker sessions expire quickly. This also shortens the time that a leader
// election waits for an absent broker before it proceeds without that broker.
var shortSessions = []string{"broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500"}

// A leader restarts after a crash and may have lost records. The other replica is down, but is
// known to have fallen behind before the crash. The election must not wait for that replica.
func TestLeaderDoesNotWaitForAStaleReplica(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"down", "unregistered"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newNodes(t, 2)
			last := nodes[0]
			last.configure(combined, append([]string{voters(last)}, shortSessions...)...)
			nodes[1].configure(broker, append([]string{voters(last)}, shortSessions...)...)
			up(nodes...)
			orders := createTopic(t, last, "orders", "1:2,2:1")
			crash(nodes[1])
			orders.write(last)
			if name == "unregistered" {
				kit.MustTool(t, "cluster", "unregister", "--bootstrap-server", last.addr, "--id", "2")
			}
			crash(last)
			putInPlace(t, last.dataDir(), backUp(t, last.dataDir()))
			up(last)
			orders.expectWorking(last)
		})
	}
}

// The only broker with the latest records starts once with its disk unmounted. The other replica
// must not become leader, so that those records are still there when the disk returns.
func TestOneStartWithoutTheDiskHidesNoRecords(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := outliveFollower(t, brokers)
	last := brokers[1]
	mount := unmount(t, last.dataDir())
	up(brokers...)
	c.await(`start these brokers with their disks.*orders-0.*\[3\]`)
	stop(last)
	mount()
	up(last)
	orders.expectWorking(last)
}

// The only replica of a partition is deleted. With unclean.leader.election.enable, the partition
// must restart with an empty log. The setting may be in the properties file, or be set later for
// the cluster or the topic.
func TestUncleanSettingServesWithoutTheLogs(t *testing.T) {
	t.Parallel()
	const setting = "unclean.leader.election.enable=true"
	for name, c := range map[string]struct {
		deleted string // the path to delete, relative to the log directory
		// entity holds the kafka-configs arguments that select where to apply the setting after the
		// start. If it is nil, the setting is in the properties file.
		entity []string
	}{
		"in the file":              {"", nil},
		"one partition is deleted": {"orders-0", nil},
		"later for all brokers":    {"", []string{"--entity-type", "brokers", "--entity-default"}},
		"later for the topic":      {"", []string{"--topic", "orders"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, brokers := onZooKeeper(t, 1)
			only := brokers[0]
			orders := createTopic(t, only, "orders", "1")
			stop(only)
			kit.Must(t, os.RemoveAll(filepath.Join(only.dataDir(), c.deleted)))
			if c.entity == nil {
				only.set(setting)
			}
			up(only)
			if c.entity != nil {
				orders.awaitOffline(only)
				kit.MustTool(t,
					"configs", append([]string{"--bootstrap-server", only.addr, "--alter", "--add-config", setting}, c.entity...)...)
			}
			orders.records[0] = nil
			orders.expectWorking(only)
		})
	}
}

// A beginner deletes the log directories of all brokers, but keeps ZooKeeper's data. A broker must
// log a command that makes the cluster work again.
func TestMessageSaysHowToBeginAnewWithoutTheLogFolders(t *testing.T) {
	t.Parallel()
	_, brokers := onZooKeeper(t, 3)
	orders := createTopic(t, brokers[0], "orders", "1:2:3")
	for _, n := range brokers {
		stop(n)
		kit.Must(t, os.RemoveAll(n.dataDir()))
	}
	up(brokers...)
	brokers[0].await("to begin anew without their records, run `gregor recover --bootstrap-server HOST:PORT --execute`")
	kit.MustTool(t, "recover", "--bootstrap-server", brokers[0].addr, "--execute")
	orders.records[0] = nil
	orders.awaitInSync(brokers[0])
	orders.expectWorking(brokers[0])
}

// The operator retires one disk of each broker, and moves the partition directories to another disk
// by hand. All partitions must work afterwards, including the empty ones.
func TestPartitionsAreMovedToAnotherDisk(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(...*node){"stop": stop, "crash": crash} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newNodes(t, 3)
			nodes[0].configure(controller, voters(nodes[0]))
			brokers := nodes[1:]
			for _, n := range brokers {
				n.configure(broker, voters(nodes[0]), logDirs(n.path("old")), "metadata.log.dir="+n.path("metadata"))
			}
			up(nodes...)
			var topics []*topic
			for i, assignment := range []string{"2", "2:3"} {
				quiet := &topic{t: t, name: fmt.Sprint("quiet", i), records: make([][]*kgo.Record, 1)}
				kit.MustTool(t, "topics", "--bootstrap-server", brokers[0].addr,
					"--create", "--topic", quiet.name, "--replica-assignment", assignment)
				topics = append(topics, quiet)
			}
			topics = append(topics, createTopic(t, brokers[0], "orders", "2:3"))
			stop(brokers...)
			for _, n := range brokers {
				n.set(logDirs(n.path("old"), n.path("new")))
			}
			up(brokers...)
			end(brokers...)
			for _, n := range brokers {
				partitions, err := filepath.Glob(filepath.Join(n.path("old"), "*-0"))
				kit.Must(t, err)
				for _, path := range partitions {
					kit.Must(t, os.Rename(path, filepath.Join(n.path("new"), filepath.Base(path))))
				}
				n.set(logDirs(n.path("new")))
			}
			up(brokers...)
			for _, topic := range topics {
				topic.awaitInSync(brokers[0])
				topic.expectWorking(brokers[0])
			}
		})
	}
}

func electUncleanly(t *testing.T, via *node) {
	t.Helper()
	req := &kmsg.ElectLeadersRequest{
		ElectionType: 1, TimeoutMillis: 30_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
	}
	resp, err := req.RequestWith(kit.Context(t), clientOf(t, via).SeedBrokers()[0])
	kit.Must(t, err)
	kit.Must(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

// localEnd asks a broker for the log end offset of its replica of orders-0. It uses the debugging
// replica id -2, so that the broker answers even if it is not the leader.
func localEnd(t *testing.T, n *node) kmsg.ListOffsetsResponseTopicPartition {
	t.Helper()
	req := &kmsg.ListOffsetsRequest{ReplicaID: -2, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}},
	}}}
	resp, err := req.RequestWith(kit.Context(t), clientOf(t, n).SeedBrokers()[0])
	kit.Must(t, err)
	return resp.Topics[0].Partitions[0]
}
