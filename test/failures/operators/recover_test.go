package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

func expectOutput(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			t.Fatalf("the output does not match %#q:\n%s", pattern, output)
		}
	}
}

// recoverOn runs `gregor recover` with a node's properties file, first as a dry run and then with
// --execute. Both outputs must match the patterns. The dry run must not change the directories of
// the stopped nodes.
func recoverOn(n *node, stopped []*node, args []string, patterns ...string) {
	t := n.t
	t.Helper()
	var dirs []string
	for _, s := range stopped {
		dirs = append(dirs, s.dir)
	}
	args = append([]string{"--config", n.file()}, args...)
	before := contentOf(t, dirs...)
	plan := kit.MustTool(t, "recover", args...)
	expectContent(t, before, dirs...)
	expectOutput(t, plan, append(patterns, `Nothing was changed`)...)
	done := kit.MustTool(t, "recover", append(args, "--execute")...)
	expectOutput(t, done, append(patterns, `Done\.`)...)
}

// expectNoRecovery checks that `gregor recover --execute` fails with a message that matches
// pattern.
func expectNoRecovery(n *node, pattern string, args ...string) {
	n.t.Helper()
	r := kit.Tool(kit.Context(n.t), n.t, "", "recover", append([]string{"--config", n.file(), "--execute"}, args...)...)
	if r.Code != 1 {
		n.t.Fatalf("gregor recover ended with code %d, want 1:\n%s%s", r.Code, r.Stdout, r.Stderr)
	}
	expectOutput(n.t, r.Stderr, pattern)
}

func fromDirs(nodes ...*node) (args []string) {
	for _, n := range nodes {
		args = append(args, "--from", n.dataDir())
	}
	return args
}

func fromExports(nodes ...*node) (args []string) {
	for _, n := range nodes {
		file := filepath.Join(n.t.TempDir(), "export")
		kit.MustTool(n.t, "recover", "--config", n.file(), "--export", file)
		args = append(args, "--from", file)
	}
	return args
}

func loseDisks(nodes ...*node) {
	for _, n := range nodes {
		kit.Must(n.t, os.RemoveAll(n.dataDir()))
	}
}

// expectTopicSetting checks that kafka-configs shows a setting, given as "key=value", for the
// topic.
func expectTopicSetting(t *testing.T, via *node, topic, setting string) {
	t.Helper()
	expectOutput(t, kit.MustTool(t, "configs", "--bootstrap-server", via.addr, "--describe", "--topic", topic),
		regexp.QuoteMeta(" "+setting+" "))
}

func TestRecoverFromTheOneVoterOfThreeThatIsLeft(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) []*node{
		"static":  func(t *testing.T) []*node { return threeVoters(t) },
		"dynamic": dynamicVoters,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := start(t)
			survivor := nodes[2]
			orders := createTopic(t, survivor, "orders", "1:2:3,2:3:1", "retention.ms=123456789")
			expectNoRecovery(survivor, `is held by .*stop it first`)
			stop(survivor)
			kit.Eventually(t, func() error {
				r := kit.Tool(kit.Context(t), t, "", "recover", "--config", survivor.file(), "--execute")
				if r.Code != 1 {
					t.Fatalf("gregor recover ended with code %d beside two running voters:\n%s", r.Code, r.Stdout)
				}
				if !strings.Contains(r.Stderr, "leads the quorum") {
					return fmt.Errorf("the refusal does not name the leader: %s", r.Stderr)
				}
				return nil
			})
			crash(nodes[:2]...)
			loseDisks(nodes[:2]...)

			recoverOn(survivor, nodes, []string{"--confirm-retention"}, `with node 3 as the only voter`,
				`add voters 1, 2 to the quorum again`, `Not seen: brokers 1, 2`)
			expectNoRecovery(survivor, `nothing to recover`)
			launch(survivor)
			up(nodes[:2]...)
			orders.awaitInSync(survivor)
			orders.expectWorking(survivor)
			expectTopicSetting(t, survivor, "orders", "retention.ms=123456789")

			awaitEndpoints(t, nodes...)
			if said := survivor.process.Out.String(); strings.Contains(said, "a voter rejects") {
				t.Errorf("the return of the voters has logged an error")
			}
			stop(survivor)
			createTopic(t, nodes[0], "later", "1:2").expect(nodes[1])
		})
	}
}

// Two of three voters are restored from a backup, and elect a leader with the outdated metadata
// log. The operator then runs `gregor recover` on the third voter, which has the newer log.
func TestRecoverWhenTheOtherVotersComeBackWithOldLogs(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	backups := []string{backUp(t, nodes[0].dataDir()), backUp(t, nodes[1].dataDir())}
	up(nodes...)
	newer := createTopic(t, nodes[2], "newer", "1:2:3")
	orders.awaitInSync(nodes[2])
	orders.write(nodes[2])
	stop(nodes...)
	for i, backup := range backups {
		putInPlace(t, nodes[i].dataDir(), backup)
	}
	up(nodes[:2]...)
	crash(nodes[:2]...)
	launch(nodes[0])
	kit.Eventually(t, func() error {
		r := kit.Tool(kit.Context(t), t, "", "recover", "--config", nodes[2].file())
		if !strings.Contains(r.Stderr, "has a metadata log that may be longer") {
			return fmt.Errorf("no refusal beside a running voter:\n%s%s", r.Stdout, r.Stderr)
		}
		return nil
	})
	crash(nodes[0])

	recoverOn(nodes[2], nodes, nil, `Not seen: voters 1, 2`)
	up(nodes[2])
	up(nodes[:2]...)
	for _, tp := range []*topic{orders, newer} {
		tp.awaitInSync(nodes[2])
		tp.expectWorking(nodes[0])
	}
	awaitEndpoints(t, nodes...)
}

func TestRecoverASingleNodeWithoutRolesAndWithoutItsFirstDisk(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	first, second := n.path("a"), n.path("b")
	n.set("listeners=PLAINTEXT://"+n.addr, logDirs(first, second))
	up(n)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	stop(n)
	expectNoRecovery(n, `nothing to recover`)
	kit.Must(t, os.RemoveAll(first))
	left := partitionsIn(t, second, "orders")
	n.expectRefusal([]string{first, second}, `gregor recover --config`)

	recoverOn(n, []*node{n}, nil, `Not seen: the directory that node 1 had at `+regexp.QuoteMeta(first))
	for range 2 {
		up(n)
		orders.write(n, left...)
		orders.expect(n, left...)
		stop(n)
	}
}

func TestRecoverBringsNoOldRetentionBack(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	n.set("listeners=PLAINTEXT://"+n.addr, logDirs(n.dataDir()))
	up(n)
	createTopic(t, n, "ledger", "1", "retention.ms=123456789")
	stop(n)
	metadataLog := filepath.Join(n.dataDir(), "__cluster_metadata-0")
	old := backUp(t, metadataLog)
	up(n)
	kit.MustTool(t, "configs", "--bootstrap-server", n.addr, "--alter", "--topic", "ledger", "--add-config", "retention.ms=987654321")
	stop(n)
	putInPlace(t, metadataLog, old)

	recoverOn(n, []*node{n}, nil, `They were 123456789`)
	up(n)
	expectTopicSetting(t, n, "ledger", "retention.ms=-1")
}

// The only controller loses its disk, and bootstraps a new, empty cluster before the operator
// notices. `gregor recover` must restore the old cluster from the brokers' copies of the metadata
// log.
func TestRecoverALostControllerFromTheCopiesOfBrokers(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := createTopic(t, brokers[0], "orders", "2:3,3:2", "cleanup.policy=delete", "retention.ms=123456789")
	stop(brokers...)
	crash(c)
	loseDisks(c)
	expectNoRecovery(c, `no metadata and no partition was found`)
	up(c)
	stop(c)

	recoverOn(c, append(brokers, c), fromExports(brokers...), `Take .* out of cluster`,
		`Take the metadata from .*__cluster_metadata-0 in `, `Nothing, as far as these sources show`)
	up(c)
	up(brokers...)
	orders.expectWorking(brokers[0])
	expectTopicSetting(t, brokers[0], "orders", "retention.ms=123456789")
}

func TestRecoverFromPartitionDirectoriesAlone(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	n.configure(combined, voters(n), "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=5", "log.segment.bytes=1048576")
	up(n)
	orders := createTopic(t, n, "orders", "1,1,1")
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", At: 7, LeaderEpoch: -1})
	kit.Eventually(t, func() error {
		return kadm.NewClient(clientOf(t, n)).CommitAllOffsets(kit.Context(t), "billing", offsets)
	})
	crash(n)
	kit.Must(t, os.RemoveAll(filepath.Join(n.dataDir(), "__cluster_metadata-0")))
	kit.Must(t, os.RemoveAll(filepath.Join(n.dataDir(), "orders-1")))
	n.set("log.retention.ms=1")

	recoverOn(n, []*node{n}, nil, `ALL ACLS ARE LOST`, `Add topic orders .* with 3 partitions`,
		`__consumer_offsets .* with 5 partitions`, `no directory has partition 1 of topic orders`)
	up(n)
	orders.write(n, 0, 2)
	orders.expect(n, 0, 2)
	orders.awaitOffline(n, 1)
	expectTopicSetting(t, n, "orders", "retention.ms=-1")
	kit.Eventually(t, func() error {
		got, err := kadm.NewClient(clientOf(t, n)).FetchOffsets(kit.Context(t), "billing")
		if o, _ := got.Lookup("orders", 0); o.At != 7 {
			return fmt.Errorf("the committed offset is %+v (%v), want 7", o, err)
		}
		return nil
	})

	expectOutput(t, kit.MustTool(t, "recover", "--bootstrap-server", n.addr, "--execute"), `orders-1: ALL RECORDS`)
	orders.records[1] = nil
	orders.expectWorking(n)
}

func TestRecoverAControllerThatWasRestoredFromABackup(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := createTopic(t, brokers[0], "orders", "2:3")
	createTopic(t, brokers[0], "deleted", "2")
	stop(c)
	backup := backUp(t, c.dataDir())
	up(c)
	kit.MustTool(t, "topics", "--bootstrap-server", brokers[0].addr, "--delete", "--topic", "deleted")
	newer := createTopic(t, brokers[0], "newer", "3:2,2:3", "retention.ms=123456789")
	orders.write(brokers[0])
	stop(brokers...)
	stop(c)
	putInPlace(t, c.dataDir(), backup)
	up(c) // its metadata log now diverges from the brokers' copies
	stop(c)

	expectNoRecovery(c, `nothing to recover.*has not seen brokers 2, 3`)
	recoverOn(c, append(brokers, c), fromDirs(brokers...), `Set a copy of the old metadata log aside`)
	up(c)
	up(brokers...)
	orders.expectWorking(brokers[0])
	newer.expectWorking(brokers[0])
	expectTopicSetting(t, brokers[0], "newer", "retention.ms=123456789")
	if topics := strings.Fields(kit.MustTool(t, "topics", "--bootstrap-server", brokers[0].addr, "--list")); slices.Contains(topics,
		"deleted") {
		t.Errorf("the topics are %v, but deleted was deleted", topics)
	}

	recoverOn(c, nil, []string{"--remove-set-aside"}, `Remove .*__cluster_metadata-0\.[0-9a-f]{32}-stray`)
	expectOutput(t, kit.MustTool(t, "recover", "--config", c.file(), "--remove-set-aside"), `nothing is set aside`)
	orders.expectWorking(brokers[0])
}

// The controller is restored from an old backup while the brokers keep running. `gregor recover`
// must refuse to run until the brokers are stopped, so that it can read their newer metadata.
func TestRecoverBesideRunningBrokers(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	stop(c)
	backup := backUp(t, c.dataDir())
	up(c)
	orders := createTopic(t, brokers[0], "orders", "2:3,3:2")
	crash(c)
	putInPlace(t, c.dataDir(), backup)
	expectNoRecovery(c, `has seen the metadata up to offset \d+, but the best copy ends`)
	expectNoRecovery(c, `is held by`, fromDirs(brokers[0])...)

	crash(brokers...)
	recoverOn(c, append(brokers, c), fromDirs(brokers...))
	up(c)
	up(brokers...)
	orders.expectWorking(brokers[0])
}

func TestABrokerThatRunsFollowsARecovery(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 2)
	orders := createTopic(t, brokers[0], "orders", "2:3,3:2")
	// kafka-configs exits only once both brokers have applied the change.
	kit.MustTool(t, "configs", "--bootstrap-server", brokers[0].addr, "--alter", "--topic", "orders", "--add-config", "retention.ms=-1")
	crash(c)
	crash(brokers[0])
	loseDisks(c)
	recoverOn(c, []*node{c, brokers[0]}, fromDirs(brokers[0]), `Broker 3 runs at`)
	up(c, brokers[0])
	orders.awaitInSync(brokers[0])
	orders.expectWorking(brokers[1])
	brokers[1].expectRunning()
}

func TestRecoverZooKeeper(t *testing.T) {
	t.Parallel()
	for _, restored := range []bool{false, true} {
		t.Run(map[bool]string{false: "lost", true: "restored"}[restored], func(t *testing.T) {
			t.Parallel()
			zooKeeper, brokers := onZooKeeper(t, 2)
			orders := createTopic(t, brokers[0], "orders", "1:2")
			stop(brokers...)
			stop(zooKeeper)
			backup := backUp(t, zooKeeper.dataDir())
			up(zooKeeper)
			up(brokers...)
			newer := createTopic(t, brokers[0], "newer", "2:1,1:2", "retention.ms=123456789")
			orders.write(brokers[0])
			stop(brokers[0])
			expectNoRecovery(brokers[0], `has the registration of broker 2`)
			stop(brokers[1])
			expectNoRecovery(brokers[0], `nothing to recover`, fromDirs(brokers[1])...)
			stop(zooKeeper)
			if !restored {
				backup = t.TempDir()
			}
			putInPlace(t, zooKeeper.dataDir(), backup)
			up(zooKeeper)

			znodes := func() string {
				return kit.Tool(kit.Context(t), t, "", "zookeeper-shell", zooKeeper.addr, "ls", "-R", "/").Stdout
			}
			before := znodes()
			kit.MustTool(t, "recover", "--config", brokers[0].file())
			if after := znodes(); after != before || !strings.Contains(before, "/zookeeper") {
				t.Fatalf("a dry run has changed the znodes from\n%s\nto\n%s", before, after)
			}
			recoverOn(brokers[0], brokers, fromExports(brokers[1]), `Take the metadata from .*gregor-metadata.checkpoint`)
			expectNoRecovery(brokers[0], `nothing to recover`, fromDirs(brokers[1])...)
			if aside, _ := filepath.Glob(filepath.Join(brokers[0].dataDir(),
				"__cluster_metadata-0.*-stray")); (len(aside) == 1) != restored {
				t.Errorf("set aside: %v, want the old metadata if there was any", aside)
			}
			up(brokers...)
			orders.expectWorking(brokers[0])
			newer.expectWorking(brokers[1])
			expectTopicSetting(t, brokers[0], "newer", "retention.ms=123456789")
		})
	}
}

func TestRecoverGivesUpADisk(t *testing.T) {
	t.Parallel()
	n, _, second := singleWithTwoDisks(t)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	expectOutput(t, kit.MustTool(t, "recover", "--bootstrap-server", n.addr, "--execute"), `no partition is without a leader`)
	stop(n)
	lost := partitionsIn(t, second, "orders")
	kit.Must(t, os.RemoveAll(second))
	up(n)
	confirmNewDisk(n)
	up(n)
	orders.awaitOffline(n, lost...)

	first := fmt.Sprint(lost[0])
	args := []string{"--bootstrap-server", n.addr, "--topic", "orders", "--partition", first}
	expectOutput(t, kit.MustTool(t, "recover", args...), `broker 1 has lost its log`,
		`orders-`+first+`: ALL RECORDS`, `Nothing was changed`)
	orders.awaitOffline(n, lost...)
	expectOutput(t, kit.MustTool(t, "recover", append(args, "--execute")...), `orders-`+first+` has a leader now`)
	orders.records[lost[0]] = nil
	orders.expect(n, lost[0])
	orders.awaitOffline(n, lost[len(lost)-1])

	kit.MustTool(t, "recover", "--bootstrap-server", n.addr, "--execute")
	for _, p := range lost {
		orders.records[p] = nil
	}
	orders.expectWorking(n)
}

func TestRecoverElectsTheFullestReplicaWithoutABrokerThatIsGone(t *testing.T) {
	t.Parallel()
	c, brokers := controllerAndBrokers(t, 3)
	orders := createTopic(t, brokers[0], "orders", "2:3:4")
	stop(brokers[0])
	orders.write(brokers[1])
	stop(brokers[1])
	stop(brokers[2]) // the last leader never comes back
	up(brokers[:2]...)
	orders.awaitOffline(brokers[0])
	c.expectRunning()

	expectOutput(t, kit.MustTool(t, "recover", "--bootstrap-server", brokers[0].addr, "--execute"),
		`broker 2 has the records before offset 20 .*broker 3 has the records before offset 40 .*broker 4 is down`,
		`Let broker 3 lead orders-0`, `the records from offset 40 on, if there were any on broker 4`)
	orders.expectWorking(brokers[0])
}

func TestRecoverAcceptsAnOlderCopyOfABroker(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 1)
	b := brokers[0]
	orders := createTopic(t, b, "orders", "2")
	stop(b)
	expectNoRecovery(b, `it is only a broker`)
	backup := backUp(t, b.dataDir())
	up(b)
	orders.write(b)
	stop(b)
	putInPlace(t, b.dataDir(), backup)
	b.expectRefusal(nil, `older copy`, `gregor recover --config`)

	recoverOn(b, brokers, nil, `is an older copy`, `orders-0: the records from offset 20 on`)
	up(b)
	orders.records[0] = orders.records[0][:20]
	orders.expectWorking(b)
}

func TestOfTwoRecoveredVotersOnlyOneLeads(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	recoverOn(nodes[0], nodes, nil)
	recoverOn(nodes[1], nodes, nil)
	up(nodes[0])
	nodes[1].expectRefusal([]string{nodes[1].dataDir()}, `the cluster would have two leaders; .* move \S+__cluster_metadata-0 out of`)

	kit.Must(t, os.Rename(filepath.Join(nodes[1].dataDir(), "__cluster_metadata-0"), filepath.Join(t.TempDir(), "moved")))
	up(nodes[1:]...)
	orders.awaitInSync(nodes[1])
	orders.expectWorking(nodes[1])
	awaitEndpoints(t, nodes...)
}

// The operator misspells the chroot path, so `gregor recover` finds no registered brokers in
// ZooKeeper. It must still detect the running broker, and refuse to continue.
func TestRecoverRefusesAnEmptyPathInZooKeeperWhileBrokersRun(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 2)
	createTopic(t, brokers[0], "orders", "1:2")
	stop(brokers[0])
	expectNoRecovery(brokers[0], `node 2 at \S+ runs in this cluster`, "--override", "zookeeper.connect="+zooKeeper.addr+"/typo")
}

func TestABrokerThatARecoveryOfZooKeeperHasNotSeenKeepsItsTopicsAndTheirSettings(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 2)
	stop(brokers[0])
	late := createTopic(t, brokers[1], "late", "2", "retention.ms=123456789")
	stop(brokers[1])
	stop(zooKeeper)
	loseDisks(zooKeeper)
	up(zooKeeper)
	recoverOn(brokers[0], brokers, nil)
	up(brokers...)
	brokers[1].await(`marking a log as stray`)
	stop(brokers...)
	expectNoRecovery(brokers[1], `may still be needed`, "--remove-set-aside")

	recoverOn(brokers[0], brokers, append(fromDirs(brokers[1]), "--with-stray-logs", "--confirm-retention"),
		`Add topic late .* with its settings`)
	up(brokers...)
	late.expectWorking(brokers[1])
	expectTopicSetting(t, brokers[1], "late", "retention.ms=123456789")
}
