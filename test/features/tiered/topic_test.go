package tiered

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// The special timestamps of ListOffsets.
const (
	latest        = -1
	earliest      = -2
	earliestLocal = -4
	latestTiered  = -5
	pendingUpload = -6
)

const (
	segmentBytes = 8192
	valueBytes   = 500
	// perSegment is the number of records in each segment that topic.fill writes.
	perSegment = 14
	// someSegments is how many records fill four segments and begin a fifth.
	someSegments = 60
)

// topic is a tiered test topic with one partition. By default, its local segments are deleted as
// soon as they are in the remote store.
type topic struct {
	t       *testing.T
	c       *cluster
	name    string
	client  *kgo.Client
	admin   *kadm.Client
	began   time.Time     // the timestamp of the first record; each later one is a second newer
	records []*kgo.Record // all records that topic.fill has produced
}

// smallBatches are the options of a producer with two records in a batch.
func smallBatches(topic string) []kgo.Opt {
	return []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.ProducerBatchMaxBytes(1200), kgo.ProducerBatchCompression(kgo.NoCompression())}
}

// newTopic creates a single-partition topic, led by the first of the given replicas. Each setting
// has the form "key=value".
func (c *cluster) newTopic(t *testing.T, name string, replicas []int32, settings ...string) *topic {
	t.Helper()
	p := &topic{t: t, c: c, name: name, began: time.Now().Add(-time.Hour).Truncate(time.Second)}
	p.newProducer()
	p.admin = kadm.NewClient(p.client)
	kit.Must(t, p.create(replicas, settings...))
	return p
}

// newProducer replaces the client, so that later records are written with a new producer id.
func (p *topic) newProducer() {
	p.client = p.c.client(p.t, append(smallBatches(p.name), kgo.ManualFlushing())...)
}

func (p *topic) create(replicas []int32, settings ...string) error {
	values := map[string]string{
		"remote.storage.enable":  "true",
		"local.retention.bytes":  "1",
		"internal.segment.bytes": fmt.Sprint(segmentBytes),
		"file.delete.delay.ms":   "0",
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		values[key] = value
	}
	wanted := kmsg.NewCreateTopicsRequestTopic()
	wanted.Topic = p.name
	wanted.NumPartitions = -1
	wanted.ReplicationFactor = -1
	wanted.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	for key, value := range values {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, wanted)
	resp, err := req.RequestWith(kit.Context(p.t), p.client)
	if err != nil {
		return err
	}
	answer := resp.Topics[0]
	if answer.ErrorCode != 0 && answer.ErrorMessage != nil {
		return fmt.Errorf("%w: %s", kerr.ErrorForCode(answer.ErrorCode), *answer.ErrorMessage)
	}
	return kerr.ErrorForCode(answer.ErrorCode)
}

// alter changes the topic's settings. "key=value" sets a key, and a bare "key" deletes it.
func (p *topic) alter(settings ...string) error {
	return alterationError(p.admin.AlterTopicConfigs(kit.Context(p.t), alterations(settings), p.name))
}

func (p *topic) newRecords(n int, text string) []*kgo.Record {
	records := make([]*kgo.Record, n)
	for i := range records {
		number := len(p.records) + i
		value := fmt.Appendf(nil, "%s %d ", text, number)
		value = append(value, bytes.Repeat([]byte{'.'}, valueBytes-len(value))...)
		records[i] = &kgo.Record{Value: value, Timestamp: p.began.Add(time.Duration(number) * time.Second)}
	}
	return records
}

// fill produces n records in batches of two. It sends one batch at a time, so that the segments end
// at the same offsets in every run.
func (p *topic) fill(n int) {
	p.t.Helper()
	records := p.newRecords(n, p.name)
	for batch := range slices.Chunk(records, 2) {
		result := kgo.AbortingFirstErrPromise(p.client)
		for _, r := range batch {
			p.client.Produce(kit.Context(p.t), r, result.Promise())
		}
		kit.Must(p.t, errors.Join(p.client.Flush(kit.Context(p.t)), result.Err()))
	}
	p.records = append(p.records, records...)
}

// offload writes several segments, and waits until all but the last exist only in the remote store.
// It returns the leader's local log start offset.
func (p *topic) offload() int64 {
	p.t.Helper()
	p.fill(someSegments)
	return p.awaitOffloaded()
}

func (p *topic) awaitOffloaded() int64 {
	p.t.Helper()
	return p.awaitOffset("the local start", earliestLocal, p.offset(latest)-perSegment)
}

// lookUp sends ListOffsets for a timestamp to the partition's leader.
func (p *topic) lookUp(timestamp int64) (kmsg.ListOffsetsResponseTopicPartition, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}
	resp, err := req.RequestWith(kit.Context(p.t), p.client)
	if err != nil {
		return kmsg.ListOffsetsResponseTopicPartition{}, err
	}
	answer := resp.Topics[0].Partitions[0]
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

func (p *topic) offset(timestamp int64) int64 {
	p.t.Helper()
	return p.awaitOffset("an offset", timestamp, -1)
}

// awaitOffset polls ListOffsets for a timestamp until the offset is at least the given minimum, and
// returns that offset.
func (p *topic) awaitOffset(what string, timestamp, minimum int64) (offset int64) {
	p.t.Helper()
	kit.Eventually(p.t, func() error {
		answer, err := p.lookUp(timestamp)
		offset = answer.Offset
		if err == nil && offset < minimum {
			err = fmt.Errorf("%s of %s is %d, want at least %d", what, p.name, offset, minimum)
		}
		return err
	})
	return offset
}

func (p *topic) wantOffset(what string, timestamp, want int64) {
	p.t.Helper()
	if got := p.offset(timestamp); got != want {
		p.t.Errorf("%s is %d, want %d", what, got, want)
	}
}

func (p *topic) read(options ...kgo.Opt) []*kgo.Record {
	p.t.Helper()
	end := p.records[len(p.records)-1].Offset + 1
	return kit.ReadPartition(p.t, p.c.seed(), p.name, 0, end, slices.Concat(p.c.login, options)...)
}

// wantRecordsFrom consumes the topic, and checks that it contains exactly the records from the
// given offset on.
func (p *topic) wantRecordsFrom(start int64) {
	p.t.Helper()
	kit.SameRecords(p.t, p.records[start:], p.read())
}

// fetch sends one Fetch to a broker, and returns the size of the records.
func (p *topic) fetch(broker int32, offset int64) (int, error) {
	topics, err := p.admin.ListTopics(kit.Context(p.t), p.name)
	if err != nil {
		return 0, err
	}
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.FetchOffset = offset
	wanted.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.SessionEpoch = -1
	req.MinBytes = 1
	req.MaxWaitMillis = 100
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.name, TopicID: topics[p.name].ID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	resp, err := req.RequestWith(kit.Context(p.t), p.client.Broker(int(broker)))
	if err != nil {
		return 0, err
	}
	if resp.ErrorCode != 0 || len(resp.Topics) == 0 {
		return 0, kerr.ErrorForCode(resp.ErrorCode)
	}
	answer := resp.Topics[0].Partitions[0]
	return len(answer.RecordBatches), kerr.ErrorForCode(answer.ErrorCode)
}

// awaitFetch waits until a broker returns records for an offset.
func (p *topic) awaitFetch(broker int32, offset int64) {
	p.t.Helper()
	kit.Eventually(p.t, func() error {
		size, err := p.fetch(broker, offset)
		if err == nil && size == 0 {
			err = fmt.Errorf("broker %d has no records at offset %d", broker, offset)
		}
		return err
	})
}

// awaitPartition waits until the metadata of the partition fulfils a condition.
func (p *topic) awaitPartition(what string, holds func(kadm.PartitionDetail) bool) {
	p.t.Helper()
	kit.Eventually(p.t, func() error {
		topics, err := p.admin.ListTopics(kit.Context(p.t), p.name)
		if partition := topics[p.name].Partitions[0]; err == nil && !holds(partition) {
			err = fmt.Errorf("waited in vain until %s: %+v", what, partition)
		}
		return err
	})
}

// reassign moves the partition to the given brokers, and waits until they are all in sync.
func (p *topic) reassign(replicas ...int32) {
	p.t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(p.name, 0, replicas)
	resp, err := p.admin.AlterPartitionAssignments(kit.Context(p.t), req)
	kit.Must(p.t, errors.Join(err, resp.Error()))
	p.awaitPartition("the reassignment has ended", func(d kadm.PartitionDetail) bool {
		return slices.Equal(d.Replicas, replicas) && len(d.ISR) == len(replicas)
	})
}

// segmentFiles returns the segments of the partition on a broker.
func (p *topic) segmentFiles(broker int32) []string {
	dir := p.c.broker(broker).Dir
	var all []string
	for _, pattern := range []string{dir + "/*", dir + "*"} {
		files, err := filepath.Glob(filepath.Join(pattern, p.name+"-0", "*.log"))
		kit.Must(p.t, err)
		all = append(all, files...)
	}
	return all
}

// firstOnDisk returns the base offset of the first segment on a broker, or -1.
func (p *topic) firstOnDisk(broker int32) int64 {
	files := p.segmentFiles(broker)
	if len(files) == 0 {
		return -1
	}
	return p.baseOffset(files[0])
}

// baseOffset returns the offset with which the name of a file or an object begins.
func (p *topic) baseOffset(path string) int64 {
	base, err := strconv.ParseInt(filepath.Base(path)[:20], 10, 64)
	kit.Must(p.t, err)
	return base
}

// awaitObjects waits until the bucket has three objects per segment of the topic, and the oldest
// segment's base offset satisfies the predicate. That offset is -1 if there are no objects.
func (p *topic) awaitObjects(what string, fits func(first int64) bool) {
	p.t.Helper()
	kit.Eventually(p.t, func() error {
		keys := p.c.store.keys(p.t, p.name)
		slices.Sort(keys)
		first := int64(-1)
		if len(keys) > 0 {
			first = p.baseOffset(keys[0])
		}
		if len(keys)%3 != 0 || !fits(first) {
			return fmt.Errorf("waited in vain until %s: %q", what, keys)
		}
		return nil
	})
}

func (p *topic) awaitNoObjects() {
	p.t.Helper()
	p.awaitObjects("the objects are deleted", func(first int64) bool { return first < 0 })
}
