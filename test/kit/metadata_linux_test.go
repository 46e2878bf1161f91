package kit

import (
	"slices"
	"syscall"
	"testing"
)

func TestNoChangeWaitsForABrokerThatIsKilledOrPaused(t *testing.T) {
	t.Parallel()
	cluster := StartCluster(t, ClusterOptions{})
	if got := runningBrokers(cluster.Node(1).Port); len(got) != 3 {
		t.Fatalf("a change waits for %v, want all three brokers", got)
	}
	cluster.Node(2).Kill()
	Must(t, syscall.Kill(cluster.Node(3).Pid(), syscall.SIGSTOP))
	Until(t, "a change waits only for broker 1", func() bool {
		return slices.Equal(runningBrokers(cluster.Node(1).Port), cluster.Addrs()[:1])
	})
}
