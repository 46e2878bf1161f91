package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/coordinator"
	"gregor/test/kit"
)

// No broker lists a group without a coordinator, and none reports an error. The copy would be
// opened with the group's older offset, and the group would read a record twice.
func TestAPromotionWaitsForAGroupWithoutACoordinator(t *testing.T) {
	t.Parallel()
	settings := append(slices.Clone(quick), "offsets.topic.replication.factor=1")
	nodes := kit.StartCluster(t, kit.ClusterOptions{Extra: settings})
	source, target := of(t, nodes.Nodes...), start(t)
	source.Run("topics --create --topic orders --replication-factor 3")
	source.Produce("orders", "a b")
	source.commit("billing", "orders", 1)
	topics := kit.MustGet(source.Admin().ListTopicsWithInternal(kit.Context(t)))
	coordinator := topics["__consumer_offsets"].Partitions[0].Leader
	source.Addr = nodes.Node(coordinator%3 + 1).Addr
	target.follow(source)
	target.awaitOffset("billing", "orders", 1)
	target.Run("mirror pause dr")
	source.commit("billing", "orders", 2)

	kit.Must(t, nodes.Node(coordinator).Stop())
	target.Fails("mirror promote dr --execute", "was not promoted", "no broker has listed the groups in __consumer_offsets-0")
	nodes.Node(coordinator).Restart(t)
	target.Await("mirror promote dr --execute", "Start the producers and consumers on this cluster")
	target.awaitOffset("billing", "orders", 2)
}

// groupIn returns the name of a group that is stored in a partition of __consumer_offsets.
func groupIn(partition, partitions int32) string {
	for n := 0; ; n++ {
		if name := fmt.Sprint("group", n); coordinator.PartitionOf(name, partitions) == partition {
			return name
		}
	}
}

// Without its coordinator, nobody knows whether clients of the target use a group.
func TestAGroupWithoutACoordinatorHoldsUpOnlyItsOwnACLs(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	nodes := kit.StartCluster(t, kit.ClusterOptions{Extra: append(slices.Clone(quick),
		"offsets.topic.num.partitions=3", "offsets.topic.replication.factor=1", "default.replication.factor=3",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")})
	target := of(t, nodes.Nodes...)
	source.Run("topics --create --topic orders")
	target.follow(source)
	source.commit("billing", "orders", 0)
	target.awaitOffset("billing", "orders", 0)
	groupOf := map[int32]string{} // by coordinator
	for index, p := range kit.MustGet(target.Admin().ListTopicsWithInternal(kit.Context(t)))["__consumer_offsets"].Partitions {
		groupOf[p.Leader] = groupIn(index, 3)
	}
	served, orphaned := groupOf[1], groupOf[3]
	permissions := fmt.Sprintf("--operation Read --group %s --group %s", served, orphaned)
	source.grant(permissions)
	target.Await("acls --list", served, orphaned)
	awaitRevoked := func(group string) {
		kit.Until(t, "the ACL of "+group+" is revoked", func() bool { return !strings.Contains(target.Run("acls --list"), group) })
	}

	kit.Must(t, nodes.Node(3).Stop())
	source.Run("acls --remove --force --allow-principal User:alice " + permissions)
	awaitRevoked(served)
	target.awaitFailure("mirror status", "the ACLs of group "+orphaned+" are not changed")
	target.Run("acls --list", orphaned)
	source.commit(orphaned, "orders", 0)
	target.awaitFailure("mirror promote dr", "its partition of __consumer_offsets has no leader here")
	nodes.Node(3).Restart(t)
	awaitRevoked(orphaned)
}
