package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errNotLeader is the cause of a Produce request that a leaderOnlyConn has kept back.
var errNotLeader = errors.New("the broker does not lead the partition")

const (
	// maxPause is how long a broker's answer counts on an idle connection. A connection that is
	// busy or may have a backlog does not ask again, because the records would have to wait. It
	// learns of a change when the broker refuses records, which are then lost, as in Kafka.
	maxPause = time.Second
	// timePerByte estimates how long a backlog may last. It stands for a quota of only 1 kB/s.
	timePerByte = time.Millisecond
	// backlogTimeout is how long an answer may take behind a backlog. Giving up means a new
	// connection, whose records would overtake the backlog.
	backlogTimeout = time.Minute
	// maxIdleWithoutAcks is Kafka's default of connections.max.idle.ms. The client library's own
	// default is so short that it would replace connections that still have a backlog.
	maxIdleWithoutAcks = 9 * time.Minute
)

// toLeadersOnly wraps dial for a producer with acks=0. The timeout is that of a request.
func toLeadersOnly(dial dialFunc, timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return newLeaderOnlyConn(conn, address, timeout), nil
	}
}

// leaderOnlyConn sends the records of a partition only after its broker has said, on this
// connection, that it leads the partition.
//
// A producer with acks=0 gets no errors. Instead, a broker that refuses records closes the
// connection. Kafka's producer then reads the metadata again, and keeps the records of a partition
// that has no leader. By itself, our client library would reconnect to the last leader that it
// knows, and lose all records there.
//
// If Write fails, the library keeps the request's batches in their order, and reads the metadata.
// It sends those of each partition again once that partition has a leader. It also closes the
// connection. If the broker has answered, the next connection cannot overtake this one: a broker
// handles the requests of a connection in order, so it has handled all earlier records.
type leaderOnlyConn struct {
	net.Conn
	address string
	timeout time.Duration

	// observer sends the questions, which are Metadata requests, and decodes the answers. The
	// library reads the answers from the connection, and drops them, as it drops all that arrives
	// at a producer with acks=0.
	observer *observedConn
	answers  chan *kmsg.MetadataResponse
	closed   chan struct{}
	closing  sync.Once

	// Only Write uses the remaining fields.
	produce kmsg.ProduceRequest
	led     map[producedPartition]bool
	// idleFrom is the time by which the broker has probably read all records.
	idleFrom time.Time
}

// producedPartition identifies a partition as a Produce request does: by the id of its topic from
// version 13, and by the name before.
type producedPartition struct {
	topic string
	id    [16]byte
	index int32
}

func newLeaderOnlyConn(conn net.Conn, address string, timeout time.Duration) *leaderOnlyConn {
	c := &leaderOnlyConn{
		Conn:    conn,
		address: address,
		timeout: timeout,
		answers: make(chan *kmsg.MetadataResponse, 1),
		closed:  make(chan struct{}),
		led:     map[producedPartition]bool{},
	}
	c.observer = &observedConn{Conn: conn, maxBytes: maxResponseBytes, observe: func(resp kmsg.Response) {
		// This never blocks: each question gets one answer, and only one question is open.
		c.answers <- resp.(*kmsg.MetadataResponse)
	}}
	return c
}

func (c *leaderOnlyConn) Read(b []byte) (int, error) { return c.observer.Read(b) }

func (c *leaderOnlyConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Write sends a request. The client library writes exactly one request per call.
func (c *leaderOnlyConn) Write(frame []byte) (int, error) {
	header, body, err := wire.ReadRequestHeader(frame[min(sizeBytes, len(frame)):])
	if err != nil || !c.decodeProduce(header, body) {
		return c.Conn.Write(frame)
	}
	if err := c.confirmLeader(header); err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(frame)
	backlog := max(0, time.Until(c.idleFrom)) + time.Duration(n)*timePerByte
	// A longer estimate is of no use, because the library replaces an idle connection by then.
	c.idleFrom = time.Now().Add(min(backlog, maxIdleWithoutAcks))
	return n, err
}

// confirmLeader returns an error if the records of c.produce must be kept back.
func (c *leaderOnlyConn) confirmLeader(produce wire.RequestHeader) error {
	if time.Since(c.idleFrom) > maxPause {
		clear(c.led)
	}
	if c.leadsAll() {
		return nil
	}
	if err := c.ask(produce); err != nil {
		return err
	}
	if err := c.awaitAnswer(); err != nil {
		return err
	}
	if !c.leadsAll() {
		return errNotLeader
	}
	// The wait has used up time that the library has allowed for the write.
	return c.SetWriteDeadline(time.Now().Add(c.timeout))
}

// awaitAnswer learns from the answer to the open question.
//
// No records may follow a question without an answer. If the tool ended meanwhile, the answer would
// reset the closed connection, and the broker would never read these records.
func (c *leaderOnlyConn) awaitAnswer() error {
	timeout := c.timeout
	if time.Until(c.idleFrom) > 0 {
		timeout = max(timeout, backlogTimeout)
	}
	select {
	case answer := <-c.answers:
		c.idleFrom = time.Now()
		c.learn(answer)
		return nil
	case <-c.closed:
		return net.ErrClosed
	case <-time.After(timeout):
		_ = c.Close() // A late answer must not be taken for that of another question.
		return fmt.Errorf("the broker at %s did not answer within %v", c.address, timeout)
	}
}

// decodeProduce reports whether a request is a Produce, and decodes it into c.produce. It leaves
// out the versions before Kafka 0.11, because a question could make such a broker create the topic.
func (c *leaderOnlyConn) decodeProduce(header wire.RequestHeader, body []byte) bool {
	if kmsg.Key(header.Key) != kmsg.Produce || header.Version < 3 {
		return false
	}
	c.produce.Version = header.Version
	var err error
	if c.produce.IsFlexible() {
		if body, err = wire.SkipTags(body); err != nil {
			return false
		}
	}
	_, err = wire.DecodeProduce(&c.produce, body)
	return err == nil
}

func (c *leaderOnlyConn) usesTopicIDs() bool { return c.produce.Version >= 13 }

func (c *leaderOnlyConn) partition(topic string, id [16]byte, index int32) producedPartition {
	if c.usesTopicIDs() {
		return producedPartition{id: id, index: index}
	}
	return producedPartition{topic: topic, index: index}
}

// leadsAll reports whether the broker has said that it leads each partition of c.produce.
func (c *leaderOnlyConn) leadsAll() bool {
	for _, t := range c.produce.Topics {
		for _, p := range t.Partitions {
			if !c.led[c.partition(t.Topic, t.TopicID, p.Partition)] {
				return false
			}
		}
	}
	return true
}

// ask requests the broker's metadata of the topics of c.produce. It borrows the correlation id of
// that request, which no answer will carry.
func (c *leaderOnlyConn) ask(produce wire.RequestHeader) error {
	// Every broker that knows the version of the Produce request also knows this version.
	question := &kmsg.MetadataRequest{Version: 4}
	for _, t := range c.produce.Topics {
		topic := kmsg.MetadataRequestTopic{Topic: &t.Topic}
		if c.usesTopicIDs() {
			question.Version = 12
			topic = kmsg.MetadataRequestTopic{TopicID: t.TopicID}
		}
		question.Topics = append(question.Topics, topic)
	}
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID(produce.ClientID))
	_, err := c.observer.Write(format.AppendRequest(nil, question, produce.CorrelationID))
	return err
}

// learn records which partitions the broker leads.
func (c *leaderOnlyConn) learn(answer *kmsg.MetadataResponse) {
	isThisBroker := map[int32]bool{}
	for _, b := range answer.Brokers {
		isThisBroker[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) == c.address
	}
	for _, t := range answer.Topics {
		var name string
		if t.Topic != nil {
			name = *t.Topic
		}
		for _, p := range t.Partitions {
			c.led[c.partition(name, t.TopicID, p.Partition)] = isThisBroker[p.Leader]
		}
	}
}
