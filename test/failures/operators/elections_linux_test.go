package operators

import (
	"slices"
	"syscall"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The leader is killed after its only follower has gone down. A killed process loses no records, so
// after its restart the broker must lead again without waiting for the follower.
func TestKilledLastLeaderLeadsWithoutTheOthers(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := outliveFollower(t, brokers)
	stop(c)
	c.set("broker.session.timeout.ms=4000")
	up(c, brokers[1])
	orders.expectWorking(brokers[1])
}

// All three brokers stop at the same moment. Two are killed and restart without data loss, while
// the third stays frozen. The two must serve without waiting for the third.
func TestTwoKilledBrokersServeWhileTheThirdIsSilent(t *testing.T) {
	t.Parallel()
	for name, cluster := range map[string]func(*testing.T) []*node{
		"controllers": func(t *testing.T) []*node { return threeVoters(t, shortSessions...) },
		"ZooKeeper": func(t *testing.T) []*node {
			_, nodes := onZooKeeper(t, 3, append([]string{"zookeeper.session.timeout.ms=4000"}, shortSessions...)...)
			return nodes
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := cluster(t)
			orders := createTopic(t, nodes[0], "orders", "1:2:3,2:3:1,3:1:2", "min.insync.replicas=2")
			clicks := createTopic(t, nodes[0], "clicks", "1:2:3,2:3:1,3:1:2")
			for _, n := range nodes {
				kit.Must(t, n.process.Cmd.Process.Signal(syscall.SIGSTOP))
			}
			crash(nodes[:2]...)
			up(nodes[:2]...)
			for _, topic := range []*topic{orders, clicks} {
				topic.awaitState(nodes[0], "on the two brokers", func(p kmsg.MetadataResponseTopicPartition) bool {
					return len(p.ISR) == 2 && !slices.Contains(p.ISR, 3)
				})
				topic.expectWorking(nodes[0])
			}
			crash(nodes[2])
		})
	}
}
