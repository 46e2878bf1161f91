// Package backup tests `gregor backup` with running clusters of gregor. test/interop has Apache
// Kafka as the source, and the drill with real applications.
package backup

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestMain(m *testing.M) { kit.Main(m) }

var quick = []string{
	"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
	"transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
	"log.cleaner.backoff.ms=20", "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=50",
}

// cluster is a source or a target.
type cluster struct{ kit.Fixture }

// start starts a cluster of one node.
func start(t *testing.T, settings ...string) *cluster {
	return of(t, kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(quick, settings)}))
}

func startThree(t *testing.T, settings ...string) *cluster {
	return of(t, kit.StartCluster(t, kit.ClusterOptions{Extra: slices.Concat(quick, settings)}).Nodes...)
}

func of(t *testing.T, brokers ...*kit.Server) *cluster {
	return &cluster{kit.NewFixture(t, brokers...)}
}

// commit sets the offset of a group in partition 0.
func (c *cluster) commit(group, topic string, offset int64) {
	c.T.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "a note"})
	kit.Eventually(c.T, func() error { return c.Admin().CommitAllOffsets(kit.Context(c.T), group, offsets) })
}

// position returns the offset of a group in partition 0, or -1.
func (c *cluster) position(group, topic string) int64 {
	offsets, _ := c.Admin().FetchOffsets(kit.Context(c.T), group)
	if found, exists := offsets.Lookup(topic, 0); exists {
		return found.At
	}
	return -1
}

// stored is a record as a read_committed consumer sees it.
type stored struct {
	Partition int32
	Offset    int64
	Timestamp any
	Key       string
	Value     *string
}

func (c *cluster) records(topic string) (records []stored) {
	c.T.Helper()
	for line := range strings.Lines(c.Stdout("consume " + topic + " --output json --key-as text --value-as text")) {
		var r stored
		kit.Must(c.T, json.Unmarshal([]byte(line), &r))
		records = append(records, r)
	}
	slices.SortStableFunc(records, func(a, b stored) int { return int(a.Partition - b.Partition) })
	return records
}

// text returns the records of a topic as "OFFSET:VALUE ...".
func (c *cluster) text(topic string) string {
	c.T.Helper()
	var words []string
	for _, r := range c.records(topic) {
		value := "null"
		if r.Value != nil {
			value = *r.Value
		}
		words = append(words, fmt.Sprintf("%d:%s", r.Offset, value))
	}
	return strings.Join(words, " ")
}

func (c *cluster) wantRecords(topic, want string) {
	c.T.Helper()
	if got := c.text(topic); got != want {
		c.T.Fatalf("topic %s has %.500q, want %.500q", topic, got, want)
	}
}

// store is a backup in a directory.
type store struct {
	t   *testing.T
	dir string
	// to and from are the options that name it.
	to, from string
}

func newStore(t *testing.T) *store {
	dir := t.TempDir()
	return &store{t: t, dir: dir, to: " --to " + kit.FileURL(dir), from: " --from " + kit.FileURL(dir)}
}

// run runs a subcommand that needs no cluster.
func (s *store) run(code int, line string, want ...string) string {
	s.t.Helper()
	result, err := kit.TryTool(s.t, "", strings.Fields("backup "+line+s.from), code, want...)
	kit.Must(s.t, err)
	return result.Stdout
}

// generation has the fields of --output json that programs can rely on.
type generation struct {
	At           string   `json:"at"`
	WrittenBytes int64    `json:"writtenBytes"`
	CutProducers int      `json:"cutProducers"`
	Missing      []string `json:"missing"`
}

func (c *cluster) backUp(s *store, options ...string) (g generation) {
	c.T.Helper()
	kit.Must(c.T, json.Unmarshal([]byte(c.Stdout("backup create --output json"+s.to+" "+strings.Join(options, " "))), &g))
	return g
}

func (c *cluster) restore(s *store, options string, want ...string) {
	c.T.Helper()
	c.Run("backup restore --execute"+s.from+" "+options, want...)
}

// objects returns the sorted paths of the objects that have a text in theirs, without the notes on
// damaged ones.
func (s *store) objects(part string) (paths []string) {
	kit.Must(s.t, filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && filepath.Ext(path) != ".suspect" && strings.Contains(filepath.ToSlash(path[len(s.dir):]), part) {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

func (s *store) archive() *archive.Archive {
	return kit.MustGet(archive.New(kit.MustGet(setup.FromPropertiesAt(nil, kit.FileURL(s.dir)))))
}

// options returns what makes a backup in the test's own process.
func (c *cluster) options(a *archive.Archive) create.Options {
	client := admin.Client(connect.Through(c.Client()))
	return create.Options{Client: client, Archive: a, Copy: create.NewCopier(client, a, 2).Copy}
}

// beforeFirstCopy makes something happen between the first cut and its copy.
func beforeFirstCopy(o create.Options, happen func()) create.Options {
	original := o.Copy
	o.Copy = func(ctx context.Context, jobs []create.Job) ([]create.Result, error) {
		happen()
		happen = func() {}
		return original(ctx, jobs)
	}
	return o
}

// newKey returns the option with a new key.
func newKey(t *testing.T) string {
	der := kit.MustGet(x509.MarshalPKCS8PrivateKey(kit.MustGet(rsa.GenerateKey(rand.Reader, 2048))))
	path := filepath.Join(t.TempDir(), "backup.key")
	kit.Must(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	return " --key " + path
}
