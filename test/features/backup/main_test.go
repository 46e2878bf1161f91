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
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMain(m *testing.M) { kit.Main(m) }

var quick = []string{
	"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
	"transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
	"log.cleaner.backoff.ms=20", "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=50",
}

// cluster is a source or a target. Tools and clients go to its first broker.
type cluster struct {
	t       *testing.T
	brokers []*kit.Server
	addr    string
	// login has the options of the tools for the user that they act as.
	login []string
}

// start starts a cluster of one node.
func start(t *testing.T, settings ...string) *cluster {
	return of(t, kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(quick, settings)}))
}

func startThree(t *testing.T, settings ...string) *cluster {
	return of(t, kit.StartCluster(t, kit.ClusterOptions{Extra: slices.Concat(quick, settings)}).Nodes...)
}

func of(t *testing.T, brokers ...*kit.Server) *cluster {
	c := &cluster{t: t, brokers: brokers, addr: brokers[0].Addr}
	admin := c.admin()
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, len(brokers)) })
	return c
}

func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	return kit.Client(c.t, c.addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

func (c *cluster) admin() *kadm.Client { return kadm.NewClient(c.client()) }

// tool runs a command line. It returns the standard output, and an error unless the tool ends with
// the code and prints each text of want.
func tool(t *testing.T, code int, line string, want ...string) (string, error) {
	args := strings.Fields(line)
	result := kit.Tool(kit.Context(t), t, "", args[0], args[1:]...)
	output := result.Stdout + result.Stderr
	if result.Code != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		return "", fmt.Errorf("gregor %s ends with %d, want %d and %q:\n%s", line, result.Code, code, want, output)
	}
	return result.Stdout, nil
}

func (c *cluster) try(code int, line string, want ...string) (string, error) {
	return tool(c.t, code, line+" --bootstrap-server "+c.addr+" "+strings.Join(c.login, " "), want...)
}

func (c *cluster) run(line string, want ...string) string {
	c.t.Helper()
	output, err := c.try(0, line, want...)
	kit.Must(c.t, err)
	return output
}

func (c *cluster) fails(line string, want ...string) {
	c.t.Helper()
	_, err := c.try(1, line, want...)
	kit.Must(c.t, err)
}

// await repeats a tool until it succeeds and prints each text of want.
func (c *cluster) await(line string, want ...string) {
	c.t.Helper()
	kit.Eventually(c.t, func() error {
		_, err := c.try(0, line, want...)
		return err
	})
}

// produce writes each word to partition 0, in a batch of its own. A word is KEY=VALUE, KEY= for a
// tombstone, or both key and value.
func (c *cluster) produce(topic, words string) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	for word := range strings.FieldsSeq(words) {
		kit.Produce(c.t, client, newRecord(topic, word))
	}
}

func newRecord(topic, word string) *kgo.Record {
	key, value, isPair := strings.Cut(word, "=")
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(key)}
	if isPair {
		r.Value = []byte(value)
	}
	if isPair && value == "" {
		r.Value = nil
	}
	return r
}

// commit sets the offset of a group in partition 0.
func (c *cluster) commit(group, topic string, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "a note"})
	kit.Eventually(c.t, func() error { return c.admin().CommitAllOffsets(kit.Context(c.t), group, offsets) })
}

// position returns the offset of a group in partition 0, or -1.
func (c *cluster) position(group, topic string) int64 {
	offsets, _ := c.admin().FetchOffsets(kit.Context(c.t), group)
	if found, exists := offsets.Lookup(topic, 0); exists {
		return found.At
	}
	return -1
}

// deleteBelow deletes the records of partition 0 below an offset.
func (c *cluster) deleteBelow(topic string, offset int64) {
	c.t.Helper()
	var start kadm.Offsets
	start.Add(kadm.Offset{Topic: topic, At: offset})
	kit.Must(c.t, kit.MustGet(c.admin().DeleteRecords(kit.Context(c.t), start)).Error())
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
	c.t.Helper()
	for line := range strings.Lines(c.run("consume " + topic + " --output json --key-as text --value-as text")) {
		var r stored
		kit.Must(c.t, json.Unmarshal([]byte(line), &r))
		records = append(records, r)
	}
	slices.SortStableFunc(records, func(a, b stored) int { return int(a.Partition - b.Partition) })
	return records
}

// text returns the records of a topic as "OFFSET:VALUE ...".
func (c *cluster) text(topic string) string {
	c.t.Helper()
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
	c.t.Helper()
	if got := c.text(topic); got != want {
		c.t.Fatalf("topic %s has %.500q, want %.500q", topic, got, want)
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
	output, err := tool(s.t, code, "backup "+line+s.from, want...)
	kit.Must(s.t, err)
	return output
}

// generation has the fields of --output json that programs can rely on.
type generation struct {
	At           string   `json:"at"`
	WrittenBytes int64    `json:"writtenBytes"`
	CutProducers int      `json:"cutProducers"`
	Missing      []string `json:"missing"`
}

func (c *cluster) backUp(s *store, options ...string) (g generation) {
	c.t.Helper()
	kit.Must(c.t, json.Unmarshal([]byte(c.run("backup create --output json"+s.to+" "+strings.Join(options, " "))), &g))
	return g
}

func (c *cluster) restore(s *store, options string, want ...string) {
	c.t.Helper()
	c.run("backup restore --execute"+s.from+" "+options, want...)
}

// objects returns the sorted paths of the objects that have a text in theirs.
func (s *store) objects(part string) (paths []string) {
	kit.Must(s.t, filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.Contains(filepath.ToSlash(path[len(s.dir):]), part) {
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
	client := admin.Client(connect.Through(c.client()))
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
