package e2e

import "testing"

// TestZooKeeperDamage checks that a damaged replica gives up leadership and is repaired in
// ZooKeeper mode, as it is in KRaft mode.
func TestZooKeeperDamage(t *testing.T) {
	parallelInGate(t)
	_, c := startOnZooKeeper(t, "unclean.leader.election.enable=false")
	damageAtTheStart(t, c, damages[:2]) // damage on a leader, and damage on a follower
}

// TestZooKeeperDamageThatDoesNotFit damages a replica in ZooKeeper mode so that it cannot be
// patched with bytes from another replica. As in KRaft mode, the whole replica must be copied
// again.
func TestZooKeeperDamageThatDoesNotFit(t *testing.T) {
	parallelInGate(t)
	_, c := startOnZooKeeper(t, "log.scrub.interval.ms=300", "auto.leader.rebalance.enable=false", "log.segment.delete.delay.ms=100")
	damageThatDoesNotFit(t, c)
}
