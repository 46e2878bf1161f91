package security

import (
	"crypto/tls"
	"net"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// connect makes a connection to a listener, with TLS unless secure is nil. The handshake happens
// with the first request.
func (b *broker) connect(listener string, secure *tls.Config) *kit.Conn {
	b.t.Helper()
	conn, err := net.DialTimeout("tcp", b.addr[listener], kit.Patience)
	if err != nil {
		b.t.Fatal(err)
	}
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	return kit.Over(b.t, conn)
}

// ask sends a request and returns the response. Unlike kit.Do, it returns an error if the node
// closes the connection.
func ask[R kmsg.Response](c *kit.Conn, req kmsg.Request) (answer R, err error) {
	if _, err := c.Net.Write(c.Encode(req)); err != nil {
		return answer, err
	}
	resp, err := c.TryReceive(req, c.Corr)
	if err != nil {
		return answer, err
	}
	return resp.(R), nil
}

func logIn(c *kit.Conn, mechanism sasl.Mechanism) error {
	offer, err := ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	if err != nil {
		return err
	}
	if err := errorOf(offer.ErrorCode, nil); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(c.T.Context(), "")
	for done := false; err == nil && !done; {
		var answer *kmsg.SASLAuthenticateResponse
		answer, err = ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message})
		if err != nil {
			return err
		}
		if err := errorOf(answer.ErrorCode, answer.ErrorMessage); err != nil {
			return err
		}
		done, message, err = session.Challenge(answer.SASLAuthBytes)
	}
	return err
}

// password returns a SASL/PLAIN mechanism with the given credentials.
func password(user, password string) sasl.Mechanism {
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

// as connects to a listener, and logs in as the given user with SASL/PLAIN and the password "p".
func (b *broker) as(listener, user string) *kit.Conn {
	b.t.Helper()
	c := b.connect(listener, nil)
	if err := logIn(c, password(user, "p")); err != nil {
		b.t.Fatalf("%s cannot log in at %s: %v", user, listener, err)
	}
	return c
}

// enter connects to a listener, logs in if a SASL mechanism is given, and sends a Metadata request.
// It returns the first error.
func (b *broker) enter(listener string, secure *tls.Config, mechanism sasl.Mechanism) error {
	c := b.connect(listener, secure)
	defer c.Net.Close()
	if mechanism != nil {
		if err := logIn(c, mechanism); err != nil {
			return err
		}
	}
	_, err := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 8})
	return err
}

func getsIn(t *testing.T, who string, err error) {
	t.Helper()
	if err != nil {
		t.Errorf("%s is kept out: %v", who, err)
	}
}

func staysOut(t *testing.T, who string, err error) {
	t.Helper()
	if err == nil {
		t.Errorf("%s gets in", who)
	}
}
