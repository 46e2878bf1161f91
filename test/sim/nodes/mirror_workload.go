package nodes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// workload is the clients of one site: an idempotent producer, a producer of compressed batches, a
// transactional producer, and a group that reads all records and commits its position.
type workload struct {
	site         *site
	random       *rand.Rand
	producer     *producer
	transactions *application
	isOpen       bool // a transaction has records, and has not ended
	partitions   atomic.Pointer[[]partitionName]
	stop         context.CancelFunc
	stopped      chan struct{}
}

func (s *site) newWorkload(topics []*topic) *workload {
	l := &workload{site: s, random: rand.New(rand.NewPCG(s.random.Uint64(), 0))}
	l.producer = s.newProducer(fmt.Sprint("w", s.history.end(), "-"))
	l.transactions = &application{world: s.world, topic: topics[0], key: []byte("t"), client: s.newGroupClient(s.clientPort, l.random)}
	l.transactions.bumpsEpoch = !s.onZooKeeper() && l.random.IntN(2) == 0
	l.setTopics(topics)
	return l
}

func (l *workload) setTopics(topics []*topic) {
	var names []partitionName
	for _, t := range topics {
		names = append(names, t.partitions()...)
	}
	l.partitions.Store(&names)
}

func (s *site) startWorkload(topics []*topic) {
	s.logf("start the clients of %v", s.brokers())
	l := s.newWorkload(topics)
	ctx, stop := context.WithCancel(s.failed)
	l.stop = stop
	l.stopped = make(chan struct{})
	s.load = l
	s.goroutines.Go(func() {
		defer close(l.stopped)
		for clock.Sleep(ctx, time.Duration(l.random.Int64N(int64(300*time.Millisecond)))) {
			l.step()
		}
	})
}

// stopWorkload stops the clients. A transaction may stay open.
func (s *site) stopWorkload() {
	if s.load == nil {
		return
	}
	s.logf("stop the clients of %v", s.brokers())
	s.load.stop()
	<-s.load.stopped
	s.load = nil
}

// step lets one client act. Errors can be ignored, because the checks begin with what the cluster
// has committed or acknowledged.
func (l *workload) step() {
	names := *l.partitions.Load()
	name := names[l.random.IntN(len(names))]
	choice := l.random.IntN(8)
	c := l.transactions.client
	v, err := c.client.describe(c.anyBroker())
	if err != nil {
		return
	}
	switch choice {
	case 0, 1, 2:
		l.write(v, name)
	case 3:
		l.writeBatch(v, name)
	case 4, 5:
		l.transact()
		name = l.transactions.partitions()[l.random.IntN(2)]
	}
	if l.site.observe(c.client, v, name) == nil && choice%2 == 0 {
		_ = commitPositionAt(c, name, l.site.logs.of(name).end)
	}
}

func (l *workload) anyKey() []byte { return fmt.Append(nil, "k", l.random.IntN(4)) }

func (l *workload) write(v view, name partitionName) {
	if l.random.IntN(3) == 0 {
		l.producer.restart()
	}
	l.producer.key = l.anyKey()
	_ = l.producer.write(v, name)
}

// writeBatch writes a batch of three records, one of which is a tombstone.
func (l *workload) writeBatch(v view, name partitionName) {
	addr, _, err := v.leader(name)
	if err != nil {
		return
	}
	batch := record.NewBuilder(record.BuilderOptions{Codec: record.Snappy})
	for _, value := range [][]byte{fmt.Append(nil, l.random.Uint64()), nil, fmt.Append(nil, l.random.Uint64())} {
		batch.Append(time.Now().UnixMilli(), l.anyKey(), value)
	}
	_, _ = l.producer.client.produce(addr, produceRequest(name, -1, batch.Build()))
}

// transact adds records to the transaction, or ends it.
func (l *workload) transact() {
	a := l.transactions
	err := a.initProducer()
	switch {
	case err != nil:
	case l.isOpen && l.random.IntN(3) > 0:
		l.isOpen = false
		err = a.end(l.random.IntN(4) > 0)
	default:
		l.isOpen = true
		err = a.writeRecords(l.random.IntN(1 << 30))
	}
	if err != nil {
		l.isOpen = false
		a.producer = nil
		clear(a.client.coordinators)
	}
}

// openTransaction ends the transaction that the clients have left open, and writes records in a new
// one.
func (s *site) openTransaction(topics []*topic) *application {
	a := s.newWorkload(topics).transactions
	number := s.random.IntN(1 << 30)
	s.await("no transaction begins", func() error {
		a.producer = nil
		clear(a.client.coordinators)
		if err := a.initProducer(); err != nil {
			return err
		}
		return a.writeRecords(number)
	})
	return a
}

// endTransactions aborts the transaction that the clients have left open.
func (s *site) endTransactions(topics []*topic) {
	a := s.newWorkload(topics).transactions
	s.await("the last transaction does not end", func() error {
		clear(a.client.coordinators)
		return a.initProducer()
	})
}

func commitPositionAt(c *groupClient, name partitionName, offset int64) error {
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition = name.index
	p.Offset = offset
	topics := []kmsg.OffsetCommitRequestTopic{{Topic: name.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	req := &kmsg.OffsetCommitRequest{Version: 9, Group: readersGroup, Generation: -1, Topics: topics}
	_, err := askCoordinator[*kmsg.OffsetCommitResponse](c, readersGroup, req)
	return err
}

// commitScope says which commits an OffsetFetch includes.
type commitScope bool

const (
	// replicatedCommits are those that all in-sync replicas of __consumer_offsets have.
	replicatedCommits commitScope = false
	// acceptedCommits are also those that still wait for a follower. Kafka's consumer starts from
	// these, because it asks for stable offsets.
	acceptedCommits commitScope = true
)

// positions returns the offsets that the group has committed.
func (s *site) positions(scope commitScope) (map[partitionName]int64, error) {
	group := kmsg.OffsetFetchRequestGroup{Group: readersGroup, MemberEpoch: -1}
	req := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{group}, RequireStable: scope == acceptedCommits}
	clear(s.admin.coordinators)
	resp, err := askCoordinator[*kmsg.OffsetFetchResponse](s.admin, readersGroup, req)
	if err != nil {
		return nil, err
	}
	offsets := map[partitionName]int64{}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			offsets[partitionName{t.Topic, p.Partition}] = p.Offset
		}
	}
	return offsets, nil
}

func (s *site) awaitPositions(scope commitScope) (offsets map[partitionName]int64) {
	s.await("the offsets of the group cannot be fetched", func() (err error) {
		offsets, err = s.positions(scope)
		return err
	})
	return offsets
}
