package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// awaitNoDirs waits until no name in the node's log directory matches a pattern.
func (n *node) awaitNoDirs(pattern string) {
	n.t.Helper()
	kit.Eventually(n.t, func() error {
		left, err := filepath.Glob(filepath.Join(n.dataDir(), pattern))
		if len(left) > 0 {
			return fmt.Errorf("node %d still has %q", n.id, left)
		}
		return err
	})
}

func TestTopicIsDeletedWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	settings := []string{"log.segment.delete.delay.ms=0", "metadata.log.max.record.bytes.between.snapshots=4096"}
	for name, start := range map[string]func(t *testing.T) []*node{
		"controllers": func(t *testing.T) []*node { return threeVoters(t, settings...) },
		"ZooKeeper": func(t *testing.T) []*node {
			_, brokers := onZooKeeper(t, 2, settings...)
			return brokers
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := start(t)
			stays, away := nodes[0], nodes[1]
			createTopic(t, stays, "events", "1:2").write(stays)
			orders := createTopic(t, stays, "orders", "1:2")
			orders.write(stays)
			stop(away)
			kit.MustTool(t, "topics", "--bootstrap-server", stays.addr, "--delete", "--topic", "events,orders")
			kit.MustTool(t, "topics", "--bootstrap-server", stays.addr, "--create", "--topic", "orders", "--replica-assignment", "1:2")
			orders.records[0] = nil
			orders.write(stays)
			// Write enough metadata that a snapshot replaces the records of the topic deletions.
			kit.MustTool(t, "topics", "--bootstrap-server", stays.addr,
				"--create", "--topic", "wide", "--partitions", "100", "--replication-factor", "1")
			up(away)
			orders.awaitInSync(stays)
			away.awaitNoDirs("events-0*")
			away.awaitNoDirs("orders-0.*")
			orders.expect(away)
		})
	}
}

func TestOldestSegmentIsRemovedAfterACrash(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 2)
	other, leader := brokers[0], brokers[1]
	orders := createTopic(t, leader, "orders", "3:2", "internal.segment.bytes=1024", "flush.messages=1")
	for range 12 {
		orders.write(leader)
	}
	stop(other)
	crash(leader)
	kit.Must(t, os.Remove(filepath.Join(leader.dataDir(), "orders-0", "00000000000000000000.log")))
	up(leader, other)
	orders.awaitInSync(other)
	orders.expect(other)
	leader.awaitNoDirs("orders-0.*")
	stop(other)
	orders.expectWorking(leader)
}
