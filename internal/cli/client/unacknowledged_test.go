package client

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// askedBroker is the other end of a leaderOnlyConn. It is the broker 1.
type askedBroker struct {
	t        *testing.T
	producer *leaderOnlyConn
	// leaders has the leader of each partition of the topic. Without any, the broker is silent.
	leaders []int32
	// delay is how long the broker takes for an answer.
	delay    time.Duration
	records  []byte // of each partition in a Produce request
	requests []string
}

var ordersID = [16]byte{7}

func newAskedBroker(t *testing.T, leaders ...int32) *askedBroker {
	near, far := net.Pipe()
	b := &askedBroker{t: t, producer: newLeaderOnlyConn(near, "[::1]:9092", time.Second), leaders: leaders}
	t.Cleanup(func() { b.producer.Close() })
	go b.serve(far)
	go func() { _, _ = io.Copy(io.Discard, b.producer) }() // This is what the client library does.
	return b
}

func (b *askedBroker) serve(conn net.Conn) {
	frames := wire.NewFrameReader(conn, new(wire.Pool), nil)
	for {
		frame, err := frames.Read(1 << 20)
		if err != nil {
			return
		}
		header, body, _ := wire.ReadRequestHeader(frame.Bytes)
		b.requests = append(b.requests, kmsg.NameForKey(header.Key))
		if kmsg.Key(header.Key) == kmsg.Metadata && len(b.leaders) > 0 {
			answer := wire.AppendResponse(nil, header.CorrelationID, b.answer(header.Version, body))
			time.AfterFunc(b.delay, func() { _, _ = conn.Write(answer) })
		}
	}
}

func (b *askedBroker) answer(version int16, body []byte) kmsg.Response {
	question := kmsg.MetadataRequest{Version: version}
	if !decodes(&question, body) || question.AllowAutoTopicCreation || len(question.Topics) != 1 {
		b.t.Errorf("got the question %+v, want one about one topic, which does not create it", question)
	} else if asked := question.Topics[0]; asked.TopicID != ordersID && (asked.Topic == nil || *asked.Topic != "orders") {
		b.t.Errorf("got a question about the topic %+v, want orders", asked)
	}
	topic := kmsg.MetadataResponseTopic{Topic: new("orders"), TopicID: ordersID}
	for index, leader := range b.leaders {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(index), Leader: leader})
	}
	return &kmsg.MetadataResponse{
		Version: version,
		Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "::1", Port: 9092}, {NodeID: 2, Host: "::1", Port: 9093}},
		Topics:  []kmsg.MetadataResponseTopic{topic},
	}
}

// produce writes a Produce request, and checks its result and which requests reach the broker.
func (b *askedBroker) produce(version int16, partitions []int32, wantErr error, want ...string) {
	b.t.Helper()
	if err := b.write(version, partitions); !errors.Is(err, wantErr) {
		b.t.Errorf("partitions %v: got the error %v, want %v", partitions, err, wantErr)
	}
	synctest.Wait()
	if !slices.Equal(b.requests, want) {
		b.t.Errorf("partitions %v: the broker got %v, want %v", partitions, b.requests, want)
	}
	b.requests = nil
}

func (b *askedBroker) write(version int16, partitions []int32) error {
	topic := kmsg.ProduceRequestTopic{Topic: "orders", TopicID: ordersID}
	for _, index := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: index, Records: b.records})
	}
	req := &kmsg.ProduceRequest{Version: version, Topics: []kmsg.ProduceRequestTopic{topic}}
	_ = b.producer.SetWriteDeadline(time.Now().Add(time.Second)) // The client library does so too.
	_, err := b.producer.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 5))
	return err
}

func TestRecordsWithoutAcknowledgementsGoOnlyToTheirLeader(t *testing.T) {
	for _, version := range []int16{3, 8, 9, 12, 13} {
		synctest.Test(t, func(t *testing.T) {
			b := newAskedBroker(t, 1, 1, 2, -1)
			b.produce(version, []int32{0}, nil, "Metadata", "Produce")
			b.produce(version, []int32{0, 1}, nil, "Produce")
			b.produce(version, []int32{2}, errNotLeader, "Metadata")
			b.produce(version, []int32{0, 3}, errNotLeader, "Metadata")
			b.produce(version, []int32{4}, errNotLeader, "Metadata")
			b.leaders[3] = 1
			b.produce(version, []int32{0, 3}, nil, "Metadata", "Produce")
		})
	}
}

func TestAfterAPauseTheBrokerIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAskedBroker(t, 1)
		b.produce(13, []int32{0}, nil, "Metadata", "Produce")
		for range 5 {
			time.Sleep(maxPause / 2)
			b.produce(13, []int32{0}, nil, "Produce")
		}
		b.leaders[0] = 2
		time.Sleep(2 * maxPause)
		b.produce(13, []int32{0}, errNotLeader, "Metadata")
	})
}

// Under a quota, a question would wait behind the earlier records, and hold up the later ones.
func TestAPauseAfterManyRecordsBringsNoQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAskedBroker(t, 1)
		b.records = make([]byte, 100_000)
		b.produce(13, []int32{0}, nil, "Metadata", "Produce")
		time.Sleep(time.Minute)
		b.produce(13, []int32{0}, nil, "Produce")
		time.Sleep(time.Hour)
		b.leaders = nil
		if err := b.write(13, []int32{0}); err == nil || !strings.Contains(err.Error(), "did not answer within 1s") {
			t.Errorf("got the error %v from a silent broker, want the timeout of a request", err)
		}
	})
}

// An error would make the library reconnect, and later records would overtake earlier ones.
func TestRecordsStayOnTheirConnectionIfAnAnswerIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAskedBroker(t, 1, 2)
		b.produce(13, []int32{0}, nil, "Metadata", "Produce")
		b.leaders[1] = 1
		b.delay = backlogTimeout / 2
		b.produce(13, []int32{1}, nil, "Metadata", "Produce")
		b.leaders = nil
		if err := b.write(13, []int32{2}); err == nil || !strings.Contains(err.Error(), "did not answer within 1m") {
			t.Errorf("got the error %v from a silent broker, want the timeout", err)
		}
	})
}

func TestTheLeadersOfAVeryLargeTopicAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAskedBroker(t, slices.Repeat([]int32{1}, maxObservedBytes/10)...)
		b.produce(13, []int32{100_000}, nil, "Metadata", "Produce")
	})
}

func TestASilentBrokerGetsNoRecordsWithoutAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := newAskedBroker(t).write(13, []int32{0}); err == nil || !strings.Contains(err.Error(), "did not answer within 1s") {
			t.Errorf("got the error %v, want the timeout", err)
		}
		b := newAskedBroker(t)
		time.AfterFunc(time.Millisecond, func() { b.producer.Close() })
		b.produce(13, []int32{0}, net.ErrClosed, "Metadata")
	})
}

// Under a quota, the records on a new connection would overtake those on the idle one.
func TestAProducerWithoutAcknowledgementsKeepsIdleConnectionsLikeKafka(t *testing.T) {
	for setting, want := range map[string]time.Duration{"": 9 * time.Minute, "5000": 5 * time.Second} {
		cl, err := New(tool.IO{Err: io.Discard}, "localhost:9092", map[string]string{"acks": "0", "connections.max.idle.ms": setting})
		if err != nil {
			t.Fatal(err)
		}
		if got := cl.OptValue(kgo.ConnIdleTimeout); got != want {
			t.Errorf("with connections.max.idle.ms=%s, the idle timeout is %v, want %v", setting, got, want)
		}
		cl.Close()
	}
}
