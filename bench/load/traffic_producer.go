package load

import (
	"math/rand/v2"
	"time"
)

const (
	maxInFlight = 5       // requests per connection, the most that idempotence allows
	maxWaiting  = 500_000 // the limit on due but unsent batches, over all producers
)

// pacedProducer is a producer that sends batches at the rate set by its Traffic workload.
type pacedProducer struct {
	traffic    *Traffic
	id         int64
	events     Events
	partitions []Partition
	sequences  map[int32]int32      // by partition
	pipelines  map[string]*pipeline // by leader
	random     *rand.Rand
	released   chan time.Time
	batch      []byte
}

// pipeline is a connection with several requests in flight.
type pipeline struct {
	conn *Conn
	// inFlight queues the unacknowledged batches. The goroutine that reads the responses has
	// already taken the oldest one.
	inFlight chan sentBatch
}

type sentBatch struct {
	query    Query
	released time.Time
}

func (t *Traffic) startProducer(partitions []Partition, events Events) error {
	p := &pacedProducer{
		traffic: t, events: events, partitions: partitions, sequences: map[int32]int32{}, pipelines: map[string]*pipeline{},
		random: rand.New(rand.NewPCG(uint64(len(t.producers)), 0)), released: make(chan time.Time, maxWaiting/t.Producers),
	}
	for leader := range byLeader(partitions) {
		conn, err := Open(t.ctx, DialTCP, leader)
		if err != nil {
			return err
		}
		pipe := &pipeline{conn, make(chan sentBatch, maxInFlight-1)}
		p.pipelines[leader] = pipe
		t.repeat(func() error { return p.receive(pipe) })
	}
	first := p.pipelines[partitions[0].Leader].conn
	if err := Await(t.ctx, func() error { return first.Ask(ProducerID(&p.id)) }); err != nil {
		return err
	}
	t.producers = append(t.producers, p)
	t.repeat(p.send)
	return nil
}

// send waits until the next batch is due, and sends it to a random partition.
func (p *pacedProducer) send() error {
	var released time.Time
	select {
	case released = <-p.released:
	case <-p.traffic.ctx.Done():
		return nil
	}
	to := p.partitions[p.random.IntN(len(p.partitions))]
	sequence := p.sequences[to.Index]
	p.sequences[to.Index] += int32(p.events.Count)
	p.traffic.ledger.expect(batchID{p.id, to.Index, sequence}, released)
	p.batch = p.events.appendBatch(p.batch[:0], released, p.id, sequence)
	query, pipe := Write(p.batch, to), p.pipelines[to.Leader]
	select {
	case pipe.inFlight <- sentBatch{query, released}:
		return pipe.conn.send(query.req)
	case <-p.traffic.ctx.Done():
		return nil
	}
}

// receive takes the next acknowledgement of a connection.
func (p *pacedProducer) receive(pipe *pipeline) error {
	var sent sentBatch
	select {
	case sent = <-pipe.inFlight:
	case <-p.traffic.ctx.Done():
		return nil
	}
	body, err := pipe.conn.receive()
	if err != nil {
		return err
	}
	if err := sent.query.checkReply(body); err != nil {
		return err
	}
	p.traffic.ledger.acknowledged(sent.released)
	return nil
}
