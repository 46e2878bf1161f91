package upgrade

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// data tracks what the test wrote to the cluster under the old version. It also holds the producers
// that stay active across the upgrade.
type data struct {
	*site
	seen     []string    // the cluster's state as clients last saw it; set by d.remember
	open     *kgo.Client // its open transaction contains a record and an offset commit
	producer int64       // the id of the idempotent producer of topic "once"
	sequence int32       // the sequence number of that producer's last batch
}

// fill stores data of every kind that the oldest release knows.
func fill(s *site) *data {
	d := &data{site: s}
	d.fillTopics()
	d.fillRecords()
	d.fillCompacted()
	d.fillGroups()
	d.fillTransactions()
	d.fillProducer()
	d.awaitReplicas()
	if d.zoo == nil {
		d.awaitFile("__cluster_metadata-0/*[1-9]*-*.checkpoint", "plain")
	}
	d.awaitFile("plain-1/*[1-9]*.log", "")
	// Wait for the checkpoint. If the broker were killed before writing it, the deleted record
	// would reappear.
	d.awaitFile("log-start-offset-checkpoint", "plain 0 1")
	d.remember()
	return d
}

// awaitFile waits until the first node has a file that matches the pattern and contains the text.
func (d *data) awaitFile(pattern, text string) {
	kit.Eventually(d.t, func() error {
		if !hasFile(d.nodes[0], pattern, text) {
			return fmt.Errorf("the old version wrote no %s with %q", pattern, text)
		}
		return nil
	})
}

func hasFile(n *kit.Server, pattern, text string) bool {
	files, _ := filepath.Glob(filepath.Join(n.Dir, "*", pattern))
	return slices.ContainsFunc(files, func(file string) bool {
		content, err := os.ReadFile(file)
		return err == nil && bytes.Contains(content, []byte(text))
	})
}

// fillTopics creates, alters and deletes topics and configs with the tools of the old version.
func (d *data) fillTopics() {
	old := func(tool string, commands ...string) {
		for _, args := range commands {
			// A tool may ask a broker that has not heard of the previous change yet.
			kit.Eventually(d.t, func() error { return run("", d.old.binary, append([]string{tool}, d.command(args)...)...) })
		}
	}
	old("topics", "--create --topic plain", "--create --topic deleted")
	kit.Produce(d.t, d.connect(), &kgo.Record{Topic: "plain", Value: []byte("of an earlier topic")}, &kgo.Record{Topic: "deleted"})
	old("topics", "--delete --topic plain", "--delete --topic deleted",
		"--create --topic plain --partitions 2 --config segment.bytes=1048576 --config retention.ms=-1",
		"--alter --topic plain --partitions 3",
		"--create --topic compacted --config cleanup.policy=compact --config segment.ms=1 --config min.cleanable.dirty.ratio=0",
		"--create --topic stamped --config message.timestamp.type=LogAppendTime --config compression.type=zstd --config flush.messages=1",
		"--create --topic transactions", "--create --topic once")
	old("configs", "--alter --topic once --add-config max.message.bytes=54321",
		"--alter --broker 1 --add-config log.cleaner.threads=2",
		"--alter --broker-defaults --add-config log.retention.ms=987654321")
	_, err := kadm.NewClient(d.connect()).AlterClientQuotas(kit.Context(d.t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("greedy")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 4096}},
	}})
	kit.Must(d.t, err)
	d.awaitReplicas()
}

// fillRecords writes to the topic "plain":
//   - Partition 0 gets batches of every codec, and a log start offset in the middle of a batch.
//   - Partition 1 gets several segments.
//   - Partition 2 stays empty.
func (d *data) fillRecords() {
	for i, name := range slices.Sorted(maps.Keys(kit.Codecs)) {
		c := d.connect(kgo.ProducerBatchCompression(kit.Codecs[name]))
		at := time.UnixMilli(int64(1000 * (i + 1)))
		kit.Produce(d.t, c,
			&kgo.Record{Topic: "plain", Timestamp: at, Key: []byte(name), Value: bytes.Repeat([]byte(name), 200)},
			&kgo.Record{
				Topic: "plain", Timestamp: at, Value: []byte{},
				Headers: []kgo.RecordHeader{{Key: "é", Value: []byte{0, 255}}, {Key: "null"}},
			},
			&kgo.Record{Topic: "stamped", Key: []byte(name)})
		c.Close()
	}
	c := d.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range byte(3) {
		kit.Produce(d.t, c, &kgo.Record{Topic: "plain", Partition: 1, Value: bytes.Repeat([]byte{i}, 400_000)})
	}
	admin := kadm.NewClient(c)
	admin.SetTimeoutMillis(200)
	kit.Retry(d.t, func() error {
		// The old version sends a new log start offset to followers only together with a record, so
		// produce one.
		kit.Produce(d.t, c, &kgo.Record{Topic: "plain"})
		deleted, err := admin.DeleteRecords(kit.Context(d.t), kadm.OffsetsList{{Topic: "plain", At: 1}}.Offsets())
		return errors.Join(err, deleted.Error())
	})
}

// fillCompacted writes to the compacted topic, and waits until compaction has removed the
// overwritten values from every replica.
func (d *data) fillCompacted() {
	c := d.connect()
	for i, r := range []*kgo.Record{
		kgo.KeyStringRecord("kept", "1"), kgo.KeyStringRecord("changed", "overwritten"), kgo.KeyStringRecord("removed", "overwritten"),
		kgo.KeyStringRecord("changed", "2"), {Key: []byte("removed")}, kgo.KeyStringRecord("last", "3"),
	} {
		// With segment.ms=1, timestamps that are a second apart put each record in a new segment.
		r.Topic, r.Timestamp = "compacted", time.Now().Add(time.Duration(i-10)*time.Second)
		kit.Produce(d.t, c, r)
	}
	for _, n := range d.nodes {
		kit.Eventually(d.t, func() error {
			if hasFile(n, "compacted-0/*.log", "overwritten") {
				return fmt.Errorf("the replica in %s is not compacted", n.Dir)
			}
			return nil
		})
	}
}

func (d *data) fillGroups() {
	ctx := kit.Context(d.t)
	member := d.connect(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("stamped"), kgo.DisableAutoCommit())
	kit.Must(d.t, member.CommitRecords(ctx, member.PollRecords(ctx, 1).Records()...))
	member.Close()
	admin := kadm.NewClient(d.connect())
	for _, group := range []string{"manual", "deleted"} {
		kit.Must(d.t, admin.CommitAllOffsets(ctx, group,
			kadm.OffsetsList{{Topic: "plain", At: 4, Metadata: "a note"}, {Topic: "plain", Partition: 1, At: 2}}.Offsets()))
	}
	_, err := admin.DeleteGroup(ctx, "deleted")
	kit.Must(d.t, err)
	deleted, err := admin.DeleteOffsets(ctx, "manual", kadm.TopicsSet{"plain": {1: {}}})
	kit.Must(d.t, errors.Join(err, deleted.Error()))
}

// begin opens a transaction with one record, whose value is the transactional id.
func (d *data) begin(id string) *kgo.Client {
	c := d.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	kit.Must(d.t, c.BeginTransaction())
	kit.Produce(d.t, c, &kgo.Record{Topic: "transactions", Value: []byte(id)})
	return c
}

func (d *data) fillTransactions() {
	ctx := kit.Context(d.t)
	kit.Must(d.t, d.begin("aborted").EndTransaction(ctx, kgo.TryAbort))
	kit.Must(d.t, d.begin("committed").EndTransaction(ctx, kgo.TryCommit))
	d.open = d.begin("open")
	d.begin("abandoned").Close()

	req := kmsg.NewPtrTxnOffsetCommitRequest()
	var err error
	req.ProducerID, req.ProducerEpoch, err = d.open.ProducerID(ctx)
	kit.Must(d.t, err)
	req.TransactionalID, req.Group = "open", "manual"
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "plain", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 7}}}}
	kit.Retry(d.t, func() error {
		resp, err := req.RequestWith(ctx, d.open)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

func (d *data) fillProducer() {
	var err error
	d.producer, _, err = d.connect().ProducerID(kit.Context(d.t))
	kit.Must(d.t, err)
	d.send(0)
	d.send(1)
}

// send produces an idempotent batch with the given sequence number to the topic named "once". The
// batch's offset must equal its sequence number, even if the batch is a duplicate.
func (d *data) send(sequence int32) {
	d.t.Helper()
	d.sequence = sequence
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{Magic: 2, ProducerID: d.producer, FirstSequence: sequence, FirstTimestamp: now, MaxTimestamp: now,
		NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil)}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	c, ctx := d.connect(), kit.Context(d.t)
	defer c.Close()
	kit.Retry(d.t, func() error {
		topics, err := kadm.NewClient(c).ListTopics(ctx, "once")
		kit.Must(d.t, err)
		resp, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "once", TopicID: topics["once"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
		}}).RequestWith(ctx, c.Broker(int(topics["once"].Partitions[0].Leader)))
		kit.Must(d.t, err)
		p := resp.Topics[0].Partitions[0]
		if p.ErrorCode == 0 && p.BaseOffset != int64(sequence) {
			return fmt.Errorf("the batch with sequence %d got offset %d", sequence, p.BaseOffset)
		}
		return kerr.ErrorForCode(p.ErrorCode)
	})
}

// carryOn resumes the producers that were started on the old version, and ends their open
// transactions. It checks the committed records, and updates d.seen.
func (d *data) carryOn() {
	ctx := kit.Context(d.t)
	d.send(2)
	if id, _, err := d.connect().ProducerID(ctx); err != nil || id <= d.producer {
		d.t.Errorf("a new producer got id %d, and an old one has %d: %v", id, d.producer, err)
	}
	kit.Must(d.t, d.open.EndTransaction(ctx, kgo.TryCommit))
	// Reusing this transactional id aborts the transaction that its previous producer left open.
	kit.Must(d.t, d.begin("abandoned").EndTransaction(ctx, kgo.TryCommit))
	var values []string
	for _, r := range kit.ReadPartition(d.t, d.nodes[0].Addr, "transactions", 0,
		10, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords()) {
		if !r.Attrs.IsControl() {
			values = append(values, string(r.Value))
		}
	}
	if want := []string{"committed", "open", "abandoned"}; !slices.Equal(values, want) {
		d.t.Errorf("committed records: %q, want %q", values, want)
	}
	d.remember()
	if !slices.ContainsFunc(d.seen, func(line string) bool { return strings.HasPrefix(line, "offset manual plain-0 7 ") }) {
		d.t.Errorf("the offset of the open transaction is not committed:\n%s", strings.Join(d.seen, "\n"))
	}
}

// useNewFeatures switches a group from before the upgrade to group.protocol=consumer, which the
// oldest release lacks. The group must resume at its committed offset.
func (d *data) useNewFeatures() {
	out := d.tool("console-consumer",
		"--topic stamped --group readers --command-property group.protocol=consumer --max-messages 1 --timeout-ms 30000 --formatter-property print.offset=true")
	if !strings.Contains(out, "Offset:1") {
		d.t.Errorf("the group does not go on at offset 1: %q", out)
	}
	if out := d.tool("consumer-groups", "--list --type consumer"); !strings.Contains(out, "readers") {
		d.t.Errorf("groups with the consumer protocol: %q", out)
	}
	d.remember()
}
