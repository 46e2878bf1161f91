package server

import (
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/logging"
	"gregor/internal/config"
)

// onlyAlice lets alice in with PLAIN.
type onlyAlice struct{}

func (onlyAlice) Mechanisms() []string         { return []string{sasl.Plain} }
func (onlyAlice) Session(string) time.Duration { return 0 }
func (onlyAlice) MaxRequestBytes() int         { return 1000 }
func (onlyAlice) Begin(string) sasl.Server {
	return sasl.NewPlainServer(func(user string) (string, bool) { return "secret", user == "alice" })
}

// A client may re-authenticate only with the same SASL mechanism, and no sooner than one second
// after its previous login.
func TestClientMayLogInAgainAfterASecond(t *testing.T) {
	var rules Login = onlyAlice{}
	var results []LoginResult
	s := &Server{login: func(string) Login { return rules }, log: slog.New(slog.DiscardHandler)}
	s.logLimit, s.onLogin = logging.NewLogLimiter(s.log), func(_ *Conn, r LoginResult) { results = append(results, r) }
	defer s.logLimit.Close()
	socket, _ := net.Pipe()
	c := &Conn{server: s, net: socket, principal: Anonymous, login: &loginState{rules: rules, timeout: time.NewTimer(time.Hour)}}
	login := func() error {
		if _, err := c.BeginLogin(sasl.Plain, false); err != nil {
			return err
		}
		_, _, err := c.ContinueLogin([]byte("\x00alice\x00secret"))
		return err
	}
	if err := login(); err != nil || c.Principal() != "User:alice" {
		t.Fatalf("%v, principal %s", err, c.Principal())
	}
	c.login.began = time.Now().Add(minReauthInterval / 2)
	if err := login(); !errors.Is(err, ErrNoLogin) {
		t.Errorf("a login soon after another: %v", err)
	}
	c.login.began = time.Now().Add(-minReauthInterval)
	if _, err := c.BeginLogin(sasl.ScramSHA256, false); !errors.Is(err, ErrMechanism) {
		t.Errorf("a login with another mechanism: %v", err)
	}
	if err := login(); err != nil {
		t.Error(err)
	}
	if len(results) != 3 || results[0].Again || results[1].Err == nil ||
		results[2] != (LoginResult{Mechanism: sasl.Plain, Claimed: "alice", Again: true}) {
		t.Errorf("reported %+v, want a first login, a failed one and a repeated one", results)
	}
	rules, c.login.began = nobody{}, time.Now().Add(-minReauthInterval)
	if err := login(); !errors.Is(err, ErrMechanism) {
		t.Errorf("a login with a mechanism that has been switched off: %v", err)
	}
}

// nobody is a Login that offers no SASL mechanism, so no client can log in.
type nobody struct{ onlyAlice }

func (nobody) Mechanisms() []string { return nil }

// pipes is an in-memory net.Listener. It accepts the connections sent on the channel.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (p pipes) Close() error   { return nil }
func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

// A client that never logs in cannot keep its connection.
func TestStalledLoginIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
		if err != nil {
			t.Fatal(err)
		}
		s := New(Options{Config: config.NewLive(values), APIs: NewTable(), Login: func(string) Login { return onlyAlice{} }})
		defer s.Close(t.Context())
		l := make(pipes)
		defer close(l)
		go s.Serve("PLAINTEXT", l)
		near, far := net.Pipe()
		l <- far
		began := time.Now()
		if _, err := near.Read(make([]byte, 1)); err == nil || time.Since(began) != handshakeTimeout {
			t.Errorf("%v after %v, want the end of the connection after %v", err, time.Since(began), handshakeTimeout)
		}
	})
}
