package nodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// producer is an idempotent producer with acks=all. It gets a new producer id after every few
// records and after each error.
//
// That exposes a producer id that is allocated twice. The log still has the low sequence numbers of
// the id's first user, so it drops the second user's record as a duplicate. The test then reports a
// lost record.
type producer struct {
	world  *world
	client *client
	name   string // makes its records unique
	sent   int
	key    []byte // the key of every record, used only as padding

	id         int64 // the producer id; -1 if a new id is needed
	epoch      int16
	sequences  map[partitionName]int32
	topicNames map[[16]byte]string // by id
}

func (w *world) newProducer(name string) *producer {
	return &producer{world: w, client: w.newClient(), name: name, id: -1, topicNames: map[[16]byte]string{}}
}

// restart makes the producer ask for a new id.
func (p *producer) restart() { p.id = -1 }

// write produces one record to the partition's leader according to the metadata in v. If the record
// is acknowledged, write adds it to the records that the cluster must keep.
func (p *producer) write(v view, name partitionName) error {
	addr, epoch, err := v.leader(name)
	if err != nil {
		return err
	}
	if former := p.topicNames[v.topicIDs[name.topic]]; former != "" && former != name.topic {
		// The topic was deleted and then restored under a new name. Its logs still have this
		// producer's sequence numbers, so the producer needs a new id to start from 0.
		p.restart()
	}
	if p.id < 0 {
		if err := p.begin(addr); err != nil {
			return err
		}
	}
	p.topicNames[v.topicIDs[name.topic]] = name.topic
	p.sent++
	value := fmt.Sprintf("%s%d", p.name, p.sent)
	destructions := p.world.ledger.destructionCount()
	sentAt := time.Now()
	offset, err := p.produce(addr, name, value)
	if err != nil {
		p.restart()
		return fmt.Errorf("writing to %v: %w", name, err)
	}
	p.sequences[name]++
	acked := &ackedRecord{value: value, offset: offset, producerID: p.id, sentAt: sentAt}
	if !p.world.ledger.acknowledge(name, acked, destructions) {
		return nil
	}
	p.world.logf("%s acknowledges record %s at offset %d of %v (producer id %d)", addr, value, offset, name, p.id)
	if p.client.leads(addr, name, epoch) {
		p.world.checkPartitionLeader(name, epoch, addr, acked)
	}
	return nil
}

func (p *producer) begin(addr string) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	resp, err := ask[*kmsg.InitProducerIDResponse](p.client, addr, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("asking for a producer id: %w", err)
	}
	p.world.checkProducerID(resp.ProducerID)
	p.id = resp.ProducerID
	p.epoch = resp.ProducerEpoch
	p.sequences = map[partitionName]int32{}
	return nil
}

func (p *producer) produce(addr string, name partitionName, value string) (offset int64, err error) {
	batch := newBatch(&record.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: p.sequences[name]}, false, p.key, value)
	return p.client.produce(addr, produceRequest(name, -1, batch))
}

// newBatch returns a batch of one record.
func newBatch(by *record.Producer, transactional bool, key []byte, value string) []byte {
	batch := record.NewBuilder(record.BuilderOptions{Producer: by, Transactional: transactional})
	batch.Append(time.Now().UnixMilli(), key, []byte(value))
	return batch.Build()
}

func produceRequest(name partitionName, acks int16, batch []byte) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version = 9
	req.Acks = acks
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: name.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: name.index, Records: batch}}},
	}
	return req
}

func (c *client) produce(addr string, req *kmsg.ProduceRequest) (offset int64, err error) {
	resp, err := ask[*kmsg.ProduceResponse](c, addr, req)
	if err != nil {
		return 0, err
	}
	got := resp.Topics[0].Partitions[0]
	return got.BaseOffset, kerr.ErrorForCode(got.ErrorCode)
}

// writeToAll writes a record to each partition, as a new producer. It goes on after an error.
func (p *producer) writeToAll(v view) error {
	p.restart()
	var errs []error
	for _, name := range p.world.ledger.partitions() {
		errs = append(errs, p.write(v, name))
	}
	return errors.Join(errs...)
}

// keepWriting writes to any partition through any broker, a few times a second, until ctx ends.
func (p *producer) keepWriting(ctx context.Context, random *rand.Rand) {
	for clock.Sleep(ctx, time.Duration(random.Int64N(int64(time.Second)))) {
		// Draw the same number of random values in each round, so that the cluster's behavior does
		// not affect later rounds.
		server, partition, restarts := random.Uint32(), random.Uint32(), random.Uint32()%3 == 0
		servers, partitions := p.world.bootstrap.list(), p.world.ledger.partitions()
		if len(servers) == 0 || len(partitions) == 0 {
			continue
		}
		if restarts {
			p.restart()
		}
		if v, err := p.client.describe(servers[server%uint32(len(servers))]); err == nil {
			// Errors can be ignored, because the simulation checks only acknowledged records.
			_ = p.write(v, partitions[partition%uint32(len(partitions))])
		}
	}
}
