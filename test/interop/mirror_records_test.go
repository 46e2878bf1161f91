package interop

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/reference"
	"gregor/test/kit/zookeeper"
)

// mirrorRecords checks that every kind of log arrives byte for byte, and survives a promotion.
func mirrorRecords(t *testing.T, s *mirrorSource) {
	f := newFollowing(t, s.addr, "log.cleaner.enable=false")
	producer := manualProducer(t, s.addr, kgo.ProducerBatchMaxBytes(2_900_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	f.writeCodecs("records-codecs")
	open := f.writeTransactions("records-transactions")
	f.writeCompacted("records-compacted")
	f.createAtSource("records-appended", 1, "message.timestamp.type", "LogAppendTime")
	kit.Produce(t, producer, &kgo.Record{Topic: "records-appended", Value: make([]byte, 2_500_000)})
	for topic, start := range map[string]int64{"records-cut": 13, "records-emptied": 30} {
		f.createAtSource(topic, 1)
		for from := 0; from < 30; from += 10 {
			kit.Produce(t, producer, numbered(topic, from, from+10)...)
		}
		f.deleteAtSource(topic, start)
	}
	topics := []string{"records-codecs", "records-transactions", "records-compacted", "records-appended", "records-cut", "records-emptied"}
	f.create("records-")
	f.awaitCopy(topics...)

	// The mirror follows what changes while it runs.
	f.createAtSource("records-new", 2)
	grown, err := f.theirs.UpdatePartitions(kit.Context(t), 3, "records-codecs")
	kit.Must(t, errors.Join(err, grown.Error()))
	kit.Eventually(t, func() error {
		return manualProducer(t, s.addr).ProduceSync(kit.Context(t), &kgo.Record{Topic: "records-codecs", Partition: 2}).FirstErr()
	})
	kit.Produce(t, producer, numbered("records-new", 0, 5)...)
	kit.Produce(t, producer, numbered("records-emptied", 30, 35)...)
	f.deleteAtSource("records-cut", 30)
	topics = append(topics, "records-new")
	f.awaitCopy(topics...)
	f.checkHealthy()

	f.mustRefuse("open transactions in partition records-transactions-0", "promote", "--execute")
	kit.Must(t, open.EndTransaction(kit.Context(t), kgo.TryCommit))
	f.awaitStable("records-transactions")
	f.must("promote", "--execute")
	f.awaitCopy(topics...)
	var committed []string
	readCommitted(t, f.target.Addr, "records-transactions", func(r *kgo.Record) { committed = append(committed, string(r.Value)) })
	if want := []string{"0", "1", "4", "5"}; !slices.Equal(committed, want) {
		t.Errorf("read_committed gets %q, want %q", committed, want)
	}
	for _, topic := range topics {
		want := f.awaitBounds(topic)[0].end
		next := numbered(topic, 0, 1)[0]
		kit.Produce(t, manualProducer(t, f.target.Addr), next)
		if got := kit.MustGet(boundsOf(t, f.ours, topic))[0].end; next.Offset != want || got != want+1 {
			t.Errorf("a new record of %s has the offset %d and the log ends at %d, want the offset %d", topic, next.Offset, got, want)
		}
	}
}

func (f *following) writeCodecs(topic string) {
	f.createAtSource(topic, 1)
	for name, codec := range kit.Codecs {
		records := numbered(topic, 0, 20)
		for _, r := range records {
			r.Headers = []kgo.RecordHeader{{Key: "codec", Value: []byte(strings.Repeat(name, 50))}}
			r.Timestamp = time.UnixMilli(1_000_000_000_000)
		}
		kit.Produce(f.t, manualProducer(f.t, f.source, kgo.ProducerBatchCompression(codec)), records...)
	}
}

// writeTransactions commits 0 and 1, aborts 2 and 3, and leaves 4 and 5 open.
func (f *following) writeTransactions(topic string) (open *kgo.Client) {
	f.createAtSource(topic, 1)
	open = manualProducer(f.t, f.source, kgo.TransactionalID(topic), kgo.TransactionTimeout(10*time.Minute))
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		kit.Must(f.t, open.BeginTransaction())
		kit.Produce(f.t, open, numbered(topic, 2*i, 2*i+2)...)
		kit.Must(f.t, open.EndTransaction(kit.Context(f.t), end))
	}
	kit.Must(f.t, open.BeginTransaction())
	kit.Produce(f.t, open, numbered(topic, 4, 6)...)
	return open
}

// writeCompacted returns when the source's cleaner has thinned out the topic, and has nothing left
// to do.
func (f *following) writeCompacted(topic string) {
	f.createAtSource(topic, 1, "cleanup.policy", "compact", "segment.ms", "3600000", "min.cleanable.dirty.ratio", "0")
	producer := manualProducer(f.t, f.source)
	for _, keys := range [][2]int{{0, 10}, {5, 8}, {20, 25}, {20, 25}, {8, 12}} {
		records := numbered(topic, keys[0], keys[1])
		for _, r := range records {
			r.Timestamp = time.Now().Add(-2 * time.Hour)
		}
		records[0].Value = nil
		kit.Produce(f.t, producer, records...)
	}
	kit.Produce(f.t, producer, numbered(topic, 99, 100)...) // Its timestamp begins a new segment.
	kit.Until(f.t, "the source has compacted "+topic, func() bool { return len(kit.ReadPartition(f.t, f.source, topic, 0, -1)) == 18 })
}

func (f *following) deleteAtSource(topic string, below int64) {
	f.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, below, -1)
	deleted, err := f.theirs.DeleteRecords(kit.Context(f.t), offsets)
	kit.Must(f.t, errors.Join(err, deleted.Error()))
}

// awaitStable waits until the source has written the markers of all transactions in the topics.
func (f *following) awaitStable(topics ...string) {
	f.t.Helper()
	for _, topic := range topics {
		kit.Eventually(f.t, func() error {
			all, err := boundsOf(f.t, f.theirs, topic)
			if slices.ContainsFunc(all, func(b bounds) bool { return b.stable != b.end }) {
				return fmt.Errorf("%s has an open transaction: %+v", topic, all)
			}
			return err
		})
	}
}

// TestMirrorOfKafkaOnZooKeeper has a source whose requests take the oldest paths.
func TestMirrorOfKafkaOnZooKeeper(t *testing.T) {
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	kit.Must(t, err)
	s := &mirrorSource{}
	port := kit.FreePorts(t, 2)
	settings := s.settings(t, port)
	for i := range settings {
		settings[i] = strings.Replace(settings[i], fmt.Sprint(",CONTROLLER://localhost:", port+1), "", 1)
	}
	settings = append(settings, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "offsets.topic.replication.factor=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1")
	node, err := k.StartBroker(t.Context(), reference.BrokerOptions{
		Dir: t.TempDir(), Port: port, ZooKeeper: zookeeper.Start(t, zookeeper.Options{}).Addr, Extra: settings,
	})
	kit.Must(t, err)
	s.await(t, node)
	s.run(t, kit.Size(map[string]mirrorCase{"records": mirrorRecords, "settings": mirrorSettings, "offsets": mirrorOffsets}, casesOfKafka3))
}

// TestMirrorOfTieredKafka copies records that the source has only in its remote store, into a
// target without a store and into one with a store.
func TestMirrorOfTieredKafka(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	withStore := func() []string {
		return append(tieredSettings(t, kafka(t), t.TempDir()), "rlmm.config.remote.log.metadata.topic.replication.factor=1")
	}
	source := kit.Start(t, kit.Options{Apache: true, Extra: withStore()})
	plain := newFollowing(t, source.Addr)
	const topic, partitions = "tiered", 3
	plain.createAtSource(topic, partitions, "remote.storage.enable", "true", "segment.bytes", "1048576", "local.retention.ms", "1")
	producer := manualProducer(t, source.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for n := range int32(12 * partitions) {
		kit.Produce(t, producer, &kgo.Record{Topic: topic, Partition: n % partitions, Value: make([]byte, 300_000)})
	}
	awaitRemote := func(admin *kadm.Client) {
		t.Helper()
		kit.Eventually(t, func() error {
			local, err := admin.ListLocalLogStartOffsets(kit.Context(t), topic)
			for partition := range int32(partitions) {
				if at := local[topic][partition]; at.Offset < 9 {
					return fmt.Errorf("the local log of partition %d starts at %+v (%v)", partition, at, err)
				}
			}
			return nil
		})
	}
	awaitRemote(plain.theirs)
	if out := plain.create(topic); !strings.Contains(out, "tiered storage, which this cluster lacks") {
		t.Errorf("a target without a store prints no warning:\n%s", out)
	}
	plain.awaitCopy(topic)
	plain.checkHealthy()

	tiered := newFollowing(t, source.Addr, withStore()...)
	tiered.create(topic)
	tiered.awaitBounds(topic)
	awaitRemote(tiered.ours)
	tiered.awaitCopy(topic)
	tiered.must("promote", "--execute")
	tiered.awaitCopy(topic)
}
