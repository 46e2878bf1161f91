package console

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/test/kit"
)

func expectRecords(t *testing.T, s *kit.Server, want int64) {
	t.Helper()
	ends, err := kadm.NewClient(kit.Client(t, s.Addr)).ListEndOffsets(kit.Context(t), "log")
	kit.Must(t, err)
	if got := ends["log"][0].Offset; got != want {
		t.Fatalf("the topic has %d records, want %d", got, want)
	}
}

func TestAFormThatArrivesTwiceWritesOneRecord(t *testing.T) {
	b, s := start(t)
	kit.CreateTopic(t, s.Addr, "log", 1)
	// The proxy delivers each form twice, and the browser gets the second answer, as after a double
	// click.
	proxy := httputil.NewSingleHostReverseProxy(kit.MustGet(url.Parse(b.base)))
	proxy.Transport = twice{}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() { kit.Must(t, server.Config.Close()) }) // server.Close would wait for the live page.
	b.base = server.URL

	b.open("/topic/produce?name=log")
	b.act("produce", "value=once")
	expectRecords(t, s, 1)
	b.act("send-again")
	b.see("dl", "Offset 1")
	expectRecords(t, s, 2)
	b.open("/topic/produce?name=log")
	b.act("produce", "value=once") // A new form with the same input is a new record.
	expectRecords(t, s, 3)
	b.open("/topics")
	b.act("create-topic", "name=other")
}

type twice struct{}

func (twice) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	send := func() (*http.Response, error) {
		copied := r.Clone(r.Context())
		copied.Body = io.NopCloser(bytes.NewReader(body))
		return http.DefaultTransport.RoundTrip(copied)
	}
	first, err := send()
	if err != nil {
		return nil, err
	}
	first.Body.Close()
	return send()
}

// losingConn loses the first answer to a Produce request of all connections that share hasLost.
type losingConn struct {
	net.Conn
	hasLost     *atomic.Bool
	hasProduced atomic.Bool
}

func (c *losingConn) Write(request []byte) (int, error) {
	c.hasProduced.Store(binary.BigEndian.Uint16(request[4:]) == uint16(kmsg.Produce))
	return c.Conn.Write(request)
}

func (c *losingConn) Read(answer []byte) (int, error) {
	n, err := c.Conn.Read(answer)
	if c.hasProduced.Load() && !c.hasLost.Swap(true) {
		return 0, io.EOF
	}
	return n, err
}

func TestALostAcknowledgementWritesOneRecord(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	var hasLost atomic.Bool
	kafka, err := cluster.New(s.Addr, func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return &losingConn{Conn: conn, hasLost: &hasLost}, err
	}, nil)
	kit.Must(t, err)
	defer kafka.Close()
	kit.Must(t, kafka.Produce(kit.Context(t), &kgo.Record{Topic: "log"}))
	if !hasLost.Load() {
		t.Error("no acknowledgement was lost")
	}
	expectRecords(t, s.Server, 1)
}
