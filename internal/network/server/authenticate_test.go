package server

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// The log says why a client could not connect with TLS.
func TestFailedHandshakeIsExplained(t *testing.T) {
	file := kit.NewAuthority(t).Issue("server", time.Now().Add(time.Hour))
	cert, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "localhost:0", &tls.Config{Certificates: []tls.Certificate{cert}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for want, connect := range map[string]func(net.Conn){
		"it must trust the certificate in ssl.keystore": func(c net.Conn) {
			_ = tls.Client(c, &tls.Config{ServerName: "localhost"}).Handshake()
		},
		"set security.protocol=SSL or SASL_SSL in the client": func(c net.Conn) { _, _ = c.Write(make([]byte, 64)) },
	} {
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			connect(client)
			_, _ = io.Copy(io.Discard, client)
			client.Close()
		}()
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		err = conn.(*tls.Conn).Handshake()
		if got := (&handshakeError{err}).explain(); !strings.Contains(got, want) {
			t.Errorf("%v: %s; want %q", err, got, want)
		}
		conn.Close()
	}
}
