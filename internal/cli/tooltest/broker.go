package tooltest

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Broker starts a fake one-node cluster, and returns its address. The node coordinates every group.
// Every topic exists, with one partition whose offsets range from 2 to 10. For all other requests,
// the node calls answer(req, resp) to fill in the response. These calls do not overlap.
func Broker(t testing.TB, answer func(kmsg.Request, kmsg.Response)) string {
	t.Helper()
	return listen(t, &broker{t: t, answer: answer})
}

// ResettingBroker starts a listener that answers only ApiVersions, and resets a connection once the
// given number of other requests is pending on it. This mimics a SASL listener that disconnects an
// unauthenticated client while a request is still unread.
func ResettingBroker(t testing.TB, requests int) string {
	t.Helper()
	return listen(t, &broker{t: t, resetAt: requests})
}

func listen(t testing.TB, b *broker) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b.port = int32(l.Addr().(*net.TCPAddr).Port)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { conn.Close() })
			running.Go(func() { b.serve(conn) })
		}
	})
	t.Cleanup(func() { l.Close(); running.Wait() })
	return l.Addr().String()
}

// TopicID returns the id that Broker gives a topic.
func TopicID(name string) (id [16]byte) {
	copy(id[:], name)
	return id
}

type broker struct {
	t       testing.TB
	port    int32
	resetAt int // the number of unanswered requests at which a connection is reset; 0 to answer them
	mu      sync.Mutex
	answer  func(kmsg.Request, kmsg.Response)
}

func (b *broker) serve(conn net.Conn) {
	defer conn.Close()
	unanswered := 0
	for {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		if b.resetAt > 0 && req.Key() != kmsg.ApiVersions.Int16() {
			unanswered++
			if unanswered < b.resetAt {
				continue
			}
			_ = conn.(*net.TCPConn).SetLinger(0) // Close sends a reset
			return
		}
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body := frame[10+binary.BigEndian.Uint16(frame[8:]):] // Skip the header up to the end of the client id.
		out := append(make([]byte, 4), frame[4:8]...)         // the size and the correlation id
		if req.IsFlexible() {                                 // headers end with an empty list of tags
			body = body[1:]
			if req.Key() != kmsg.ApiVersions.Int16() {
				out = append(out, 0)
			}
		}
		if err := req.ReadFrom(body); err != nil {
			b.t.Errorf("cannot read %T: %v", req, err)
			return
		}
		out = b.respond(req).AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func (b *broker) respond(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		for key := range int16(kmsg.MaxKey + 1) {
			if known := kmsg.RequestForKey(key); known != nil {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: known.MaxVersion()})
			}
		}
	case *kmsg.MetadataResponse:
		r.ControllerID, r.Brokers = 1, []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: b.port}}
		for _, t := range req.(*kmsg.MetadataRequest).Topics {
			name := *cmp.Or(t.Topic, new(strings.TrimRight(string(t.TopicID[:]), "\x00")))
			r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{
				Topic:      &name,
				TopicID:    TopicID(name),
				Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}},
			})
		}
	case *kmsg.FindCoordinatorResponse:
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			r.Coordinators = append(r.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
				Key: key, NodeID: 1, Host: "127.0.0.1", Port: b.port,
			})
		}
	case *kmsg.ListOffsetsResponse:
		for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
			offset := int64(2)
			if t.Partitions[0].Timestamp == -1 {
				offset = 10
			}
			r.Topics = append(r.Topics, kmsg.ListOffsetsResponseTopic{
				Topic: t.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}},
			})
		}
	case *kmsg.GetTelemetrySubscriptionsResponse:
		r.PushIntervalMillis = 300_000
	default:
		b.mu.Lock()
		defer b.mu.Unlock()
		b.answer(req, resp)
	}
	return resp
}
