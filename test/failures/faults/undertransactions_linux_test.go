package faults

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// underTransactions lists the additional faults for transactional workloads. Short runs inject
// these first.
var underTransactions = []fault{
	{"kill a transaction coordinator", func(s *scene) { s.killed(s.coordinator(1, "copier0")) }},
	{"kill the group's coordinator", func(s *scene) { s.killed(s.coordinator(0, copyGroup)) }},
	{"pause a transaction coordinator", func(s *scene) { s.paused(s.coordinator(1, "teller0")) }},
	{"cut off a transaction coordinator", func(s *scene) { s.cutOff(s.coordinator(1, "copier1")) }},
}

// coordinator returns the id of the broker that coordinates a key, or 0 if it is unknown. The kind
// argument is 0 for a group and 1 for a transactional id.
func (s *scene) coordinator(kind int8, key string) int {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = kind, key, []string{key}
	resp, err := req.RequestWith(kit.Context(s.t), s.client)
	switch {
	case err != nil:
		return 0
	case len(resp.Coordinators) > 0:
		return max(0, int(resp.Coordinators[0].NodeID))
	}
	return max(0, int(resp.NodeID))
}

// transactionRounds splits the requested number of fault injection rounds between a KRaft cluster
// and a ZooKeeper cluster.
func transactionRounds() (quorum, zooKeeper int) {
	n := *txRounds
	if n < 0 {
		return n, n
	}
	return n - n/2, n / 2
}

// TestFaultsUnderTransactions injects faults during two transactional workloads. One copies
// records, and the other transfers money between accounts.
func TestFaultsUnderTransactions(t *testing.T) {
	n, _ := transactionRounds()
	all := slices.Concat(underTransactions, faults)
	if n < len(all)/2 && *only == "" {
		all = underTransactions
	}
	playRounds(t, plan{
		faults: all, rounds: n, soakRounds: len(underTransactions),
		gate: []string{"kill a transaction coordinator", "kill the group's coordinator", "cut off a transaction coordinator"},
	}, startCluster, func(t testing.TB, c *cluster) workload { return startTransactions(t, c) })
}

// TestFaultsOnZooKeeperUnderTransactions injects faults into a cluster in ZooKeeper mode while
// transactions run. The faults include ZooKeeper outages.
func TestFaultsOnZooKeeperUnderTransactions(t *testing.T) {
	_, n := transactionRounds()
	playRounds(t, plan{
		faults: slices.Concat(onZooKeeper, underTransactions), rounds: n, soakRounds: 4,
		gate: []string{"kill ZooKeeper and the controller"},
	}, startClusterOnZooKeeper, func(t testing.TB, c *cluster) workload { return startTransactions(t, c) })
}
