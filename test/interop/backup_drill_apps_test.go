package interop

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// drillApplications are the clients in the drill. They log in as the user app, who may use the
// names that begin with "app-". The user stranger has no ACL.
type drillApplications struct {
	t       *testing.T
	cluster *drillCluster
	user    access
	books   *ledger
	// file is the input of Connect, and fileLines the number of its lines.
	file      string
	fileLines atomic.Int64
	// The share group has acknowledged the offsets below accepted, and none from handedOut on.
	accepted, handedOut atomic.Int64
	schemas             []sr.SubjectSchema
	stops               []func()
}

// drillMoment is what the applications know to be safe.
type drillMoment struct {
	bounds    map[string][]bounds
	committed map[string]int
	accepted  int64
}

func passwordOf(user string) string { return user + "-secret" }

func startDrillApplications(t *testing.T, c *drillCluster) *drillApplications {
	d := &drillApplications{t: t, books: newLedger("app-ledger"), file: filepath.Join(t.TempDir(), "lines.txt")}
	for _, line := range []string{
		"configs --alter --user app --add-config SCRAM-SHA-512=[password=" + passwordOf("app") + "]",
		"configs --alter --user stranger --add-config SCRAM-SHA-512=[password=" + passwordOf("stranger") + "]",
		"configs --alter --user app --add-config producer_byte_rate=50000000",
		"configs --alter --entity-type groups --entity-name app-workers --add-config share.auto.offset.reset=earliest",
		"acls --add --allow-principal User:app --operation All --topic app- --group app- --transactional-id app- " +
			"--resource-pattern-type prefixed",
		"topics --create --topic app-lines --partitions 2",
		"topics --create --topic app-counts --partitions 2",
		"topics --create --topic app-jobs --partitions 1",
		"topics --create --topic app-file --partitions 1",
		"topics --create --topic scratch --partitions 20",
		fmt.Sprint("topics --create --topic app-ledger --partitions ", ledgerPartitions),
		"topics --create --topic app-tiered --partitions 1 --config remote.storage.enable=true --config segment.bytes=1048576 " +
			"--config local.retention.ms=1",
	} {
		c.tool(line)
	}
	d.moveTo(c)
	kit.Eventually(t, func() error { return d.user.client().Ping(kit.Context(t)) })
	scratch := c.client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	kit.Produce(t, scratch, numbered("scratch", 0, 100)...)
	scratch.Close()
	d.registerSchemas()
	d.startWriting()
	d.startWorker()
	for i := range 2 {
		d.stops = append(d.stops, d.books.startProducer(d.user, fmt.Sprint("app-clerk-", i), 5*time.Millisecond))
	}
	connect := d.startConnect()
	counting := d.startStreams()
	d.createConnector(connect)
	d.stops = append(d.stops, connect.Kill, func() { counting.stop(t) })
	d.awaitOffloaded()
	d.awaitProgress()
	return d
}

// moveTo makes the applications trust the certificates of a cluster. Their passwords stay.
func (d *drillApplications) moveTo(c *drillCluster) {
	d.cluster = c
	d.user = newAccess(d.t, c.addr, kit.Secured(d.t, c.secure, "app", passwordOf("app"))...)
}

func (d *drillApplications) stop() {
	for _, stop := range d.stops {
		stop()
	}
	d.user.admin.Close()
}

func (d *drillApplications) moment() drillMoment {
	// A broker may still list the deleted topic.
	topics := slices.DeleteFunc(d.cluster.topics(), func(topic string) bool { return topic == "scratch" })
	return drillMoment{committed: d.books.committed(), accepted: d.accepted.Load(), bounds: d.cluster.bounds(topics...)}
}

// awaitProgress waits until each application has stored more of its work.
func (d *drillApplications) awaitProgress() {
	d.t.Helper()
	for _, topic := range []string{"app-ledger", "app-counts", "app-file", "app-connect-offsets", "app-tiered"} {
		stable := func() (sum int64) {
			for _, b := range d.cluster.bounds(topic)[topic] {
				sum += b.stable
			}
			return sum
		}
		before := stable()
		kit.Until(d.t, topic+" grows", func() bool { return stable() > before })
	}
	before := d.accepted.Load()
	kit.Until(d.t, "the share group goes on", func() bool { return d.accepted.Load() > before })
}

// awaitOffloaded waits until the first records of the tiered topic are only in the remote store.
func (d *drillApplications) awaitOffloaded() {
	d.t.Helper()
	kit.Until(d.t, "segments are offloaded", func() bool {
		local, _ := d.cluster.admin.ListLocalLogStartOffsets(kit.Context(d.t), "app-tiered")
		return local["app-tiered"][0].Offset >= 20
	})
}

// startWriting feeds Streams, Connect, the share group and the tiered topic.
func (d *drillApplications) startWriting() {
	noise := func(size int) *kgo.Record {
		r := &kgo.Record{Topic: "app-tiered", Value: make([]byte, size)}
		rand.Read(r.Value)
		return r
	}
	producer := d.user.client()
	for range 40 {
		kit.Produce(d.t, producer, noise(300_000))
	}
	file := kit.MustGet(os.Create(d.file))
	stop := keepDoing(d.t, "the writer", 20*time.Millisecond, func(ctx context.Context, n int) error {
		if _, err := fmt.Fprintln(file, n); err != nil {
			return err
		}
		d.fileLines.Add(1)
		return producer.ProduceSync(ctx, append(numbered("app-jobs", 3*n, 3*n+3), lineOfWords("app-lines", n), noise(5000))...).FirstErr()
	})
	d.stops = append(d.stops, stop, producer.Close, func() { kit.Must(d.t, file.Close()) })
}

// startWorker starts a member of the share group that is slower than the writer.
func (d *drillApplications) startWorker() {
	member := d.user.client(shareOptions("app-workers", "app-jobs")...)
	stop := keepDoing(d.t, "the share group", 200*time.Millisecond, func(ctx context.Context, _ int) error {
		d.handedOut.Store(d.accepted.Load() + sharedAtOnce)
		records, err := acceptShared(ctx, member)
		if err == nil && len(records) > 0 {
			d.accepted.Store(records[len(records)-1].Offset + 1)
		}
		return err
	})
	// It stops first, because it would wait for records without the writer.
	d.stops = slices.Insert(d.stops, 0, stop, member.Close)
}

// checkShareGroup checks that the share group gets each record that it had not acknowledged, and
// none that it had acknowledged before the backup.
func (d *drillApplications) checkShareGroup(acceptedBefore, handedOutAfter int64) {
	member := d.user.client(shareOptions("app-workers", "app-jobs")...)
	defer member.Close()
	end := d.user.bounds("app-jobs")["app-jobs"][0].end
	var got []int64
	for ctx := kit.Context(d.t); !slices.Contains(got, end-1); {
		records, err := acceptShared(ctx, member)
		kit.Must(d.t, err)
		for _, r := range records {
			got = append(got, r.Offset)
		}
	}
	if first := slices.Min(got); first < acceptedBefore || first > handedOutAfter || int64(len(got)) != end-first {
		d.t.Errorf("the share group gets %d records from %d on, want all up to %d from an offset between %d and %d",
			len(got), first, end, acceptedBefore, handedOutAfter)
	}
}

func (d *drillApplications) checkPermissions() {
	t := d.t
	as := func(user, password string) *kgo.Client {
		return kit.Client(t, d.cluster.addr, kit.Secured(t, d.cluster.secure, user, password)...)
	}
	if err := as("app", "wrong").Ping(kit.Context(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a wrong password has the error %v", err)
	}
	stranger := as("stranger", passwordOf("stranger"))
	kit.Must(t, stranger.Ping(kit.Context(t)))
	if err := stranger.ProduceSync(kit.Context(t), lineOfWords("app-lines", 0)).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a user without an ACL writes with the error %v", err)
	}
}

// checkProducers lets the old transactional ids work again, in a topic that has their old batches.
func (d *drillApplications) checkProducers() {
	const name = "app-clerk-0"
	before := len(d.user.committed(d.books.topic))
	producer := d.user.client(kgo.TransactionalID(name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for n := range 4 {
		kit.Must(d.t, d.books.transact(kit.Context(d.t), producer, name, 1_000_000+n))
	}
	if got, want := len(d.user.committed(d.books.topic)), before+3*ledgerPartitions; got != want {
		d.t.Errorf("the ledger has %d records after three more commits and an abort, want %d", got, want)
	}
}

func (d *drillApplications) registry() *sr.Client {
	transport := &http.Transport{TLSClientConfig: kit.Trusting(d.t, filepath.Join(d.cluster.secure, "ca.pem"))}
	return kit.MustGet(sr.NewClient(sr.URLs(d.cluster.registryURL), sr.BasicAuth("app", passwordOf("app")),
		sr.HTTPClient(&http.Client{Transport: transport})))
}

func (d *drillApplications) register(subject string, schema sr.Schema) (stored sr.SubjectSchema) {
	d.t.Helper()
	kit.Eventually(d.t, func() (err error) {
		stored, err = d.registry().CreateSchema(kit.Context(d.t), subject, schema)
		return err
	})
	return stored
}

func (d *drillApplications) registerSchemas() {
	job := avroRecord("Job", `{"name":"line","type":"Line"}`)
	job.References = []sr.SchemaReference{{Name: "Line", Subject: "app-lines-value", Version: 1}}
	d.schemas = []sr.SubjectSchema{
		d.register("app-lines-value", avroRecord("Line", "")),
		d.register("app-jobs-value", job),
		d.register("app-lines-value", avroRecord("Line", `{"name":"words","type":"int","default":0}`)),
	}
}

func (d *drillApplications) checkSchemas() {
	for _, want := range d.schemas {
		got, err := d.registry().SchemaByID(kit.Context(d.t), want.ID)
		if err != nil || got.Schema != want.Schema.Schema || !slices.Equal(got.References, want.References) {
			d.t.Errorf("the schema with the id %d is %+v (%v), want %+v", want.ID, got, err, want.Schema)
		}
		if again := d.register(want.Subject, want.Schema); again.ID != want.ID || again.Version != want.Version {
			d.t.Errorf("a serializer gets %+v, want %+v", again, want)
		}
	}
	if added := d.register("app-counts-value", avroRecord("Count", "")); added.ID <= d.schemas[len(d.schemas)-1].ID {
		d.t.Errorf("a new schema gets the old id %d", added.ID)
	}
}

// javaLogin returns the settings of a Java client, with a prefix before each.
func (d *drillApplications) javaLogin(prefix string) (lines []string) {
	for _, line := range []string{
		"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "ssl.truststore.type=PEM",
		"ssl.truststore.location=" + filepath.Join(d.cluster.secure, "ca.pem"),
		fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password=%q;`,
			passwordOf("app")),
	} {
		lines = append(lines, prefix+line)
	}
	return lines
}

// startStreams starts WordCount with an empty state directory, as the manual demands.
func (d *drillApplications) startStreams() *streams {
	k, classes := compileWordCount(d.t)
	login := filepath.Join(d.t.TempDir(), "login.properties")
	writeLines(d.t, login, d.javaLogin("")...)
	return startStreams(d.t, k.Java(d.t.Context(), classes, "WordCount",
		d.cluster.addr, "app-lines", "app-counts", d.t.TempDir(), "classic", "app-counter", login))
}

func (d *drillApplications) checkStreams() {
	counting := d.startStreams()
	producer := d.user.client()
	for n := range 100 {
		kit.Produce(d.t, producer, lineOfWords("app-lines", n))
	}
	d.user.checkWordCounts(counting, "app-lines", "app-counts")
	if out := counting.Out.String(); strings.Contains(out, "\nexception ") {
		d.t.Errorf("a thread of Streams has failed:\n%s", out)
	}
}

// connectWorker is a worker of Kafka Connect that keeps its connectors and offsets in topics.
type connectWorker struct {
	*kit.Process
	url string
}

func (d *drillApplications) startConnect() connectWorker {
	k, err := reference.Fetch(d.t.Context(), reference.VersionConnect, "connect-runtime", "connect-mirror", "connect-file")
	kit.Must(d.t, err)
	url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(d.t))
	settings := filepath.Join(d.t.TempDir(), "worker.properties")
	const converter = "converter=org.apache.kafka.connect.storage.StringConverter"
	writeLines(d.t, settings, slices.Concat(d.javaLogin(""), d.javaLogin("producer."), []string{
		"bootstrap.servers=" + d.cluster.addr, "listeners=" + url, "group.id=app-connect", "key." + converter, "value." + converter,
		"config.storage.topic=app-connect-configs", "status.storage.topic=app-connect-status", "offset.storage.topic=app-connect-offsets",
		"offset.storage.partitions=3", "offset.flush.interval.ms=100", "plugin.discovery=service_load",
		"scheduled.rebalance.max.delay.ms=0",
	})...)
	process := kit.StartProcess(d.t, k.Java(d.t.Context(), "", "org.apache.kafka.connect.cli.ConnectDistributed", settings))
	kit.KeepIfFailed(d.t, fmt.Sprint("Connect ", process.Cmd.Process.Pid), process.Out.String)
	return connectWorker{process, url}
}

func (d *drillApplications) createConnector(worker connectWorker) {
	config := fmt.Sprintf(`{"connector.class":"FileStreamSource","file":%q,"topic":"app-file"}`, d.file)
	url := worker.url + "/connectors/file/config"
	kit.Eventually(d.t, func() error {
		req := kit.MustGet(http.NewRequestWithContext(kit.Context(d.t), "PUT", url, strings.NewReader(config)))
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode >= 300 {
			return fmt.Errorf("the worker answers %s", resp.Status)
		}
		return nil
	})
}

// checkConnect starts a worker, which must find its connector and its position by itself. It may
// repeat the last lines, but must neither skip one nor begin again.
func (d *drillApplications) checkConnect() {
	restored := len(d.user.committed("app-file"))
	worker := d.startConnect()
	defer worker.Kill()
	last := int(d.fileLines.Load()) - 1
	if restored > last {
		d.t.Fatalf("the backup has all %d lines, so Connect has nothing to do", restored)
	}
	var lines []int
	kit.Until(d.t, "Connect has sent the last line", func() bool {
		lines = nil
		for _, r := range d.user.committed("app-file") {
			lines = append(lines, kit.MustGet(strconv.Atoi(string(r.Value))))
		}
		return slices.Contains(lines, last)
	})
	if resumed := lines[restored]; resumed == 0 || resumed > restored {
		d.t.Errorf("Connect goes on with line %d after %d restored lines", resumed, restored)
	}
	slices.Sort(lines)
	if got := len(slices.Compact(lines)); got != last+1 {
		d.t.Errorf("the topic has %d of the %d lines", got, last+1)
	}
}
