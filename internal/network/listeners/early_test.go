package listeners

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"
)

// A client connects while the node is starting, under the TLS settings of the properties file. It
// must be disconnected if the dynamic TLS settings in the metadata differ, so that it cannot bypass
// them.
func TestEarlyConnectionsEndWithTheirTLSSettings(t *testing.T) {
	ca := kit.NewAuthority(t)
	v, _, err := config.ParseBroker(map[string]string{
		"log.dirs": t.TempDir(), "listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": ca.Issue("node", time.Now().Add(time.Hour)),
		"ssl.truststore.type": "PEM", "ssl.truststore.location": ca.File,
	})
	if err != nil {
		t.Fatal(err)
	}
	live := config.NewLive(v)
	s, err := New(Options{
		Live: live, Disk: vfs.OS{}, Logger: slog.New(slog.DiscardHandler),
		Listen:    func(_ context.Context, addr string) (net.Listener, error) { return net.Listen("tcp", addr) },
		Intercept: func(_ string, l net.Listener) net.Listener { return l },
	})
	if err == nil {
		err = s.Open(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Wait()
	defer s.CloseBroker()
	b := s.Broker()[1]
	accept := func() *wire.EarlyConn {
		kit.Dial(t, b.Socket.Addr().String())
		c, err := b.Socket.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return &wire.EarlyConn{Conn: c}
	}

	before := accept()
	if err := live.Update(nil, map[string]string{"listener.name.ssl.ssl.client.auth": "required"}); err != nil {
		t.Fatal(err)
	}
	after := accept()
	defer after.Close()
	l := s.withEarly(b, []*wire.EarlyConn{before, after})
	if first, err := l.Accept(); first != after || err != nil {
		t.Errorf("the first connection is %p (%v), want %p, which was accepted with the new settings", first, err, after)
	}
}
