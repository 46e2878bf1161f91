package signals

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"

	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startBroker starts a broker with the empty topic "out", and the topic "orders", which has the
// record "first".
func startBroker(t *testing.T) (addr string) {
	// The broker is a process of its own. An embedded one would limit the waits for files in this
	// process, also those of the tools, which a busy machine can exceed.
	port := kit.FreePort(t)
	addr = fmt.Sprint("127.0.0.1:", port)
	kit.Start(t, kit.Options{Ours: true, Port: port, Extra: []string{
		"listeners=PLAINTEXT://" + addr,
		"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	}})
	kit.CreateTopic(t, addr, "out", 1)
	kit.CreateTopic(t, addr, "orders", 1)
	kit.Produce(t, kit.Client(t, addr), &kgo.Record{Topic: "orders", Value: []byte("first")})
	return addr
}

// fault says when and how a peer fails.
type fault struct {
	refuses bool // nothing listens
	// The fault begins with the first request for which this function returns true. If it is nil,
	// the peer answers no request at all.
	at func(nth int, key kmsg.Key) bool
	// dies makes the peer close its connections and its port when it fails. Otherwise it hangs.
	dies     bool
	security string // the client's settings
}

func atRequest(n int) func(int, kmsg.Key) bool {
	return func(nth int, _ kmsg.Key) bool { return nth == n }
}

func atKey(want kmsg.Key) func(int, kmsg.Key) bool {
	return func(_ int, key kmsg.Key) bool { return key == want }
}

// peer is a proxy that forwards requests to a broker until its configured fault begins. This lets
// tests share one broker, and still see it fail in different ways.
type peer struct {
	fault
	addr, broker string
	failed       context.Context // ends when the fault begins
	fail         func()

	mu       sync.Mutex
	requests int
}

func startPeer(t *testing.T, broker string, f fault) *peer {
	p := &peer{fault: f, addr: tooltest.ClosedPort(t), broker: broker}
	p.failed, p.fail = context.WithCancel(t.Context())
	if f.refuses {
		return p
	}
	alive := t.Context()
	if f.dies {
		alive = p.failed
	}
	l, err := net.Listen("tcp", p.addr)
	if err != nil {
		t.Fatal(err)
	}
	context.AfterFunc(alive, func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(alive, func() { conn.Close() })
			go p.serve(alive, conn)
		}
	}()
	return p
}

func (p *peer) serve(alive context.Context, client net.Conn) {
	if p.at == nil {
		_, _ = client.Read(make([]byte, 1))
		p.fail()
		return
	}
	broker, err := net.Dial("tcp", p.broker)
	if err != nil {
		return
	}
	context.AfterFunc(alive, func() { broker.Close() })
	go p.copyFrames(client, broker, func(response []byte) []byte {
		return bytes.ReplaceAll(response, onTheWire(p.broker), onTheWire(p.addr))
	})
	p.copyFrames(broker, client, func(request []byte) []byte {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests++
		if p.at(p.requests, kmsg.Key(binary.BigEndian.Uint16(request))) {
			p.fail()
		}
		return request
	})
}

// copyFrames forwards Kafka protocol frames until the fault begins. Traffic in another protocol,
// such as HTTP, triggers the fault at once.
func (p *peer) copyFrames(to io.Writer, from io.Reader, inspect func([]byte) []byte) {
	for {
		var size uint32
		if binary.Read(from, binary.BigEndian, &size) != nil {
			return
		}
		if size > 16<<20 {
			p.fail()
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		frame = inspect(frame)
		if p.failed.Err() != nil {
			return
		}
		_, _ = to.Write(append(binary.BigEndian.AppendUint32(nil, size), frame...))
	}
}

// onTheWire returns the bytes of a host and port as they appear in a Kafka response.
func onTheWire(addr string) []byte {
	a := netip.MustParseAddrPort(addr)
	return binary.BigEndian.AppendUint32([]byte(a.Addr().String()), uint32(a.Port()))
}
