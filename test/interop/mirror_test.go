package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/mirror"
	recordbatch "gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// withACLs lets the clients and the brokers of a test do everything without a login.
var withACLs = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

// mirrorSource is a broker of Apache Kafka that several tests mirror at once. Each test begins the
// names of its topics, groups and users with a word of its own.
type mirrorSource struct {
	addr string
	// withLogin is the address of a listener with PLAIN. The users are in mirrorUsers.
	withLogin string
	// movable has a listener for each test that moves an address from the source to the target.
	movable map[string]*movableAddress
}

// mirrorUsers have their names as passwords.
var mirrorUsers = []string{"least", "slow", "lister"}

// settings returns the broker's settings. Its defaults for topics differ from those of the targets.
func (s *mirrorSource) settings(t *testing.T, port int) []string {
	s.addr = fmt.Sprint("localhost:", port)
	s.withLogin = fmt.Sprint("localhost:", kit.FreePort(t))
	s.movable = map[string]*movableAddress{}
	listeners := "PLAINTEXT://" + s.addr + ",LOGIN://" + s.withLogin
	advertised := listeners
	protocols := "PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
	for _, name := range []string{"promote", "failover"} {
		behind := fmt.Sprint("localhost:", kit.FreePort(t))
		s.movable[name] = newMovableAddress(t, behind)
		listeners += "," + strings.ToUpper(name) + "://" + behind
		advertised += "," + strings.ToUpper(name) + "://" + s.movable[name].addr
		protocols += "," + strings.ToUpper(name) + ":PLAINTEXT"
	}
	users := "listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"
	for _, user := range mirrorUsers {
		users += fmt.Sprintf(" user_%s=%q", user, user)
	}
	return slices.Concat(briskGroups(), withACLs, []string{
		fmt.Sprintf("listeners=%s,CONTROLLER://localhost:%d", listeners, port+1), "advertised.listeners=" + advertised,
		"listener.security.protocol.map=" + protocols, "listener.name.login.sasl.enabled.mechanisms=PLAIN", users + ";",
		"group.initial.rebalance.delay.ms=0", "transaction.state.log.num.partitions=3", "auto.create.topics.enable=false",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000", "num.network.threads=1",
		"log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=10485760", "log.retention.hours=-1", "message.max.bytes=3000000",
	})
}

func startMirrorSource(t *testing.T, version string) *mirrorSource {
	k, err := reference.Fetch(t.Context(), version)
	kit.Must(t, err)
	s := &mirrorSource{}
	dir, port := t.TempDir(), kit.FreePorts(t, 2)
	node, err := k.StartNode(t.Context(), reference.NodeOptions{
		Dir: dir, DataDir: filepath.Join(dir, "data"), Port: port, NodeID: 1, Extra: s.settings(t, port),
	})
	kit.Must(t, err)
	s.await(t, node)
	return s
}

// await waits until the broker serves, and lets it end with the test.
func (s *mirrorSource) await(t *testing.T, node *reference.Node) {
	kit.KeepIfFailed(t, "source", node.Log)
	t.Cleanup(node.Kill)
	admin := kadm.NewClient(kit.Client(t, s.addr))
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), admin, 1) })
}

// mirrorCase is a test with a source that it shares.
type mirrorCase func(*testing.T, *mirrorSource)

func (s *mirrorSource) run(t *testing.T, cases map[string]mirrorCase) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, s)
		})
	}
}

// TestMirrorOfApacheKafka mirrors one broker of Apache Kafka into a gregor broker for each case.
func TestMirrorOfApacheKafka(t *testing.T) {
	t.Parallel()
	startMirrorSource(t, reference.Version).run(t, map[string]mirrorCase{
		"records": mirrorRecords, "settings": mirrorSettings, "offsets": mirrorOffsets, "share groups": mirrorShareGroups,
		"ACLs": mirrorACLs, "permissions": mirrorPermissions, "quota": mirrorQuota, "empty policy": mirrorEmptyPolicy,
		"clients after promote": clientsAfterPromote, "clients after failover": clientsAfterFailover,
		"Streams with its state": streamsWithItsState, "Streams without state": streamsWithoutState,
	})
}

// casesOfKafka3 are the cases that need nothing of Kafka 4.
var casesOfKafka3 = map[string]mirrorCase{
	"records": mirrorRecords, "settings": mirrorSettings, "offsets": mirrorOffsets, "ACLs": mirrorACLs, "permissions": mirrorPermissions,
}

func TestMirrorOfKafka3(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	startMirrorSource(t, reference.VersionZooKeeper).run(t, casesOfKafka3)
}

// following is a gregor broker with one mirror.
type following struct {
	t      *testing.T
	source string
	target *kit.Server
	// theirs and ours are the clients of the source and of the target.
	theirs, ours *kadm.Client
}

const mirrorName = "move"

// newFollowing starts the target. It has no mirror yet.
func newFollowing(t *testing.T, source string, settings ...string) *following {
	settings = slices.Concat(briskGroups(), []string{"transaction.state.log.num.partitions=3"}, settings)
	f := &following{t: t, source: source, target: kit.Start(t, kit.Options{Ours: true, Extra: settings})}
	f.theirs = kadm.NewClient(kit.Client(t, source))
	f.ours = kadm.NewClient(kit.Client(t, f.target.Addr))
	return f
}

// try runs a subcommand of gregor mirror.
func (f *following) try(command string, args ...string) reference.Result {
	f.t.Helper()
	args = append([]string{command, mirrorName, "--bootstrap-server", f.target.Addr}, args...)
	return kit.Tool(kit.Context(f.t), f.t, "", "mirror", args...)
}

// must is like try, but the subcommand must succeed. It returns the output.
func (f *following) must(command string, args ...string) string {
	f.t.Helper()
	r := f.try(command, args...)
	if r.Code != 0 {
		f.t.Fatalf("gregor mirror %s %q: %+v", command, args, r)
	}
	return r.Stdout
}

// mustRefuse is like try, but the subcommand must fail with a message that has the wanted text.
func (f *following) mustRefuse(want, command string, args ...string) {
	f.t.Helper()
	if r := f.try(command, args...); r.Code != 1 || !strings.Contains(r.Stderr, want) {
		f.t.Fatalf("gregor mirror %s %q: got %+v, want exit code 1 and %q", command, args, r, want)
	}
}

// create mirrors the topics whose names begin with a prefix.
func (f *following) create(prefix string, options ...string) string {
	f.t.Helper()
	return f.must("create", append(options, "--source", f.source, "--topics", prefix+".*", "--no-acls")...)
}

func (f *following) mirrors() []mirror.Mirror {
	f.t.Helper()
	var status struct{ Mirrors []mirror.Mirror }
	r := kit.Tool(kit.Context(f.t), f.t, "", "mirror", "status", "--json", "--bootstrap-server", f.target.Addr)
	kit.Must(f.t, json.Unmarshal([]byte(r.Stdout), &status))
	return status.Mirrors
}

// checkHealthy fails the test if the mirror reports an error, or records that it has missed.
func (f *following) checkHealthy() {
	f.t.Helper()
	m := f.mirrors()[0]
	if len(m.Errors) > 0 {
		f.t.Errorf("the mirror has the errors %q", m.Errors)
	}
	for topic, p := range mirror.Partitions(m.Topics) {
		if p.Error != "" || p.Missed != 0 {
			f.t.Errorf("%s has the status %+v, want no error and nothing missed", topic.Name, *p)
		}
	}
}

// createAtSource creates a topic, and waits until its partitions answer.
func (f *following) createAtSource(topic string, partitions int, settings ...string) {
	f.t.Helper()
	kit.CreateTopic(f.t, f.source, topic, partitions, settings...)
	kit.Eventually(f.t, func() error {
		_, err := boundsOf(f.t, f.theirs, topic)
		return err
	})
}

// bounds are the start, the last stable offset and the end of a partition.
type bounds struct{ start, stable, end int64 }

func boundsOf(t *testing.T, admin *kadm.Client, topic string) ([]bounds, error) {
	ctx := kit.Context(t)
	starts, startErr := admin.ListStartOffsets(ctx, topic)
	stable, stableErr := admin.ListCommittedOffsets(ctx, topic)
	ends, endErr := admin.ListEndOffsets(ctx, topic)
	for _, err := range []error{startErr, stableErr, endErr, starts.Error(), stable.Error(), ends.Error()} {
		if err != nil {
			return nil, fmt.Errorf("%s: %w", topic, err)
		}
	}
	if len(ends[topic]) == 0 {
		return nil, fmt.Errorf("%s has no partitions", topic)
	}
	all := make([]bounds, len(ends[topic]))
	for i := range all {
		all[i] = bounds{starts[topic][int32(i)].Offset, stable[topic][int32(i)].Offset, ends[topic][int32(i)].Offset}
	}
	return all, nil
}

// awaitBounds waits until the partitions of a topic have the same bounds in both clusters.
func (f *following) awaitBounds(topic string) (want []bounds) {
	f.t.Helper()
	kit.Eventually(f.t, func() (err error) {
		want, err = boundsOf(f.t, f.theirs, topic)
		if err != nil {
			return err
		}
		// A new client knows of added partitions at once.
		fresh := kit.Client(f.t, f.target.Addr)
		defer fresh.Close()
		if got, err := boundsOf(f.t, kadm.NewClient(fresh), topic); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%s has the bounds %+v (%v), want %+v; the status is %+v", topic, got, err, want, f.mirrors())
		}
		return nil
	})
	return want
}

// awaitCopy waits until the copies of the topics are complete, and compares all their bytes.
func (f *following) awaitCopy(topics ...string) {
	f.t.Helper()
	for _, topic := range topics {
		for partition, b := range f.awaitBounds(topic) {
			f.compareBatches(f.source, topic, int32(partition), b)
		}
	}
}

// compareBatches compares a copy with the partition at its leader in the source.
func (f *following) compareBatches(leader, topic string, partition int32, b bounds) {
	f.t.Helper()
	want := batchesOf(f.t, leader, topic, partition, b)
	if got := batchesOf(f.t, f.target.Addr, topic, partition, b); !slices.EqualFunc(got, want, bytes.Equal) {
		f.t.Fatalf("%s-%d has %d batches that differ from the %d of the source", topic, partition, len(got), len(want))
	}
}

// batchesOf returns the batches of a partition, with zeros in place of their leader epochs.
func batchesOf(t *testing.T, addr, topic string, partition int32, b bounds) (batches [][]byte) {
	t.Helper()
	conn := kit.Dial(t, addr)
	for offset := b.start; offset < b.end; {
		req := request.NewFetch(request.Topic{Name: topic}, 1<<20, request.FetchFrom(partition, request.NoEpoch, offset, 1<<20))
		req.MaxWaitMillis, req.MinBytes = 1000, 1
		answer := conn.Ask(12, req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		kit.Must(t, kerr.ErrorForCode(answer.ErrorCode))
		for batch, rest, err := recordbatch.Next(answer.RecordBatches); err == nil; batch, rest, err = recordbatch.Next(rest) {
			batch.SetLeaderEpoch(0)
			batches = append(batches, bytes.Clone(batch))
			offset = batch.NextOffset()
		}
	}
	return batches
}

// numbered returns records for partition 0 whose keys and values are the numbers from..to-1.
func numbered(topic string, from, to int) (records []*kgo.Record) {
	for n := from; n < to; n++ {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, n), Value: fmt.Append(nil, n)})
	}
	return records
}

// manualProducer returns a client that writes to the partition that a record names. The records of
// one call become one batch.
func manualProducer(t *testing.T, addr string, options ...kgo.Opt) *kgo.Client {
	return kit.Client(t, addr, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}
