package load

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
)

// The Java consumer's defaults.
const (
	commitInterval      = 5 * time.Second
	partitionFetchBytes = 1 << 20
)

// sessionConsumer is a consumer of a Traffic. It has a fetch session with each leader, and commits
// the offsets that have moved. Its partitions are fixed, so it does not join its group and sends no
// heartbeats.
type sessionConsumer struct {
	ledger     *ledger
	group      int
	partitions []Partition
	positions  map[Partition]*position
}

type position struct {
	next      atomic.Int64
	committed int64
}

func (t *Traffic) startConsumer(group, member int) error {
	c := &sessionConsumer{ledger: t.ledger, group: group, positions: map[Partition]*position{}}
	for i := member; i < len(t.Partitions); i += t.Members {
		c.partitions = append(c.partitions, t.Partitions[i])
		c.positions[t.Partitions[i]] = &position{}
	}
	// Stagger the consumers' commits over the commit interval, so that every measurement period
	// includes about as many commits.
	first := commitInterval * time.Duration(member*t.Groups+group+1) / time.Duration(t.Groups*t.Members)
	if err := t.startCommits(c, first); err != nil {
		return err
	}
	for leader, led := range byLeader(c.partitions) {
		conn, err := Open(t.ctx, DialTCP, leader)
		if err != nil {
			return err
		}
		req := newFetch()
		req.SessionEpoch = 0
		for _, p := range led {
			addToFetch(req, p, 0, partitionFetchBytes)
		}
		fetch := NewQuery(req, func(resp *kmsg.FetchResponse) error { return c.fetched(leader, req, resp) })
		t.repeat(func() error { return conn.Ask(fetch) })
	}
	return nil
}

// fetched takes the batches of a response, and turns req into the session's next request.
func (c *sessionConsumer) fetched(leader string, req *kmsg.FetchRequest, resp *kmsg.FetchResponse) error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	if resp.SessionID == 0 {
		return errors.New("the broker gives no fetch session")
	}
	req.SessionID = resp.SessionID
	req.SessionEpoch++
	req.Topics = req.Topics[:0]
	for _, topic := range resp.Topics {
		for _, answer := range topic.Partitions {
			if err := partitionError(topic.Topic, answer.Partition, answer.ErrorCode); err != nil {
				return err
			}
			if len(answer.RecordBatches) == 0 {
				continue
			}
			p := Partition{topic.Topic, answer.Partition, leader}
			if err := c.consume(p, answer.RecordBatches); err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Index, err)
			}
			addToFetch(req, p, c.positions[p].next.Load(), partitionFetchBytes)
		}
	}
	return nil
}

func (c *sessionConsumer) consume(p Partition, batches []byte) error {
	at := c.positions[p]
	if at == nil {
		return errors.New("records that were not asked for")
	}
	for {
		b, rest, err := record.Next(batches)
		if errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := b.CheckCRC(); err != nil {
			return err
		}
		if want := at.next.Load(); b.BaseOffset() != want {
			return fmt.Errorf("offset %d in place of %d", b.BaseOffset(), want)
		}
		if err := c.ledger.delivered(delivery{batchID{b.ProducerID(), p.Index, b.BaseSequence()}, c.group}); err != nil {
			return err
		}
		at.next.Store(b.NextOffset())
		batches = rest
	}
}

// startCommits waits until the coordinator takes commits, and begins with the periodic ones after a
// pause.
func (t *Traffic) startCommits(c *sessionConsumer, pause time.Duration) error {
	addr, err := Coordinator(t.ctx, c.partitions[0].Leader, c.groupName())
	if err != nil {
		return err
	}
	conn, err := Open(t.ctx, DialTCP, addr)
	if err != nil {
		return err
	}
	if err := Await(t.ctx, func() error { return conn.Ask(c.commit(c.partitions)) }); err != nil {
		return err
	}
	t.repeat(func() error {
		if err := Sleep(t.ctx, pause); err != nil {
			return err
		}
		pause = commitInterval
		return conn.Ask(c.commit(c.moved()))
	})
	return nil
}

func (c *sessionConsumer) groupName() string { return fmt.Sprint("traffic-", c.group) }

// moved returns the partitions that were read since their last commit.
func (c *sessionConsumer) moved() (moved []Partition) {
	for _, p := range c.partitions {
		if at := c.positions[p]; at.next.Load() != at.committed {
			moved = append(moved, p)
		}
	}
	return moved
}

func (c *sessionConsumer) commit(partitions []Partition) Query {
	req := &kmsg.OffsetCommitRequest{Version: 8, Group: c.groupName(), Generation: -1}
	for _, run := range ByTopic(partitions) {
		topic := kmsg.OffsetCommitRequestTopic{Topic: run[0].Topic}
		for _, p := range run {
			at := c.positions[p]
			at.committed = at.next.Load()
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{
				Partition: p.Index, Offset: at.committed, LeaderEpoch: -1,
			})
		}
		req.Topics = append(req.Topics, topic)
	}
	return NewQuery(req, func(resp *kmsg.OffsetCommitResponse) error {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := partitionError(t.Topic, p.Partition, p.ErrorCode); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
