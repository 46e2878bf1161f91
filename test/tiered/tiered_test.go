package tiered

import (
	"sync"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

func TestMain(m *testing.M) { kit.Main(m) }

// testCase runs on a cluster, and leaves it whole.
type testCase struct {
	name string
	run  func(*testing.T, *cluster)
	// everywhere says that the gate runs it on each kind of cluster. The others depend on no controller and no login, and only the soak
	// repeats them.
	everywhere bool
}

// topicCases run at the same time.
var topicCases = []testCase{
	{"copy and read", copyAndRead, true},
	{"offsets and tools", offsetsAndTools, false},
	{"local retention by time", localRetentionByTime, false},
	{"retention by size", retentionBySize, false},
	{"retention by time", retentionByTime, false},
	{"copy lag", copyLag, false},
	{"delete records", deleteRecords, false},
	{"stop copying and switch off", switchOff, true},
	{"switch on later", switchOnLater, false},
	{"invalid settings", invalidSettings, true},
	{"delete topic", deleteTopic, true},
	{"read committed", readCommitted, false},
	{"share group", shareGroup, true},
	{"new replica", newReplica, true},
	{"move between directories", moveBetweenDirectories, false},
}

// clusterCases run one after the other, on three brokers.
var clusterCases = []testCase{
	{name: "quotas", run: quotas},
	{name: "empty follower skips the copied records", run: followerFromLastTiered},
	{name: "replace a broker", run: replaceBroker},
	{name: "unclean election", run: uncleanElection},
	{name: "restart", run: restartAll},
}

// TestTieredStorage has all cases, because they share one SeaweedFS, which takes seconds to start.
func TestTieredStorage(t *testing.T) {
	if kit.Apache() {
		t.Skip("Apache Kafka needs a plugin: see test/interop")
	}
	s3 := seaweed.Start(t)
	inParallel := func(name string, test func(*testing.T, *seaweed.Server)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, s3)
		})
	}
	inParallel("own controller", func(t *testing.T, s3 *seaweed.Server) {
		c := startWithOwnController(t, s3)
		runTopicCases(t, c, true)
		for _, each := range clusterCases {
			if !t.Run(each.name, func(t *testing.T) { each.run(t, c) }) {
				return
			}
		}
	})
	inParallel("ZooKeeper", func(t *testing.T, s3 *seaweed.Server) { runTopicCases(t, startOnZooKeeper(t, s3), kit.Soak()) })
	inParallel("TLS and ACLs", func(t *testing.T, s3 *seaweed.Server) { runTopicCases(t, startSecured(t, s3), kit.Soak()) })
	inParallel("store down", storeDown)
	inParallel("wrong bucket or key", wrongBucketOrKey)
}

// runTopicCases waits for its cases. They mostly wait themselves, so they do not count for the limit of parallel tests.
func runTopicCases(t *testing.T, c *cluster, all bool) {
	var running sync.WaitGroup
	for _, each := range topicCases {
		if all || each.everywhere {
			running.Go(func() { t.Run(each.name, func(t *testing.T) { each.run(t, c) }) })
		}
	}
	running.Wait()
}
