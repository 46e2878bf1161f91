package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/internal/mirror/source"
	"gregor/test/kit"
	"gregor/test/kit/reference"
	"gregor/test/kit/zookeeper"
)

// kafkaBackup is a broker of Apache Kafka, its backup, and the gregor broker that restores it.
type kafkaBackup struct {
	*following
	url        string
	from, to   access
	isVersion4 bool
}

func newKafkaBackup(t *testing.T, addr string, isVersion4 bool) *kafkaBackup {
	f := newFollowing(t, addr, slices.Concat(withACLs, []string{"log.cleaner.enable=false"})...)
	return &kafkaBackup{f, kit.FileURL(t.TempDir()), newAccess(t, addr), newAccess(t, f.target.Addr), isVersion4}
}

func (b *kafkaBackup) save(args ...string) generation {
	b.t.Helper()
	args = append([]string{"create", "--bootstrap-server", b.source, "--to", b.url, "--output", "json"}, args...)
	return parseGeneration(b.t, kit.MustTool(b.t, "backup", args...))
}

func (b *kafkaBackup) restore(args ...string) {
	b.t.Helper()
	kit.MustTool(b.t, "backup", append([]string{"restore", "--bootstrap-server", b.target.Addr, "--from", b.url, "--execute"}, args...)...)
}

func TestBackupOfApacheKafka(t *testing.T) {
	kit.SoakOnly(t) // it needs a broker of its own
	t.Parallel()
	backUpKafka(t, startMirrorSource(t, reference.Version).addr, true)
}

func TestBackupOfKafkaOnZooKeeper(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	kit.Must(t, err)
	node, err := k.StartBroker(t.Context(), reference.BrokerOptions{
		Dir: t.TempDir(), Port: kit.FreePort(t), ZooKeeper: zookeeper.Start(t, zookeeper.Options{}).Addr, Extra: []string{
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS",
			"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0",
			"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=3",
			"log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=10485760", "log.retention.hours=-1", "message.max.bytes=3000000",
		},
	})
	kit.Must(t, err)
	(&mirrorSource{addr: node.Addr}).await(t, node)
	backUpKafka(t, node.Addr, false)
}

// backUpKafka runs the cases one after the other, because the first saves all that the broker has.
func backUpKafka(t *testing.T, addr string, isVersion4 bool) {
	t.Run("whole cluster", func(t *testing.T) { newKafkaBackup(t, addr, isVersion4).wholeCluster() })
	t.Run("old transactions", func(t *testing.T) { newKafkaBackup(t, addr, isVersion4).busyTransactions("old", false) })
	if isVersion4 {
		t.Run("new transactions", func(t *testing.T) { newKafkaBackup(t, addr, isVersion4).busyTransactions("new", true) })
	}
}

// wholeCluster saves a busy broker twice, restores it into gregor, and compares everything.
func (b *kafkaBackup) wholeCluster() {
	t := b.t
	open := b.fill()
	books := newLedger("ledger")
	b.createAtSource(books.topic, ledgerPartitions)
	stopLedger := books.startProducer(b.from, "clerk", 10*time.Millisecond)
	startCounting := b.prepareWordCount()
	counting := startCounting(b.source)
	writer := b.from.client()
	stopLines := keepDoing(t, "the input of Streams", 10*time.Millisecond, func(ctx context.Context, n int) error {
		return writer.ProduceSync(ctx, lineOfWords("lines", n)).FirstErr()
	})
	counting.await(t, "it has counted", func() bool { return len(b.from.positions("counter")) == 2 })

	first := b.save()
	b.change()
	// At Apache Kafka, the positions of a busy application may be behind its output. It would then
	// count some lines twice, as docs/reference/backup.md says.
	counting.stop(t)
	before := b.from.bounds(b.from.topics()...)
	committed := books.committed()
	second := b.save()
	t.Logf("the generations are %+v and %+v", first, second)
	if second.WrittenBytes > first.WrittenBytes/2 {
		t.Errorf("the second backup has written %d bytes, and the first %d", second.WrittenBytes, first.WrittenBytes)
	}
	if !strings.Contains(strings.ToLower(fmt.Sprint(second.Missing)), "user") {
		t.Errorf("the output does not say that the users are missing: %q", second.Missing)
	}
	stopLedger()
	stopLines()
	kit.Must(t, open.EndTransaction(kit.Context(t), kgo.TryCommit))
	originals := b.from.originals(before)
	kit.MustTool(t, "backup", "verify", "--from", b.url)
	b.checkKafkaRefuses()

	b.restore()
	if got, want := b.to.topics(), slices.Sorted(maps.Keys(before)); !slices.Equal(got, want) {
		t.Fatalf("the restored topics are %q, want %q", got, want)
	}
	b.checkCompacted(originals["compacted"])
	delete(originals, "compacted")
	for topic, o := range originals {
		b.to.checkRestored(topic, o)
	}
	if got := b.to.committed("transactions"); len(got) != 2 {
		t.Errorf("%d records of the topic with an aborted and an open transaction are committed, want 2", len(got))
	}
	if cut := checkLedger(b.to, books.topic, committed, books.positioned(b.to)); len(cut) > second.CutProducers {
		t.Errorf("transactions of %v are cut, but the backup counts %d producers", cut, second.CutProducers)
	}
	b.checkGroups()
	b.checkDescription()
	b.to.checkWordCounts(startCounting(b.target.Addr), "lines", "counts")
}

// fill gives the source logs, groups and permissions of all kinds. It returns a producer with an
// open transaction.
func (b *kafkaBackup) fill() (open *kgo.Client) {
	t := b.t
	b.writeCodecs("codecs")
	b.writeCompacted("compacted")
	open = b.writeTransactions("transactions")
	producer := manualProducer(t, b.source, kgo.ProducerBatchMaxBytes(2_900_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	b.createAtSource("large", 2, "message.timestamp.type", "LogAppendTime")
	kit.Produce(t, producer, &kgo.Record{Topic: "large", Value: make([]byte, 2_500_000)})
	for topic, start := range map[string]int64{"cut": 13, "emptied": 30, "shortened": 0} {
		b.createAtSource(topic, 1)
		for from := 0; from < 30; from += 10 {
			kit.Produce(t, producer, numbered(topic, from, from+10)...)
		}
		b.deleteAtSource(topic, start)
	}
	commitAt(t, b.theirs, "simple", kadm.Offset{Topic: "codecs", At: 4, Metadata: "grüße"})
	b.consume("classic")
	b.configure("--user ann --add-config SCRAM-SHA-512=[password=secret]")
	b.configure("--user ann --add-config producer_byte_rate=1000000")
	b.configure("--entity-type clients --entity-default --add-config consumer_byte_rate=900000000")
	changeACLs(t, b.source, "ann", "--add --allow-principal --operation Read --topic co --group co --resource-pattern-type prefixed")
	changeACLs(t, b.source, "ann", "--add --deny-principal --deny-host 192.0.2.7 --operation Write --topic * --transactional-id clerk")
	if b.isVersion4 {
		b.consume("consumer", kgo.ServerSideBalancer())
		b.configure("--entity-type groups --entity-name share --add-config share.auto.offset.reset=earliest")
		worker := b.from.client(shareOptions("share", "codecs")...)
		// Apache Kafka stores the start offset only with the next acknowledgement.
		for range 3 {
			_, err := acceptShared(kit.Context(t), worker)
			kit.Must(t, err)
		}
		worker.Close()
	}
	return open
}

func (b *kafkaBackup) configure(args string) {
	b.t.Helper()
	kit.MustTool(b.t, "configs", append(strings.Fields(args), "--alter", "--bootstrap-server", b.source)...)
}

// consume lets a member commit some records. It stays in its group.
func (b *kafkaBackup) consume(group string, options ...kgo.Opt) {
	member := b.from.client(append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("codecs"), kgo.DisableAutoCommit())...)
	fetches := member.PollRecords(kit.Context(b.t), 7)
	kit.Must(b.t, errors.Join(fetches.Err(), member.CommitRecords(kit.Context(b.t), fetches.Records()...)))
}

// prepareWordCount returns a function that starts WordCount without local state.
func (b *kafkaBackup) prepareWordCount() func(addr string) *streams {
	k, classes := compileWordCount(b.t)
	b.createAtSource("lines", 2)
	b.createAtSource("counts", 2)
	protocol := "classic"
	if b.isVersion4 {
		protocol = "streams"
	}
	return func(addr string) *streams {
		return startStreams(b.t, k.Java(b.t.Context(), classes, "WordCount", addr, "lines", "counts", b.t.TempDir(), protocol, "counter"))
	}
}

func compileWordCount(t *testing.T) (k *reference.Kafka, classes string) {
	k, err := reference.Fetch(t.Context(), reference.Version, "kafka-streams")
	kit.Must(t, err)
	classes, err = k.Compile(t.Context(), filepath.Join("java", "WordCount.java"))
	kit.Must(t, err)
	return k, classes
}

// change does to the source what the second backup must notice.
func (b *kafkaBackup) change() {
	t := b.t
	producer := manualProducer(t, b.source)
	b.createAtSource("later", 2, "retention.bytes", "123456789")
	kit.Produce(t, producer, slices.Concat(numbered("later", 0, 5), numbered("emptied", 30, 35))...)
	b.deleteAtSource("shortened", 25)
	commitAt(t, b.theirs, "simple", kadm.Offset{Topic: "codecs", At: 9, Metadata: "später"})

	// The cleaner removes records that the first backup has, and some that no backup has seen.
	count := len(b.from.committed("compacted"))
	for range 2 {
		kit.Produce(t, producer, numbered("compacted", 1, 4)...)
	}
	last := numbered("compacted", 100, 101)[0]
	last.Timestamp = time.Now().Add(61 * time.Minute) // It begins a new segment.
	b.configure("--topic compacted --add-config message.timestamp.after.max.ms=7200000")
	kit.Eventually(t, func() error { return producer.ProduceSync(kit.Context(t), last).FirstErr() })
	kit.Until(t, "the source has compacted again", func() bool { return len(b.from.committed("compacted")) == count+1 })
}

// checkCompacted allows records that the source has cleaned since the first backup, if later ones
// replace them.
func (b *kafkaBackup) checkCompacted(o original) {
	latest := func(records []*kgo.Record) map[string]string {
		byKey := map[string]string{}
		for _, r := range records {
			byKey[string(r.Key)] = fmt.Sprint(r.Offset, kit.ShowRecord(r))
		}
		return byKey
	}
	if got, want := latest(b.to.committed("compacted")), latest(o.records); !maps.Equal(got, want) {
		b.t.Errorf("the compacted topic has %q, want %q", got, want)
	}
}

func (b *kafkaBackup) checkGroups() {
	t := b.t
	groups := []string{"simple", "classic"}
	if b.isVersion4 {
		groups = append(groups, "consumer")
		shared := []source.Group{{Name: "share"}}
		source.FetchShareOffsets(kit.Context(t), b.from.client().Broker(1), shared)
		if len(shared[0].Offsets) != 1 || shared[0].Offsets[0].Offset <= 0 {
			t.Fatalf("the source has the share group %+v, want a start offset", shared[0])
		}
		kit.Must(t, hasShareOffset(t, b.to.client().Broker(1), "share", shared[0].Offsets[0].Offset))
		listed := kit.MustTool(t, "groups", "--list", "--bootstrap-server", b.source)
		for _, kind := range []string{"Classic", "Consumer", "Share", "Streams"} {
			if !strings.Contains(listed, kind) {
				t.Errorf("the source has no group of the type %s:\n%s", kind, listed)
			}
		}
	}
	for _, group := range groups {
		want, _ := b.from.positions(group).Lookup("codecs", 0)
		if got, _ := b.to.positions(group).Lookup("codecs", 0); got.At == 0 || got.At != want.At || got.Metadata != want.Metadata {
			t.Errorf("group %s has the position %+v, want %+v", group, got, want)
		}
	}
	b.to.checkPositions("counter")
}

// checkDescription compares the effective settings of topics, the settings of groups, the ACLs and
// the quotas.
func (b *kafkaBackup) checkDescription() {
	t := b.t
	settings := func(a access, topic string) map[string]string {
		values := map[string]string{}
		for _, c := range kit.MustGet(a.admin.DescribeTopicConfigs(kit.Context(t), topic))[0].Configs {
			values[c.Key] = c.MaybeValue()
		}
		return values
	}
	for _, topic := range b.from.topics() {
		got := settings(b.to, topic)
		for key, want := range settings(b.from, topic) {
			// Kafka 4 has removed some settings.
			if value, isKnown := got[key]; (isKnown || b.isVersion4) && value != want {
				t.Errorf("topic %s has %s=%s, want %s", topic, key, value, want)
			}
		}
	}
	sections := func(addr string) string {
		text := kit.MustTool(t, "export", "--bootstrap-server", addr)
		first := "\nacls:"
		if b.isVersion4 {
			first = "\ngroups:"
		}
		return text[strings.Index(text, first):strings.Index(text, "\nusers:")]
	}
	if got, want := sections(b.target.Addr), sections(b.source); got != want || !strings.Contains(got, "producer_byte_rate") {
		t.Errorf("the restored cluster has:\n%s\nwant:\n%s", got, want)
	}
}

// checkKafkaRefuses tries to restore into Apache Kafka.
func (b *kafkaBackup) checkKafkaRefuses() {
	t := b.t
	before := kit.MustTool(t, "export", "--bootstrap-server", b.source)
	for _, more := range []string{"", "--topics cut --as cut-again"} {
		args := append([]string{"restore", "--bootstrap-server", b.source, "--from", b.url, "--execute"}, strings.Fields(more)...)
		r := kit.Tool(kit.Context(t), t, "", "backup", args...)
		if r.Code != 1 || !strings.Contains(r.Stderr, "Only gregor can take records") {
			t.Errorf("a restore into Apache Kafka with %q ends with %+v, want a refusal", more, r)
		}
	}
	if after := kit.MustTool(t, "export", "--bootstrap-server", b.source); after != before {
		t.Errorf("the refused restore has changed Apache Kafka from:\n%s\nto:\n%s", before, after)
	}
}

// busyTransactions saves producers that never pause, and restores each generation. A transaction
// may be cut only if the output counts its producer, and never with the protocol of KIP-890.
func (b *kafkaBackup) busyTransactions(topic string, isKIP890 bool) {
	const generations, producers = 12, 3
	t := b.t
	books := newLedger(topic)
	b.createAtSource(topic, ledgerPartitions)
	var options []kgo.Opt
	if !isKIP890 {
		options = append(options, kgo.MaxVersions(kversion.V3_7_0()))
	}
	var stops []func()
	for i := range producers {
		stops = append(stops, books.startProducer(b.from, fmt.Sprint(topic, "-", i), 0, options...))
	}
	var saved []generation
	var committed []map[string]int
	for range generations {
		committed = append(committed, books.committed())
		saved = append(saved, b.save("--topics", topic))
	}
	for _, stop := range stops {
		stop()
	}
	raisesEpoch := slices.ContainsFunc(b.from.committed(topic), func(r *kgo.Record) bool { return r.ProducerEpoch > 3 })
	if raisesEpoch != isKIP890 {
		t.Fatalf("the producers use the protocol of KIP-890: %v, want %v", raisesEpoch, isKIP890)
	}
	warned, reallyCut := 0, 0
	for i, g := range saved {
		name := fmt.Sprint(topic, "-at-", i)
		b.restore("--topics", topic, "--as", name, "--at", g.At.Format(time.RFC3339Nano))
		cut := checkLedger(b.to, name, committed[i])
		if len(cut) > g.CutProducers || isKIP890 && g.CutProducers > 0 {
			t.Errorf("transactions of %v are cut in the generation %+v", cut, g)
		}
		warned += min(g.CutProducers, 1)
		reallyCut += min(len(cut), 1)
	}
	t.Logf("of %d generations, %d count producers as possibly cut, and %d have a cut transaction", generations, warned, reallyCut)
	b.restore("--topics", topic)
	checkLedger(b.to, topic, books.positioned(b.to))
}

// sharedAtOnce is the number of records that a member of a share group takes.
const sharedAtOnce = 10

func shareOptions(group, topic string) []kgo.Opt {
	return []kgo.Opt{kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(sharedAtOnce), kgo.ShareMaxRecordsStrict()}
}

// acceptShared takes some records as a member of a share group, and acknowledges them.
func acceptShared(ctx context.Context, member *kgo.Client) ([]*kgo.Record, error) {
	fetches := member.PollRecords(ctx, sharedAtOnce)
	for r := range fetches.RecordsAll() {
		r.Ack(kgo.AckAccept)
	}
	return fetches.Records(), errors.Join(fetches.Err(), member.FlushAcks(ctx))
}
