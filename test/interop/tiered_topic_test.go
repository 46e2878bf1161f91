package interop

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

var quickMetadata = kgo.MetadataMinAge(50 * time.Millisecond)

// tieredText is part of every record value. It compresses well, and finding it in a remote object
// shows that the object is not encrypted.
var tieredText = strings.Repeat("tiered storage ", 700)

// tieredTopic is a single-partition topic that keeps its records only in the remote store. The
// struct also remembers the records that the test has produced.
type tieredTopic struct {
	*tieredCluster
	name      string
	producer  *kgo.Client
	all       []*kgo.Record
	committed []*kgo.Record
	open      []*kgo.Record // the records of the open transaction
	// marks are the records that the test looks up by timestamp. Each has a higher timestamp than
	// all records and transaction markers before it.
	marks []*kgo.Record
}

func (c *tieredCluster) createTopic(name string, broker int32) *tieredTopic {
	awaitTool(c.t, "", "topics", "--bootstrap-server", c.addr(), "--create", "--if-not-exists", "--topic", name,
		"--replica-assignment", fmt.Sprint(broker), "--config", "remote.storage.enable=true", "--config", "segment.bytes=1048576",
		"--config", "local.retention.ms=1", "--config", "file.delete.delay.ms=0")
	producer := kit.Client(c.t, c.addr(), quickMetadata, kgo.DefaultProduceTopic(name), kgo.TransactionalID(name),
		kgo.TransactionTimeout(10*time.Minute), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(70_000))
	return &tieredTopic{tieredCluster: c, name: name, producer: producer}
}

// write produces n records in the current transaction, and begins one if none is open. A segment
// holds about 100 records.
func (p *tieredTopic) write(n int) {
	p.t.Helper()
	if len(p.open) == 0 {
		if err := p.producer.BeginTransaction(); err != nil {
			p.t.Fatal(err)
		}
	}
	later := time.Now().Add(2 * time.Millisecond).Truncate(time.Millisecond)
	if len(p.all) > 0 && !later.After(p.all[len(p.all)-1].Timestamp) {
		later = p.all[len(p.all)-1].Timestamp.Add(time.Millisecond)
	}
	var records []*kgo.Record
	for i := len(p.all); len(records) < n; i++ {
		records = append(records, &kgo.Record{Value: fmt.Append(nil, i, " ", tieredText), Timestamp: later})
	}
	kit.Produce(p.t, p.producer, records...)
	// Use this record for timestamp lookups only if its transaction was already open. Then the
	// previous transaction's marker is already written, and has an earlier timestamp.
	if len(p.open) > 0 {
		p.marks = append(p.marks, records[0])
	}
	p.all = append(p.all, records...)
	p.open = append(p.open, records...)
}

func (p *tieredTopic) end(how kgo.TransactionEndTry) {
	p.t.Helper()
	if err := p.producer.EndTransaction(kit.Context(p.t), how); err != nil {
		p.t.Fatal(err)
	}
	if how == kgo.TryCommit {
		p.committed = append(p.committed, p.open...)
	}
	p.open = nil
}

// writeTransactions writes three transactions: a committed one, an aborted one, and another
// committed one. The aborted one spans a segment boundary.
func (p *tieredTopic) writeTransactions() {
	p.t.Helper()
	p.write(20)
	p.end(kgo.TryCommit)
	p.write(110)
	p.write(10)
	p.end(kgo.TryAbort)
	p.write(20)
	p.end(kgo.TryCommit)
}

// endOffset is the offset after the marker of the last transaction.
func (p *tieredTopic) endOffset() int64 { return p.all[len(p.all)-1].Offset + 2 }

// awaitRemote waits until a broker has deleted all its local records of the topic, so that they are
// only in the remote store.
func (p *tieredTopic) awaitRemote(broker int32) {
	p.t.Helper()
	await(p.t, fmt.Sprintf("broker %d has no local record of %s", broker, p.name), func(context.Context) error {
		first, err := p.firstLocalOffset(broker, p.name)
		if err == nil && first != p.endOffset() {
			err = fmt.Errorf("its first segment begins at %d, and the log ends at %d", first, p.endOffset())
		}
		return err
	})
}

// awaitOffset waits until ListOffsets returns the wanted offset for a timestamp, which may be a
// special value such as -2 (earliest).
func (p *tieredTopic) awaitOffset(timestamp, want int64) {
	p.t.Helper()
	awaitTool(p.t, fmt.Sprintf(`(?m)^%s:0:%d$`, p.name, want), "get-offsets",
		"--bootstrap-server", p.addr(), "--topic", p.name, "--time", fmt.Sprint(timestamp))
}

// checkServed waits until all records are only in the remote store. Then it checks the leader's
// responses to ListOffsets and Fetch.
func (p *tieredTopic) checkServed() {
	p.t.Helper()
	p.awaitOffset(-2, p.all[0].Offset)
	p.awaitOffset(-4, p.endOffset())
	p.awaitOffset(-5, p.endOffset()-1)
	for _, r := range p.marks {
		p.awaitOffset(r.Timestamp.UnixMilli(), r.Offset)
	}
	last := p.endOffset() - 1
	p.compare("all records", p.all, kit.ReadPartition(p.t, p.addr(), p.name, 0, last, quickMetadata))
	p.compare("committed records", p.committed,
		kit.ReadPartition(p.t, p.addr(), p.name, 0, last, quickMetadata, kgo.FetchIsolationLevel(kgo.ReadCommitted())))
}

func (p *tieredTopic) compare(what string, want, got []*kgo.Record) {
	p.t.Helper()
	if len(got) != len(want) {
		p.t.Fatalf("%s of %s: got %d, want %d", what, p.name, len(got), len(want))
	}
	for i, r := range got {
		if r.Offset != want[i].Offset || string(r.Value) != string(want[i].Value) || !r.Timestamp.Equal(want[i].Timestamp) {
			p.t.Fatalf("%s of %s: got %.10q at offset %d, want %.10q at %d", what, p.name, r.Value, r.Offset, want[i].Value, want[i].Offset)
		}
	}
}

// checkProducer checks that DescribeProducers lists the producer, although the leader has never had
// any of its records in the local log.
func (p *tieredTopic) checkProducer() {
	p.t.Helper()
	last := p.all[len(p.all)-1]
	p.ask("the leader knows the producer of "+p.name, func(ctx context.Context, admin *kadm.Client) error {
		described, err := admin.DescribeProducers(ctx, kadm.TopicsSet{p.name: {0: {}}})
		known := described.SortedProducers()
		if err != nil || len(known) != 1 || known[0].ProducerID != last.ProducerID || known[0].ProducerEpoch < last.ProducerEpoch {
			return fmt.Errorf("it knows %+v, %v", known, err)
		}
		return nil
	})
}

// deleteFirst deletes the records before offset, and waits until their objects are gone from the
// bucket. The offset must be the base offset of a remote segment.
func (p *tieredTopic) deleteFirst(offset int64) {
	p.t.Helper()
	p.ask("records are deleted", func(ctx context.Context, admin *kadm.Client) error {
		var offsets kadm.Offsets
		offsets.AddOffset(p.name, 0, offset, -1)
		resp, err := admin.DeleteRecords(ctx, offsets)
		if err != nil {
			return err
		}
		return resp.Error()
	})
	p.all = recordsFrom(p.all, offset)
	p.committed = recordsFrom(p.committed, offset)
	p.marks = recordsFrom(p.marks, offset)
	await(p.t, "the objects of the deleted records of "+p.name+" are gone", func(context.Context) error {
		objects := p.objects(p.name)
		if len(objects) == 0 || !strings.HasPrefix(filepath.Base(objects[0]), fmt.Sprintf("%020d-", offset)) {
			return fmt.Errorf("the bucket has %v", objects)
		}
		return nil
	})
}

func recordsFrom(records []*kgo.Record, offset int64) []*kgo.Record {
	for len(records) > 0 && records[0].Offset < offset {
		records = records[1:]
	}
	return records
}
