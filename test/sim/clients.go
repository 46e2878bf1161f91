package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// producer writes to one partition: with acks=all as an idempotent producer does, or else with
// acks=1 and no sequence.
type producer struct {
	c      *cluster
	id     int32 // the client's network id, and also its producer id
	topic  string
	index  int32
	acks   int16
	window int // the maximum number of batches in flight
	pause  time.Duration

	sequence int32
	batches  int // the number of batches created so far
	open     []*sending
	sent     int   // batches acknowledged
	highest  int32 // the highest acknowledged sequence number
	ended    bool
}

// sending is a batch that has not been acknowledged yet.
type sending struct {
	batch    []byte
	number   int
	sequence int32
	attempt  int
}

func (p *producer) start() { p.c.w.after(p.c.w.between(0, p.pause), p.tick) }

func (p *producer) tick() {
	// A broker remembers five batches per producer, so a batch waits until the fifth batch before
	// it is acknowledged. The first batch is sent alone, because a broker accepts any sequence
	// number from an unknown producer.
	window := p.window
	if p.sent == 0 {
		window = 1
	}
	if !p.ended && (len(p.open) == 0 || p.batches < p.open[0].number+window) {
		p.send(p.next())
	}
	p.c.w.after(p.c.w.between(p.pause/2, 2*p.pause), p.tick)
}

// next makes a batch of a few records.
func (p *producer) next() *sending {
	o := record.BuilderOptions{}
	if p.acks == replica.AcksAll {
		o.Producer = &record.Producer{ID: int64(p.id), BaseSequence: p.sequence}
	}
	b := record.NewBuilder(o)
	s := &sending{sequence: p.sequence, number: p.batches}
	p.batches++
	for range 1 + p.c.w.rnd.IntN(3) {
		value := fmt.Appendf(nil, "%d/%d/%s", p.id, p.sequence, bytes.Repeat([]byte{'x'}, p.c.w.rnd.IntN(300)))
		b.Append(epoch.Add(p.c.w.now).UnixMilli(), nil, value)
		p.sequence++
	}
	s.batch = b.Build()
	p.open = append(p.open, s)
	return s
}

func (p *producer) send(s *sending) {
	s.attempt++
	leader, _ := p.c.leaderOf(p.topic, p.index)
	if leader < 1 {
		p.c.w.after(200*time.Millisecond, func() { p.send(s) })
		return
	}
	batch := slices.Clone(s.batch) // the leader modifies the batch in place
	call(p.c.net, p.id, leader, "produce", requestTimeout, func(at *process, reply func(error)) {
		at.produce(p.topic, p.index, batch, p.acks, reply)
	}, func(answer error, err error) {
		if errors.Is(answer, log.ErrOutOfOrderSequence) && s.sequence < p.highest {
			// A later batch was acknowledged, so this one is in the log. After a restart the broker
			// remembers only the last batch of a producer, as Kafka does.
			answer = nil
		}
		if err = errors.Join(answer, err); err != nil {
			if p.c.w.log != nil {
				p.c.w.tracef("client %d: sequence %d, attempt %d: %v", p.id, s.sequence, s.attempt, err)
			}
			p.c.w.after(p.c.w.between(20*time.Millisecond, 200*time.Millisecond), func() { p.send(s) })
			return
		}
		p.sent++
		p.highest = max(p.highest, s.sequence)
		p.open = slices.DeleteFunc(p.open, func(o *sending) bool { return o == s })
	})
}

// produce handles a produce request as a broker does.
func (p *process) produce(topic string, index int32, batch []byte, acks int16, reply func(error)) {
	if p.reg.fenced {
		reply(replica.ErrUnknownPartition) // the listener is not open yet
		return
	}
	part, err := p.repl.Partition(topic, index)
	if err != nil {
		reply(err)
		return
	}
	sent := record.Batch(batch)
	info, err := part.Append(batch, acks, replica.NoEpoch, log.Client)
	if err != nil {
		reply(err)
		return
	}
	if acks != replica.AcksAll {
		reply(nil)
		return
	}
	a := ack{
		key: partitionKey{part.TopicID(), index}, leader: p.n.id, base: info.FirstOffset, last: info.LastOffset,
		epoch: info.LeaderEpoch, crc: sent.CRC(), producer: sent.ProducerID(), sequence: sent.BaseSequence(),
	}
	await := func() {
		part.AwaitCommit(info.LastOffset, info.LeaderEpoch, func(err error) {
			if err == nil {
				p.n.c.check.acked(a)
			}
			reply(err)
		})
	}
	// Simulate a request goroutine that stalls after the append, before it starts to wait for the
	// commit.
	if p.n.c.w.chance(p.n.c.o.SlowAwait) {
		p.after(p.n.c.w.between(0, 6*time.Second), "await commit", await)
	} else {
		await()
	}
}

// leaderOf returns a partition's leader and epoch according to some running node. The result may be
// stale.
func (c *cluster) leaderOf(topic string, index int32) (leader, epoch int32) {
	n := c.nodes[c.w.rnd.IntN(len(c.nodes))]
	if n.proc == nil || n.paused {
		return -1, -1
	}
	mp := n.proc.ctrl.Image().Partition(topic, index)
	if mp == nil {
		return -1, -1
	}
	return mp.Leader, mp.LeaderEpoch
}

// consumer reads one partition from its start on, for ever.
type consumer struct {
	c      *cluster
	id     int32
	topic  string
	index  int32
	offset int64
	epoch  int32 // newest leader epoch that it has heard of (KIP-320)
}

func (r *consumer) start() { r.c.w.after(r.c.w.between(0, 100*time.Millisecond), r.poll) }

func (r *consumer) poll() {
	leader, epoch := r.c.leaderOf(r.topic, r.index)
	if leader < 1 || epoch < r.epoch {
		r.c.w.after(200*time.Millisecond, r.poll)
		return
	}
	r.epoch = epoch
	body := r.request()
	serve := func(p *process, reply func(kmsg.Response)) {
		if p.reg.fenced {
			reply(body.ResponseKind())
			return
		}
		p.server.serve(nil, body, reply)
	}
	call(r.c.net, r.id, leader, "consume", requestTimeout, serve, func(resp kmsg.Response, err error) {
		if err == nil {
			r.take(resp.(*kmsg.FetchResponse), leader)
		}
		r.c.w.after(r.c.w.between(20*time.Millisecond, 200*time.Millisecond), r.poll)
	})
}

// request returns a Fetch request without a session. Its maximum wait is 0, 100 or 200 ms, at
// random.
func (r *consumer) request() *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = r.index
	p.FetchOffset = r.offset
	p.CurrentLeaderEpoch = r.epoch
	p.PartitionMaxBytes = 4096
	body := kmsg.NewPtrFetchRequest()
	body.Version = 12
	body.ReplicaID = -1
	body.SessionEpoch = -1
	body.MinBytes = 1
	body.MaxBytes = p.PartitionMaxBytes
	body.MaxWaitMillis = 100 * r.c.w.rnd.Int32N(3)
	body.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return body
}

// take checks the records of a response, and advances the consumer past them.
func (r *consumer) take(resp *kmsg.FetchResponse, leader int32) {
	if len(resp.Topics) == 0 {
		return
	}
	switch p := &resp.Topics[0].Partitions[0]; p.ErrorCode {
	case kerr.OffsetOutOfRange.Code:
		r.c.w.failf("a consumer of %s-%d at %d: node %d says that the offset is out of range", r.topic, r.index, r.offset, leader)
	case 0:
		t := r.c.check.image.Topic(r.topic)
		r.offset = r.c.check.read(r.c.check.partitions[partitionKey{t.ID, r.index}], p.RecordBatches, r.offset)
	}
}
