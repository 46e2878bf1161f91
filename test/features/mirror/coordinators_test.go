package mirror

import (
	"slices"
	"testing"

	"gregor/test/kit"
)

// No broker lists a group without a coordinator, and none reports an error. The copy would be
// opened with the group's older offset, and the group would read a record twice.
func TestAPromotionWaitsForAGroupWithoutACoordinator(t *testing.T) {
	t.Parallel()
	settings := append(slices.Clone(quick), "offsets.topic.replication.factor=1")
	nodes := kit.StartCluster(t, kit.ClusterOptions{Extra: settings})
	source, target := of(t, nodes.Nodes...), start(t)
	source.run("topics --create --topic orders --replication-factor 3")
	source.produce("orders", "a b")
	source.commit("billing", "orders", 1)
	topics := kit.MustGet(source.admin().ListTopicsWithInternal(kit.Context(t)))
	coordinator := topics["__consumer_offsets"].Partitions[0].Leader
	source.addr = nodes.Node(coordinator%3 + 1).Addr
	target.follow(source)
	target.awaitOffset("billing", "orders", 1)
	target.run("mirror pause dr")
	source.commit("billing", "orders", 2)

	kit.Must(t, nodes.Node(coordinator).Stop())
	target.fails("mirror promote dr --execute", "was not promoted", "no broker has listed the groups in __consumer_offsets-0")
	nodes.Node(coordinator).Restart(t)
	target.await("mirror promote dr --execute", "Start the producers and consumers on this cluster")
	target.awaitOffset("billing", "orders", 2)
}
