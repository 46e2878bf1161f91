package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/tiered/backup"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// archive is a test cluster with a topic whose records exist only in the remote store. The cluster
// starts on an old release, which takes ownership of the bucket and saves a metadata backup there.
type archive struct {
	*site
	bucket  string
	records []*kgo.Record
	// registry is the URL of the schema registry, which only a single node has.
	registry string
}

var archiveSchema = sr.Schema{Schema: `"long"`}

const (
	archiveTopic = "archive"
	archiveGroup = "archivists"
)

// startArchiveNode starts a single node, which also has a schema.
func startArchiveNode(t *testing.T, old release) *archive {
	a := &archive{bucket: t.TempDir(), registry: fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))}
	a.startNode(t, old)
	kit.Eventually(t, func() error {
		_, err := kit.MustGet(sr.NewClient(sr.URLs(a.registry))).CreateSchema(kit.Context(t), archiveTopic, archiveSchema)
		return err
	})
	a.fill()
	return a
}

func (a *archive) startNode(t *testing.T, r release) {
	a.site = startNode(t, r, append(tieringSettings(a.bucket), "schema.registry.listener="+a.registry)...)
}

func (a *archive) checkSchema() {
	a.t.Helper()
	kit.Eventually(a.t, func() error {
		got, err := kit.MustGet(sr.NewClient(sr.URLs(a.registry))).SchemaByVersion(kit.Context(a.t), archiveTopic, 1)
		if err != nil || got.ID != 1 || got.Schema.Schema != archiveSchema.Schema {
			return fmt.Errorf("got the schema %+v and the error %v, want %s with the id 1", got, err, archiveSchema.Schema)
		}
		return nil
	})
}

func (a *archive) fill() {
	a.tool("topics", fmt.Sprintf("--create --topic %s --replication-factor %d --config remote.storage.enable=true",
		archiveTopic, len(a.nodes)))
	a.extend("the release")
	a.awaitFirstSegmentDeleted()
	a.saveBackup()
}

// awaitFirstSegmentDeleted waits until the followers have deleted their first local segment too. A
// replica that restarts with it cannot rule out that Apache Kafka is deleting the remote copy, and
// keeps its local segments for five minutes (docs/reference/tiered-storage.md).
func (a *archive) awaitFirstSegmentDeleted() {
	for _, n := range a.nodes {
		kit.Eventually(a.t, func() error {
			segments, err := filepath.Glob(filepath.Join(n.Dir, "*", archiveTopic+"-0", "*.log"))
			if len(segments) == 0 || filepath.Base(segments[0]) == "00000000000000000000.log" {
				return errors.Join(err, fmt.Errorf("%s has the segments %v", n.Dir, segments))
			}
			return nil
		})
	}
}

// extend writes a record, waits until it exists only in the remote store, and reads all records
// back. This proves that the leader is allowed to upload to the bucket.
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

// saveBackup commits the topic's end offset for a group. Then it waits until each broker has saved
// a newer metadata backup to the bucket.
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
			f, err := backup.Decode(content)
			if err == nil && f.At.After(committed) && (a.registry == "" || f.Schemas != nil && f.Schemas.End > 0) {
				saved++
			}
		}
		if saved < len(a.nodes) {
			return errors.Join(err, fmt.Errorf("%d of %d brokers have saved a backup", saved, len(a.nodes)))
		}
		return nil
	})
}

// restoreWith kills the node and starts an empty one. It then restores the topic, the schema and
// the group's offsets from the bucket. Both the new node and the restore tool run the given binary.
func (a *archive) restoreWith(binary, family string, options ...string) {
	a.nodes[0].Kill()
	a.startNode(a.t, release{binary: binary})
	kit.Must(a.t, run("", binary, append([]string{family, "restore"}, append(a.command("--execute"), options...)...)...))
	offsets, err := kadm.NewClient(a.connect()).FetchOffsets(kit.Context(a.t), archiveGroup)
	kit.Must(a.t, err)
	if got := offsets[archiveTopic][0].At; got != int64(len(a.records)) {
		a.t.Errorf("the restored group has the offset %d, want %d", got, len(a.records))
	}
	a.extend("after a restore")
	a.checkSchema()
}

// TestBucketOfAReleaseIsRestored restores from a bucket that a release has written, with both
// commands that can do so. The latest release must also be able to restore what the current version
// has written there.
func TestBucketOfAReleaseIsRestored(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		for _, family := range []string{"tiered", "backup"} {
			t.Run(family, func(t *testing.T) {
				t.Parallel()
				a := startArchiveNode(t, old)
				var options []string
				if family == "backup" {
					options = []string{"--from", kit.FileURL(a.bucket)}
				}
				a.restoreWith(kit.Binary(t), family, options...)
				if isLatest(old) {
					a.saveBackup()
					a.restoreWith(old.binary, family, options...)
				}
			})
		}
	})
}

// TestBucketIsKeptByOneNode upgrades a single node in place. After an outdated release, the node
// must serve the remote records, and say which command lets it write again. With the latest
// release, each version must continue to upload segments by itself.
func TestBucketIsKeptByOneNode(t *testing.T) {
	fromSomeReleases(t, withTiering, func(t *testing.T, old release) {
		for name, end := range endings {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				a := startArchiveNode(t, old)
				end(a.site)
				a.start(kit.Binary(t))
				if isOutdated(old) {
					a.claimAsAdvised()
				}
				a.extend("after the upgrade")
				a.checkSchema()
				kit.MustTool(t, "tiered", append([]string{"check"}, a.command("--verify")...)...)
				if isLatest(old) {
					end(a.site)
					a.start(old.binary)
					a.extend("after the rollback")
				}
			})
		}
	})
}

// claimAsAdvised checks that the remote records are served, and runs the command that the log and
// gregor doctor advise.
func (a *archive) claimAsAdvised() {
	const advice = "gregor tiered claim --own-topics --execute"
	kit.SameRecords(a.t, a.records, kit.ReadPartition(a.t, a.nodes[0].Addr, archiveTopic, 0, -1))
	kit.AwaitText(a.t, a.nodes[0].Log, advice)
	kit.AwaitText(a.t, func() string {
		return kit.Tool(kit.Context(a.t), a.t, "", "doctor", a.command("--interval-ms 100")...).Stdout
	}, advice)
	kit.MustTool(a.t, "tiered", append(strings.Fields(advice)[2:], a.command("")...)...)
}

// TestBucketIsKeptInARollingUpgrade does a rolling upgrade and a rolling rollback. Right after its
// restart, each node must be able to upload segments, even while other nodes run the other version.
func TestBucketIsKeptInARollingUpgrade(t *testing.T) {
	fromSomeReleases(t, isLatest, func(t *testing.T, old release) {
		onClusters(t, func(t *testing.T, onZooKeeper bool) {
			if onZooKeeper {
				kit.SoakOnly(t)
			}
			a := &archive{bucket: t.TempDir()}
			a.site = startCluster(t, old, onZooKeeper, tieringSettings(a.bucket)...)
			a.fill()
			for _, binary := range []string{kit.Binary(t), old.binary} {
				for i, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
					a.replace(a.nodes[i], binary)
					a.elect(archiveTopic, replicas...)
					a.extend(fmt.Sprintf("node %d runs %s", i+1, filepath.Base(binary)))
				}
			}
			kit.MustTool(t, "tiered", append([]string{"check"}, a.command("--verify")...)...)
		})
	})
}
