package operators

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topic is a topic, and the records that the cluster has acknowledged for it.
type topic struct {
	t       *testing.T
	name    string
	records [][]*kgo.Record // by partition
}

// createTopic creates a topic, writes records to it, and waits until all replicas have them. The
// assignment has the format of kafka-topics, such as "1:2:3,2:3:1". Each config is "key=value".
func createTopic(t *testing.T, via *node, name, assignment string, config ...string) *topic {
	t.Helper()
	wanted := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, replicas := range strings.Split(assignment, ",") {
		partition := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i)}
		for text := range strings.SplitSeq(replicas, ":") {
			id, err := strconv.Atoi(text)
			kit.Must(t, err)
			partition.Replicas = append(partition.Replicas, int32(id))
		}
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, partition)
	}
	for _, line := range config {
		key, value, _ := strings.Cut(line, "=")
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	client := clientOf(t, via)
	defer client.Close()
	kit.Eventually(t, func() error {
		resp, err := (&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{wanted}, TimeoutMillis: 30_000}).RequestWith(
			kit.Context(t), client)
		if err != nil || resp.Topics[0].ErrorCode == kerr.TopicAlreadyExists.Code {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
	created := &topic{t: t, name: name, records: make([][]*kgo.Record, len(wanted.ReplicaAssignment))}
	created.awaitInSync(via)
	created.write(via)
	return created
}

func clientOf(t *testing.T, via *node, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	return kit.Client(t, via.addr, append(options, kgo.MetadataMinAge(10*time.Millisecond))...)
}

// partitions returns the given partitions, or all if none is given.
func (tp *topic) partitions(some []int32) []int32 {
	if len(some) > 0 {
		return some
	}
	var all []int32
	for i := range tp.records {
		all = append(all, int32(i))
	}
	return all
}

// write produces 20 records to each of the given partitions, or to all if none is given. Each call
// uses a new idempotent producer.
func (tp *topic) write(via *node, partitions ...int32) {
	tp.t.Helper()
	var records []*kgo.Record
	for _, p := range tp.partitions(partitions) {
		for range 20 {
			r := &kgo.Record{Topic: tp.name, Partition: p, Value: fmt.Appendf(nil, "record %d of %s-%d", len(tp.records[p]), tp.name, p)}
			tp.records[p] = append(tp.records[p], r)
			records = append(records, r)
		}
	}
	client := clientOf(tp.t, via, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	kit.Produce(tp.t, client, records...)
}

// expect checks that a consumer gets exactly the acknowledged records of the given partitions, or
// of all.
func (tp *topic) expect(via *node, partitions ...int32) {
	tp.t.Helper()
	client := clientOf(tp.t, via)
	defer client.Close()
	for _, p := range tp.partitions(partitions) {
		want := tp.records[p]
		kit.Eventually(tp.t, func() error {
			ends, err := kadm.NewClient(client).ListEndOffsets(kit.Context(tp.t), tp.name)
			if end, found := ends.Lookup(tp.name, p); !found || end.Offset != int64(len(want)) {
				return errors.Join(fmt.Errorf("%s-%d ends at %+v, want offset %d", tp.name, p, end, len(want)), err)
			}
			return nil
		})
		kit.SameRecords(tp.t, want, kit.ReadPartition(tp.t, via.addr, tp.name, p, int64(len(want))))
	}
}

// expectWorking checks that the topic has all its records, and takes new ones.
func (tp *topic) expectWorking(via *node) {
	tp.t.Helper()
	tp.expect(via)
	tp.write(via)
	tp.expect(via)
}

// awaitState polls the given broker's metadata until the predicate is true for each listed
// partition. If no partition is listed, it checks them all.
func (tp *topic) awaitState(via *node, what string, holds func(kmsg.MetadataResponseTopicPartition) bool, partitions ...int32) {
	tp.t.Helper()
	client := clientOf(tp.t, via)
	defer client.Close()
	kit.Eventually(tp.t, func() error {
		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &tp.name}}}
		resp, err := req.RequestWith(kit.Context(tp.t), client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		got := resp.Topics[0].Partitions
		for _, p := range tp.partitions(partitions) {
			if !slices.ContainsFunc(got, func(state kmsg.MetadataResponseTopicPartition) bool {
				return state.Partition == p && holds(state)
			}) {
				return fmt.Errorf("%s-%d is not %s: %+v", tp.name, p, what, got)
			}
		}
		return nil
	})
}

func (tp *topic) awaitInSync(via *node) {
	tp.t.Helper()
	tp.awaitState(via, "in sync", func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader >= 0 && len(p.ISR) == len(p.Replicas)
	})
}

func (tp *topic) awaitOffline(via *node, partitions ...int32) {
	tp.t.Helper()
	tp.awaitState(via, "offline", func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }, partitions...)
}
