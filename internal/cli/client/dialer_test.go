package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/neterr"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"
)

func TestDialerGivesUpAndSaysWhatToChange(t *testing.T) {
	address := tooltest.ClosedPort(t)
	var warnings bytes.Buffer
	d := &dialer{warnings: &warnings, seeds: []string{address}, timeout: 2 * time.Second}
	_, err := d.DialContext(context.Background(), "tcp", address)
	var unreachable *UnreachableError
	if !errors.As(err, &unreachable) {
		t.Fatal(err)
	}
	if !neterr.IsRefused(unreachable.Last) {
		t.Fatalf("got %v, want a refused connection", unreachable.Last)
	}
	refused := strings.TrimSuffix(neterr.Root(unreachable.Last).Error(), ".")
	for _, part := range []string{address, refused + ". Is one running", "--bootstrap-server", "default.api.timeout.ms"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q is not in: %v", part, err)
		}
	}
	if n := strings.Count(warnings.String(), "\n"); n != 1 {
		t.Errorf("%d warnings:\n%s", n, warnings.String())
	}
}

func TestDialerTriesEveryBootstrapAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dead, alive := tooltest.ClosedPort(t), l.Addr().String()
	d := &dialer{warnings: &bytes.Buffer{}, seeds: []string{dead, alive}, timeout: time.Minute}
	conn, err := d.DialContext(context.Background(), "tcp", dead)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conn.RemoteAddr().String() != alive {
		t.Errorf("connected to %s", conn.RemoteAddr())
	}
	// After the first connection, the dialer fails immediately and leaves retries to the client
	// library.
	if _, err := d.DialContext(context.Background(), "tcp", dead); err == nil {
		t.Error("connected to a closed port")
	} else if errors.As(err, new(*UnreachableError)) {
		t.Error("waited for a broker of a cluster that is known")
	}
}

// Waiting cannot fix an unknown host name. A name with an empty label cannot exist, so the resolver
// says so without a name service.
func TestDialerGivesUpAtOnceWithoutAHost(t *testing.T) {
	const host = "gregor..invalid"
	var warnings bytes.Buffer
	d := &dialer{warnings: &warnings, seeds: []string{host + ":9092"}} // no timeout
	_, err := d.DialContext(kit.Context(t), "tcp", host+":9092")
	var unreachable *UnreachableError
	if !errors.As(err, &unreachable) ||
		err.Error() != `No address is known for host "gregor..invalid". Correct --bootstrap-server.` || warnings.Len() > 0 {
		t.Errorf("%v; warned: %q", err, warnings.String())
	}
}

func TestDialerStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	address := tooltest.ClosedPort(t)
	d := &dialer{warnings: cancelOnWrite{cancel}, seeds: []string{address}} // no timeout
	if _, err := d.DialContext(ctx, "tcp", address); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// cancelOnWrite cancels a context when the first warning is written.
type cancelOnWrite struct{ cancel context.CancelFunc }

func (c cancelOnWrite) Write(p []byte) (int, error) { c.cancel(); return len(p), nil }

func TestOnlyAConnectionWithAnUnansweredRequestIsReset(t *testing.T) {
	listener := kit.MustGet(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	for _, isAnswered := range []bool{false, true} {
		conn := kit.MustGet((&dialer{withdraws: true}).DialContext(t.Context(), "tcp", listener.Addr().String()))
		broker := kit.MustGet(listener.Accept())
		kit.MustGet(conn.Write([]byte("?")))
		kit.MustGet(broker.Read(make([]byte, 1)))
		if isAnswered {
			kit.MustGet(broker.Write([]byte("!")))
			kit.MustGet(conn.Read(make([]byte, 1)))
		}
		kit.Must(t, conn.Close())
		if _, err := broker.Read(make([]byte, 1)); errors.Is(err, io.EOF) != isAnswered {
			t.Errorf("the broker reads %v; it has answered: %v", err, isAnswered)
		}
		kit.Must(t, broker.Close())
	}
}
