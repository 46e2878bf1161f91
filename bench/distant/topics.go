package distant

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// placement returns the replicas of a partition. The first replica leads.
type placement func(partition int32) []int32

// on puts each partition on the same brokers.
func on(replicas ...int32) placement { return func(int32) []int32 { return replicas } }

// spread lets the brokers lead in turn.
func spread(replicas int) placement {
	return func(partition int32) []int32 { return []int32{1, 2, 3, 1, 2}[partition%brokers:][:replicas] }
}

// topic is a topic of a case.
type topic struct {
	name       string
	partitions []load.Partition
}

// leaders returns the address of each partition's leader.
func (t topic) leaders() (addrs []string) {
	for _, p := range t.partitions {
		addrs = append(addrs, p.Leader)
	}
	return addrs
}

// adminTimeoutMs is the timeout of requests that may take minutes on a slow disk.
const adminTimeoutMs = 300_000

// oneRecord returns a batch with one record of 100 bytes.
func oneRecord() []byte { return load.Batch(1, 100, time.Now().UnixMilli()) }

// create creates a topic, and writes one record with acks=all to each partition. So each replica
// has its log and fetches when create returns. config has keys and values in turn.
func (r *run) create(partitions int, place placement, config ...string) (topic, error) {
	t, err := r.createEmpty(partitions, place, config...)
	if err != nil {
		return t, err
	}
	return t, load.WriteEach(r.ctx, t.partitions, oneRecord())
}

// createEmpty creates a topic, and waits until its leaders answer.
func (r *run) createEmpty(partitions int, place placement, config ...string) (topic, error) {
	r.topics++
	t := topic{name: fmt.Sprint("topic", r.topics)}
	wanted := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(partitions) {
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: place(p)})
		t.partitions = append(t.partitions, load.Partition{Topic: t.name, Index: p, Leader: r.addr(place(p)[0])})
	}
	for pair := range slices.Chunk(append([]string{"file.delete.delay.ms", "0"}, config...), 2) {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: adminTimeoutMs, Topics: []kmsg.CreateTopicsRequestTopic{wanted}}
	err := load.Ask(r.ctx, r.addr(1), load.NewQuery(req, func(resp *kmsg.CreateTopicsResponse) error {
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}))
	if err != nil {
		return t, err
	}
	r.created = append(r.created, t.name)
	_, err = load.Leaders(r.ctx, r.addr(1), []string{t.name}, partitions, len(place(0)))
	return t, err
}

// dropAll deletes the topics that the case has created so far, and waits until their files are
// gone.
func (r *run) dropAll() error {
	names := r.created
	r.created = nil
	return inParallel(len(names), func(i int) error { return r.Drop(r.ctx, harness.Topic{Name: names[i]}) })
}

// fill writes a batch to each partition, count times.
func (r *run) fill(t topic, batch []byte, count int) error {
	return inParallel(brokers, func(i int) error {
		led := slices.DeleteFunc(slices.Clone(t.partitions), func(p load.Partition) bool { return p.Leader != r.Addrs()[i] })
		if len(led) == 0 {
			return nil
		}
		c, err := r.open(led[0].Leader)
		for n := 0; n < count && err == nil; n++ {
			err = c.Ask(load.Write(batch, led...))
		}
		return err
	})
}

// reassign begins to move all partitions of a topic to the given brokers.
func (r *run) reassign(t topic, replicas ...int32) error {
	moved := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: t.name}
	for _, p := range t.partitions {
		moved.Partitions = append(moved.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.Index, Replicas: replicas})
	}
	req := &kmsg.AlterPartitionAssignmentsRequest{
		TimeoutMillis: adminTimeoutMs, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{moved},
	}
	return load.Ask(r.ctx, r.addr(1), load.NewQuery(req, func(resp *kmsg.AlterPartitionAssignmentsResponse) error {
		err := kerr.ErrorForCode(resp.ErrorCode)
		for _, answered := range resp.Topics {
			for _, p := range answered.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return err
	}))
}

// awaitISR waits until a broker says that it leads all partitions of a topic, each with a number of
// replicas in sync.
func (r *run) awaitISR(t topic, leader int32, inSync int) error {
	c, err := r.open(r.addr(leader))
	if err != nil {
		return err
	}
	defer c.Close()
	ready := 0
	req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	count := load.NewQuery(req, func(resp *kmsg.MetadataResponse) error {
		ready = 0
		for _, p := range resp.Topics[0].Partitions {
			if p.Leader == leader && len(p.ISR) == inSync {
				ready++
			}
		}
		return nil
	})
	err = r.poll(func() (bool, error) {
		err := c.Ask(count)
		return ready == len(t.partitions), err
	})
	if err != nil {
		return fmt.Errorf("broker %d leads %d of %d partitions with %d replicas in sync: %w", leader, ready, len(t.partitions), inSync, err)
	}
	return nil
}

// poll calls done until it returns true or an error. The pauses add about 1 % to a measured time,
// and keep a long wait from loading the brokers.
func (r *run) poll(done func() (bool, error)) error {
	for began := time.Now(); ; {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := load.Sleep(r.ctx, 5*time.Millisecond+time.Since(began)/100); err != nil {
			return err
		}
	}
}

// sizeOn returns the bytes of a topic's logs on the broker at the other end of a connection.
func sizeOn(c *load.Conn, t topic) (bytes int64, err error) {
	wanted := kmsg.DescribeLogDirsRequestTopic{Topic: t.name}
	for _, p := range t.partitions {
		wanted.Partitions = append(wanted.Partitions, p.Index)
	}
	req := &kmsg.DescribeLogDirsRequest{Version: 4, Topics: []kmsg.DescribeLogDirsRequestTopic{wanted}}
	err = c.Ask(load.NewQuery(req, func(resp *kmsg.DescribeLogDirsResponse) error {
		for _, dir := range resp.Dirs {
			for _, described := range dir.Topics {
				for _, p := range described.Partitions {
					bytes += p.Size
				}
			}
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}))
	return bytes, err
}
