package load

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"gregor/test/kit"
)

// terminate starts a TLS-terminating proxy in front of a plaintext server, and returns the proxy's
// address.
func terminate(t *testing.T, to string) (addr string) {
	t.Helper()
	file := kit.NewAuthority(t).Issue("server", time.Now().Add(time.Hour))
	cert, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "localhost:0", &tls.Config{Certificates: []tls.Certificate{cert}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	carry := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
		from.Close()
	}
	go func() {
		for {
			outside, err := l.Accept()
			if err != nil {
				return
			}
			inside, err := net.Dial("tcp", to)
			if err != nil {
				t.Error(err)
				outside.Close()
				return
			}
			go carry(inside, outside)
			go carry(outside, inside)
		}
	}()
	return l.Addr().String()
}

// The load generator counts the same requests and bytes over TLS as over plaintext.
func TestLoadOverTLS(t *testing.T) {
	addr := terminate(t, limited(t, 1)[0])
	dial := DialTLS(&tls.Config{InsecureSkipVerify: true})
	p := Produce{
		Addrs: []string{addr}, Dial: dial, Topic: "t", Acks: -1, Batch: Batch(2, 200_000, 1),
		PerBatch: 2, Conns: 2, InFlight: 4, Count: 50, Time: time.Minute,
	}
	made, err := p.Run(t.Context())
	if err != nil || made.Requests != 100 {
		t.Fatalf("made %+v: %v", made, err)
	}
	f := Fetch{Addrs: p.Addrs, Dial: dial, Topic: "t", Readers: 1, To: 200, MaxBytes: 100_000, MaxWait: time.Second}
	got, err := f.Run(t.Context())
	if want := int64(100 * len(p.Batch)); err != nil || got.Bytes != want {
		t.Errorf("read %d bytes, want %d: %v", got.Bytes, want, err)
	}
}
