//go:build unix

package server

import (
	"bytes"
	"crypto/rand"
	stdtls "crypto/tls"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"
)

// heldConn is a connection that can hold back its writes. While c.held is not nil, they go into
// that buffer.
type heldConn struct {
	net.Conn
	held *bytes.Buffer
}

func (c *heldConn) Write(b []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(b)
	}
	return c.Conn.Write(b)
}

// A read must return all complete TLS records at once, even if a partial record follows them. The
// partial record must be kept for a later read.
func TestTLSSourceReadsWhatHasArrived(t *testing.T) {
	store := kit.NewAuthority(t).Issue("server", time.Now().Add(time.Hour))
	secure, err := tls.NewServer(tls.Properties(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store}),
		slog.New(slog.DiscardHandler))
	kit.Must(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	kit.Must(t, err)
	defer l.Close()
	socket, err := net.Dial("tcp", l.Addr().String())
	kit.Must(t, err)
	defer socket.Close()
	c, err := tls.NewListener(l, secure).Accept()
	kit.Must(t, err)
	defer c.Close()
	kit.Must(t, c.SetDeadline(time.Now().Add(time.Minute)))
	out, shaken := &heldConn{Conn: socket}, make(chan error, 1)
	client := stdtls.Client(out, &stdtls.Config{InsecureSkipVerify: true})
	go func() { shaken <- client.Handshake() }()
	kit.Must(t, c.(*tls.Conn).Handshake())
	kit.Must(t, <-shaken)

	source, buffers := frameSource(c).(wire.PooledReader), wire.NewFrameReader(nil, new(wire.Pool), nil)
	arrives := func(n int, want string) {
		t.Helper()
		_, err := socket.Write(out.held.Next(n))
		kit.Must(t, err)
		if buf, n, err := source.ReadPooled(buffers); string(buf[:n]) != want || err != nil {
			t.Fatalf("read %q and %v, want %q", buf[:n], err, want)
		}
	}
	out.held = new(bytes.Buffer)
	// Split the last TLS record at every position. With 26 bytes of text, it is 48 bytes long.
	for late := 1; late <= 48; late++ {
		texts := []string{rand.Text()[:26], rand.Text()[:26], rand.Text()[:26]}
		for _, text := range texts {
			_, err := io.WriteString(client, text)
			kit.Must(t, err)
		}
		arrives(out.held.Len()-late, texts[0]+texts[1])
		arrives(late, texts[2])
	}
	kit.Must(t, socket.Close())
	if _, n, err := source.ReadPooled(buffers); n != 0 || err == nil {
		t.Errorf("after the end: %d bytes, %v", n, err)
	}
}
