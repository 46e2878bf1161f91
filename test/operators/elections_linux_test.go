package operators

import "testing"

// A last leader whose process was killed has lost nothing, so it leads again while the other replica is down.
func TestKilledLastLeaderLeadsWithoutTheOthers(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := outliveFollower(t, brokers)
	stop(c)
	c.set("broker.session.timeout.ms=4000")
	up(c, brokers[1])
	orders.expectWorking(brokers[1])
}
