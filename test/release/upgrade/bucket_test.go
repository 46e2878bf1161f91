package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/tiered/backup"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// archive is a topic whose records are only in a bucket. A release has claimed that bucket, and has
// saved its backup there.
type archive struct {
	*site
	bucket  string
	records []*kgo.Record
}

const (
	archiveTopic = "archive"
	archiveGroup = "archivists"
)

func startArchive(t *testing.T, start func(extra ...string) *site) *archive {
	a := &archive{bucket: t.TempDir()}
	a.site = start(tieringSettings(a.bucket)...)
	a.tool("topics", fmt.Sprintf("--create --topic %s --replication-factor %d --config remote.storage.enable=true",
		archiveTopic, len(a.nodes)))
	a.extend("the release")
	a.saveBackup()
	return a
}

// extend writes a record, waits until it has left the disk, and reads all. So the leader must own
// the bucket.
func (a *archive) extend(when string) {
	a.t.Helper()
	a.t.Log("writing a record:", when)
	c := a.connect()
	defer c.Close()
	r := &kgo.Record{Topic: archiveTopic, Value: []byte(when)}
	kit.Produce(a.t, c, r)
	a.records = append(a.records, r)
	a.awaitNothingLocal(archiveTopic)
	kit.SameRecords(a.t, a.records, kit.ReadPartition(a.t, a.nodes[0].Addr, archiveTopic, 0, -1))
}

// saveBackup commits the end of the topic for a group, and waits until each broker has saved a
// backup since.
func (a *archive) saveBackup() {
	admin := kadm.NewClient(a.connect())
	defer admin.Close()
	end := kadm.OffsetsList{{Topic: archiveTopic, At: int64(len(a.records)), LeaderEpoch: -1}}.Offsets()
	kit.Eventually(a.t, func() error { return admin.CommitAllOffsets(kit.Context(a.t), archiveGroup, end) })
	committed := time.Now()
	kit.Eventually(a.t, func() error {
		paths, err := filepath.Glob(filepath.Join(a.bucket, "gregor", "clusters", "*", "broker-*.json.gz"))
		saved := 0
		for _, path := range paths {
			content, _ := os.ReadFile(path)
			if f, err := backup.Decode(content); err == nil && f.At.After(committed) {
				saved++
			}
		}
		if saved < len(a.nodes) {
			return errors.Join(err, fmt.Errorf("%d of %d brokers have saved a backup", saved, len(a.nodes)))
		}
		return nil
	})
}

// restoreWith gives up the node, and restores the topic and its group on an empty one. That runs a
// version, and so does the tool.
func (a *archive) restoreWith(binary string) {
	a.nodes[0].Kill()
	a.site = startNode(a.t, release{binary: binary}, tieringSettings(a.bucket)...)
	kit.Must(a.t, run("", binary, append([]string{"tiered", "restore"}, a.command("--execute")...)...))
	offsets, err := kadm.NewClient(a.connect()).FetchOffsets(kit.Context(a.t), archiveGroup)
	kit.Must(a.t, err)
	if got := offsets[archiveTopic][0].At; got != int64(len(a.records)) {
		a.t.Errorf("the restored group has the offset %d, want %d", got, len(a.records))
	}
	a.extend("after a restore")
}

// TestBucketOfAReleaseIsRestored restores from a bucket that only a release has written to, and
// then has that release restore from it.
func TestBucketOfAReleaseIsRestored(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		a := startArchive(t, func(extra ...string) *site { return startNode(t, old, extra...) })
		a.restoreWith(kit.Binary(t))
		a.saveBackup()
		a.restoreWith(old.binary)
	})
}

// TestOneNodeKeepsItsBucket changes the version in place. Each version must go on copying, without
// a step of the operator.
func TestOneNodeKeepsItsBucket(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		a := startArchive(t, func(extra ...string) *site { return startNode(t, old, extra...) })
		for _, end := range []func(){a.stop, func() { a.nodes[0].Kill() }} {
			for _, binary := range []string{kit.Binary(t), old.binary} {
				end()
				a.start(binary)
				a.extend(filepath.Base(binary))
			}
		}
		a.replace(a.nodes[0], kit.Binary(t))
		a.extend("after the last upgrade")
		kit.MustTool(t, "tiered", append([]string{"check"}, a.command("--verify")...)...)
	})
}

// TestRollingUpgradeKeepsTheBucket lets each node copy right after its upgrade and its rollback,
// beside nodes of the other version.
func TestRollingUpgradeKeepsTheBucket(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
			t.Run(name, func(t *testing.T) {
				if onZooKeeper {
					kit.SoakOnly(t)
				}
				t.Parallel()
				a := startArchive(t, func(extra ...string) *site { return startCluster(t, old, onZooKeeper, extra...) })
				for _, binary := range []string{kit.Binary(t), old.binary, kit.Binary(t)}[:kit.Size(2, 3)] {
					for i, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
						a.replace(a.nodes[i], binary)
						a.elect(archiveTopic, replicas...)
						a.extend(fmt.Sprintf("node %d runs %s", i+1, filepath.Base(binary)))
					}
				}
				kit.MustTool(t, "tiered", append([]string{"check"}, a.command("--verify")...)...)
			})
		}
	})
}
