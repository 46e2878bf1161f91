package server

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/sasl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// limitedLogin is a fake authenticator that accepts the user alice with a credential that expires.
type limitedLogin struct {
	onlyAlice
	reauth, valid time.Duration
}

func (l limitedLogin) Session(string) time.Duration { return l.reauth }

func (l limitedLogin) Begin(mechanism string) sasl.Server {
	return limitedExchange{l.onlyAlice.Begin(mechanism), time.Now().Add(l.valid)}
}

type limitedExchange struct {
	sasl.Server
	expires time.Time
}

func (e limitedExchange) Terms() sasl.Terms { return sasl.Terms{ExpiresMs: e.expires.UnixMilli()} }

// A session ends after connections.max.reauth.ms or when the credential expires, whichever comes
// first.
func TestSessionEndsWithItsCredential(t *testing.T) {
	for _, test := range []struct{ reauth, valid, want time.Duration }{
		{0, time.Minute, time.Minute},
		{time.Hour, time.Minute, time.Minute},
		{time.Minute, time.Hour, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			rules := limitedLogin{reauth: test.reauth, valid: test.valid}
			c := &Conn{server: &Server{login: func(string) Login { return rules }}, login: &loginState{timeout: time.NewTimer(time.Hour)}}
			if _, err := c.BeginLogin(sasl.Plain, false); err != nil {
				t.Fatal(err)
			}
			if _, session, err := c.ContinueLogin([]byte("\x00alice\x00secret")); err != nil || session != test.want {
				t.Errorf("%v: the session is %v with error %v, want %v", test, session, err, test.want)
			}
			time.Sleep(test.want)
			if err := c.login.admit(int16(kmsg.Metadata)); err != nil {
				t.Errorf("%v: a request at the end of the session is refused: %v", test, err)
			}
			time.Sleep(time.Millisecond)
			if err := c.login.admit(int16(kmsg.Metadata)); !errors.Is(err, errExpired) {
				t.Errorf("%v: a request after the session gets error %v, want %v", test, err, errExpired)
			}
		})
	}
}
