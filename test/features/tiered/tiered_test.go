package tiered

import (
	"sync"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
)

func TestMain(m *testing.M) { kit.Main(m) }

// testCase is a test that runs on a shared cluster. It must leave the cluster healthy.
type testCase struct {
	name string
	run  func(*testing.T, *cluster)
	// If everywhere is true, a normal test run repeats this case on two more clusters with S3: one
	// in ZooKeeper mode, and one with TLS and ACLs. The other cases do not depend on these
	// differences, so only soak runs repeat them.
	everywhere bool
}

// topicCases are the test cases that can run concurrently on one cluster.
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
	{"old clients", oldClients, true},
	{"share group", shareGroup, true},
	{"new replica", newReplica, true},
	{"move between directories", moveBetweenDirectories, false},
	{"metrics", metrics, false},
}

// clusterCases run one after the other, on three brokers.
var clusterCases = []testCase{
	{"quotas", quotas, false},
	{"empty follower skips the copied records", followerFromLastTiered, false},
	{"replace a broker", replaceBroker, false},
	{"unclean election", uncleanElection, false},
	{"restart", restartAll, false},
}

// TestOnADirectory runs all tiered storage cases with a local directory as the remote store.
func TestOnADirectory(t *testing.T) {
	onlyOurs(t)
	runCases(t, startWithOwnController(t, store{dir: t.TempDir()}), true)
}

// TestOnS3 runs the S3 cases, which share one SeaweedFS server.
func TestOnS3(t *testing.T) {
	onlyOurs(t)
	s3 := seaweed.Start(t)
	atOnce(t, map[string]func(*testing.T){
		"own controller": func(t *testing.T) {
			c := startWithOwnController(t, store{s3: s3, prefix: "own-controller"})
			if kit.Soak() {
				runCases(t, c, true)
			} else {
				replaceBroker(t, c)
			}
		},
		"ZooKeeper":           func(t *testing.T) { runCases(t, startOnZooKeeper(t, s3), kit.Soak()) },
		"TLS and ACLs":        func(t *testing.T) { runCases(t, startSecured(t, s3), kit.Soak()) },
		"store down":          func(t *testing.T) { storeDown(t, s3) },
		"wrong bucket or key": func(t *testing.T) { wrongBucketOrKey(t, s3) },
	})
}

func onlyOurs(t *testing.T) {
	if kit.Apache() {
		t.Skip("Apache Kafka needs a plugin: see test/interop")
	}
	t.Parallel()
}

// runCases runs test cases on a cluster. If all is true, it runs every case for which the cluster
// has enough brokers. Otherwise it runs only the cases whose everywhere field is set.
func runCases(t *testing.T, c *cluster, all bool) {
	tests := map[string]func(*testing.T){}
	for _, each := range topicCases {
		if all || each.everywhere {
			tests[each.name] = func(t *testing.T) { each.run(t, c) }
		}
	}
	atOnce(t, tests)
	for _, each := range clusterCases {
		if all && len(c.brokers) == 3 && !t.Failed() {
			t.Run(each.name, func(t *testing.T) { each.run(t, c) })
		}
	}
}

// atOnce runs subtests concurrently, and waits for them. It avoids t.Parallel and its limit,
// because the subtests are mostly idle.
func atOnce(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}
