package faults

import (
	"context"
	"os"
	"slices"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
	"gregor/test/kit/releases"
)

// TestFaultsAtADistance injects faults into a cluster whose nodes are far from each other. The
// longer the round trip is, the more fetches a follower has in flight when a fault begins.
func TestFaultsAtADistance(t *testing.T) {
	playAtADistance(t, func(t testing.TB) *cluster {
		c := newDistantCluster(t, brokers)
		c.start()
		return c
	})
}

// TestFaultsWhenMixed injects faults into a cluster of distant nodes that run this version, the
// latest release and Apache Kafka.
func TestFaultsWhenMixed(t *testing.T) {
	if os.Getenv(mixedEnv) == "" {
		t.Skip("run make faults-mixed")
	}
	playAtADistance(t, startMixedCluster)
}

func playAtADistance(t *testing.T, start func(testing.TB) *cluster) {
	t.Run("records", func(t *testing.T) {
		playRounds(t, plan{
			faults: faults, rounds: *distantRounds, soakRounds: len(faults),
			gate: []string{"kill a leader", "cut off a leader", "pause the controller", "cut one direction", "rolling restart"},
		}, start, func(t testing.TB, c *cluster) workload { return comparingReplicas{startLoad(t, c), c} })
	})
	t.Run("transactions", func(t *testing.T) {
		playRounds(t, plan{
			faults: slices.Concat(underTransactions, faults), rounds: *distantRounds, soakRounds: 8,
			gate: []string{"kill a transaction coordinator", "cut off a transaction coordinator"},
		}, start, func(t testing.TB, c *cluster) workload { return comparingReplicas{startTransactions(t, c), c} })
	})
}

// newDistantCluster configures a cluster, and does not start it.
func newDistantCluster(t testing.TB, size int) *cluster {
	t.Helper()
	// The preferred replicas are elected soon, so that each node leads again after its faults.
	c := &cluster{t: t, net: newNetwork(t, size), distant: true, extra: []string{"leader.imbalance.check.interval.seconds=5"}}
	c.net.setRoundTrip(*roundTrip)
	c.configure(size, withQuorum)
	return c
}

// mixedEnv enables the cluster that mixes versions.
const mixedEnv = "GREGOR_FAULTS_MIXED"

// The ids of the nodes of the mixed cluster. The other two run this version, so that this version
// also replicates from itself. The first three nodes are the controllers, one of each kind.
const (
	releasedNode = 2
	apacheNode   = 3
	mixedBrokers = 4
)

// otherVersions is set by findOtherVersions.
var otherVersions struct {
	released string // the binary of the latest release
	apache   *reference.Kafka
}

func findOtherVersions() (err error) {
	if otherVersions.released, err = releases.Build(releases.Latest); err != nil {
		return err
	}
	otherVersions.apache, err = reference.Fetch(context.Background(), reference.Version)
	return err
}

func startMixedCluster(t testing.TB) *cluster {
	t.Helper()
	c := newDistantCluster(t, mixedBrokers)
	c.nodes[releasedNode].program = []string{otherVersions.released, "server-start"}
	c.nodes[apacheNode].program = otherVersions.apache.Java(t.Context(), "", "kafka.Kafka").Args
	// A migration starts from Apache Kafka's directories, so its tool chooses the feature levels.
	for _, n := range c.nodes[1:] {
		format := kit.MustGet(otherVersions.apache.Tool(t.Context(), "storage", "format", "-t", "MixedKafkaClusterId00A", "-c", n.config))
		if out, err := format.CombinedOutput(); err != nil {
			t.Fatalf("format node %d: %v\n%s", n.id, err, out)
		}
	}
	c.start()
	return c
}
