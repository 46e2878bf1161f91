package faults

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// underTransactions is what happens to a cluster under transactions, beside what happens to any.
// Short runs begin with these.
var underTransactions = []fault{
	{"kill a transaction coordinator", func(s *scene) { s.killed(s.coordinator(1, "copier0")) }},
	{"kill the group's coordinator", func(s *scene) { s.killed(s.coordinator(0, copyGroup)) }},
	{"pause a transaction coordinator", func(s *scene) { s.paused(s.coordinator(1, "teller0")) }},
	{"cut off a transaction coordinator", func(s *scene) { s.cutOff(s.coordinator(1, "copier1")) }},
}

// coordinator is where a group (kind 0) or a transactional id (1) has its coordinator; 0 if nobody
// knows.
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

// transactionRounds is how many rounds the flag asks for on each of the two kinds of clusters.
func transactionRounds() (quorum, zooKeeper int) {
	n := *txRounds
	if n < 0 {
		return n, n
	}
	return n - n/2, n / 2
}

// TestFaultsUnderTransactions plays faults while records are copied and money is moved in
// transactions.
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

// TestFaultsOnZooKeeperUnderTransactions is the same with the metadata in ZooKeeper, and takes that
// away, too.
func TestFaultsOnZooKeeperUnderTransactions(t *testing.T) {
	_, n := transactionRounds()
	playRounds(t, plan{
		faults: slices.Concat(onZooKeeper, underTransactions), rounds: n, soakRounds: 4,
		gate: []string{"kill ZooKeeper and the controller"},
	}, startClusterOnZooKeeper, func(t testing.TB, c *cluster) workload { return startTransactions(t, c) })
}
