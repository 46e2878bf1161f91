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

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The disk with a single node's metadata log is not mounted. The node must refuse to start. Once
// the disk is back, it must have all records.
func TestMetadataDiskIsNotMounted(t *testing.T) {
	t.Parallel()
	n, first, second := singleWithTwoDisks(t)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	stop(n)
	mount := unmount(t, first)
	n.expectRefusal([]string{first, second}, `mount`, `gregor recover`)
	mount()
	up(n)
	orders.expectWorking(n)
}

// One of two data disks is missing. The broker serves the other disk, and keeps the missing
// partitions offline. It must not recreate them empty, even after another restart. When the disk is
// back, they have all their records.
func TestDataDiskIsMissing(t *testing.T) {
	t.Parallel()
	for name, takeAway := range map[string]func(n *node, first, second string) (putBack func()){
		"not mounted": func(n *node, _, second string) func() { return unmount(n.t, second) },
		"dropped from log.dirs": func(n *node, first, second string) func() {
			n.set(logDirs(first))
			return func() { n.set(logDirs(first, second)) }
		},
		"meta.properties cannot be read": func(n *node, _, second string) func() {
			mount := unmount(n.t, second)
			kit.Must(n.t, os.Mkdir(filepath.Join(second, "meta.properties"), 0o755))
			return mount
		},
		"each access fails": func(n *node, _, second string) func() {
			kit.Must(n.t, os.Rename(second, n.path("disk")))
			kit.Must(n.t, os.Symlink(second, second))
			return func() {
				kit.Must(n.t, os.Remove(second))
				kit.Must(n.t, os.Rename(n.path("disk"), second))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, first, second := singleWithTwoDisks(t)
			orders := createTopic(t, n, "orders", "1,1,1,1")
			good, missing := partitionsIn(t, first, "orders"), partitionsIn(t, second, "orders")
			stop(n)
			putBack := takeAway(n, first, second)
			for range 2 {
				up(n)
				orders.write(n, good...)
				orders.expect(n, good...)
				orders.awaitOffline(n, missing...)
				stop(n)
			}
			putBack()
			up(n)
			orders.expectWorking(n)
		})
	}
}

// While a disk is not mounted, no new partition goes below its mount point, where mounting would
// hide it. The printed command makes the broker use the directory as a new disk.
func TestEmptyDirectoryIsUsedOnlyIfItIsConfirmedAsNew(t *testing.T) {
	t.Parallel()
	n, _, second := singleWithTwoDisks(t)
	stop(n)
	mount := unmount(t, second)
	up(n)
	stop(n)
	up(n)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	stop(n)
	mount()
	up(n)
	orders.expectWorking(n)

	stop(n)
	unmount(t, second)
	up(n)
	confirmNewDisk(n)
	up(n)
	createTopic(t, n, "payments", "1,1,1,1")
	if len(partitionsIn(t, second, "payments")) == 0 {
		t.Error("the new disk has got no partition")
	}
}

// The node cannot run without the directory of its metadata log, so it refuses to start.
func TestBrokerWithEmptyFirstDirectoryStartsOnlyIfItIsConfirmedAsNew(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	c, b := nodes[0], nodes[1]
	c.configure(controller, voters(c))
	b.configure(broker, voters(c), logDirs(b.dataDir(), b.path("second")))
	up(c, b)
	stop(b)
	unmount(t, b.dataDir())
	b.expectRefusal([]string{b.dataDir(), b.path("second")}, `is empty, but had data`, `mount its disk`)
	confirmNewDisk(b)
	up(b)
	createTopic(t, b, "orders", "2,2").expectWorking(b)
}

// A broker starts with one disk unmounted. The disk is mounted while the broker waits for the
// controller. The broker's view of its directories is then outdated, so it must exit without
// modifying that disk.
func TestDiskIsMountedWhileBrokerWaits(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	c, b := nodes[0], nodes[1]
	second := b.path("second")
	c.configure(controller, voters(c))
	b.configure(broker, voters(c), logDirs(b.dataDir(), second))
	up(c, b)
	orders := createTopic(t, b, "orders", "2,2")
	stop(b)
	stop(c)
	mount := unmount(t, second)
	launch(b)
	b.await(`waiting for the current metadata`)
	mount()
	before := contentOf(t, second)
	up(c)
	b.await(`has changed while this node waited`)
	b.process.Wait(t)
	expectContent(t, before, second)
	up(b)
	orders.expectWorking(b)
}

// log.dirs is reordered, so the metadata log is no longer in the first directory. The node refuses
// to start, and suggests setting metadata.log.dir.
func TestLogDirsAreReordered(t *testing.T) {
	t.Parallel()
	n, first, second := singleWithTwoDisks(t)
	orders := createTopic(t, n, "orders", "1,1,1,1")
	stop(n)
	n.set(logDirs(second, first))
	advice := "metadata.log.dir=" + first
	n.expectRefusal([]string{first, second}, regexp.QuoteMeta(advice))
	n.set(advice)
	up(n)
	orders.expectWorking(n)
}

// A voter's meta.properties is deleted. The voter must recreate it with the same cluster id, node
// id and directory id.
func TestMetaPropertiesAreDeleted(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "3:1:2")
	n := nodes[2]
	file := filepath.Join(n.dataDir(), "meta.properties")
	ids := func() []string {
		text, err := os.ReadFile(file)
		kit.Must(t, err)
		return slices.Sorted(slices.Values(regexp.MustCompile(`(?m)^\w+\.id=.*$`).FindAllString(string(text), -1)))
	}
	stop(n)
	want := ids()
	kit.Must(t, os.Remove(file))
	up(n)
	orders.awaitInSync(n)
	orders.expectWorking(n)
	if got := ids(); !slices.Equal(got, want) || len(got) != 3 {
		t.Errorf("meta.properties has %q, want %q", got, want)
	}
}

// A topic with the longest name can be moved to another disk, and no disk goes offline.
func TestTopicWithTheLongestNameIsMoved(t *testing.T) {
	t.Parallel()
	n, from, to := singleWithTwoDisks(t)
	long := createTopic(t, n, strings.Repeat("x", 249), "1")
	others := createTopic(t, n, "others", "1,1,1")
	exists := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, long.name+"-0"))
		return err == nil
	}
	if exists(to) {
		from, to = to, from
	}
	move := &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: to, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: long.name, Partitions: []int32{0}}}},
	}}
	moved := kit.Do[*kmsg.AlterReplicaLogDirsResponse](kit.Dial(t, n.addr), move)
	kit.Must(t, kerr.ErrorForCode(moved.Topics[0].Partitions[0].ErrorCode))
	kit.Until(t, fmt.Sprintf("the topic is only in %s", to), func() bool { return exists(to) && !exists(from) })
	for range 2 {
		long.expectWorking(n)
		others.expectWorking(n)
		stop(n)
		up(n)
	}
}

// confirmNewDisk stops a node, and runs the command that it has printed for an empty directory.
func confirmNewDisk(n *node) {
	n.t.Helper()
	stop(n)
	command := regexp.MustCompile(`mkdir -p .*\.gregor_new_disk`).FindString(n.process.Out.String())
	if out, err := kit.Shell(n.t, command).CombinedOutput(); command == "" || err != nil {
		n.t.Fatalf("the printed command %q fails: %v: %s", command, err, out)
	}
}
