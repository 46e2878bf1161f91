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
	// everywhere says that the gate also runs it on ZooKeeper and with TLS and ACLs, both with S3.
	// The others depend on no store, controller or login, and only the soak repeats them.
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

// TestOnADirectory runs all cases.
func TestOnADirectory(t *testing.T) {
	onlyOurs(t)
	runCases(t, startWithOwnController(t, store{dir: t.TempDir()}), true)
}

// TestOnS3 has all cases that share one SeaweedFS.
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

// runCases runs all cases that a cluster is large enough for, or only those that run everywhere.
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

// atOnce runs subtests and waits for them. They mostly wait themselves, so they do not count for
// the limit of parallel tests.
func atOnce(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}
