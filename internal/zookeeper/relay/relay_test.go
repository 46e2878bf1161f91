package relay

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"gregor/test/kit"
)

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	kit.Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// askThroughRelay sends a command to a server that has no port for TLS, and that repeats the
// command when the client has closed its side.
func askThroughRelay(t *testing.T, isSecure bool) string {
	server, quorum, relay := listen(t), listen(t), listen(t)
	go accept(t.Context(), server, func(c net.Conn) {
		command, _ := io.ReadAll(c)
		_, _ = c.Write(command)
	})
	go Announce(t.Context(), quorum, server.Addr().(*net.TCPAddr).Port, 0)
	go Serve(t.Context(), relay, quorum.Addr().String(), isSecure, slog.New(slog.DiscardHandler))

	client, err := net.DialTCP("tcp", nil, relay.Addr().(*net.TCPAddr))
	kit.Must(t, err)
	defer func() { _ = client.Close() }()
	kit.Must(t, client.SetDeadline(time.Now().Add(kit.Patience)))
	// A client that is turned away may get an error from any of these calls.
	_, _ = io.WriteString(client, "ruok")
	_ = client.CloseWrite()
	answer, _ := io.ReadAll(client)
	return string(answer)
}

func TestAClientThatHasClosedItsSideGetsItsAnswer(t *testing.T) {
	if got := askThroughRelay(t, false); got != "ruok" {
		t.Errorf("got %q, want the server's answer", got)
	}
}

func TestThePortForTLSNeverLeadsToThePlainPort(t *testing.T) {
	if got := askThroughRelay(t, true); got != "" {
		t.Errorf("got %q, want no answer", got)
	}
}
