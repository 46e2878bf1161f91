package node

import (
	"encoding/base64"
	"errors"
	"fmt"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// unsignedToken returns an unsigned JWT for an OAUTHBEARER login.
func unsignedToken(user string, expires time.Time) string {
	claims := fmt.Sprintf(`{"sub":%q,"exp":%d.%03d}`, user, expires.Unix(), expires.UnixMilli()%1000)
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "."
}

// A client logs in with an OAuth token. Its connection must work only until the token expires.
func TestOAuthLoginLastsUntilTheTokenExpires(t *testing.T) {
	t.Parallel()
	n := runSASL(t, "sasl.enabled.mechanisms=OAUTHBEARER", "connection.failed.authentication.delay.ms=1",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;")
	if err := produce(t, n, oauth.Auth{Token: unsignedToken("alice", time.Now().Add(time.Hour))}.AsMechanism()); err != nil {
		t.Error(err)
	}
	if err := produce(t, n, oauth.Auth{Token: unsignedToken("alice", time.Now().Add(-time.Hour))}.AsMechanism()); err == nil {
		t.Error("an expired token logs in")
	}
	login := func(c *raw, user string, expires time.Time) *kmsg.SASLAuthenticateResponse {
		t.Helper()
		if resp := c.handshake(1, "OAUTHBEARER"); resp.ErrorCode != 0 {
			t.Fatalf("%+v", resp)
		}
		return c.authenticate("n,,\x01auth=Bearer " + unsignedToken(user, expires) + "\x01\x01")
	}
	c := dialRaw(t, n)
	if resp := login(c, "alice", time.Now().Add(3*time.Second)); resp.ErrorCode != 0 ||
		resp.SessionLifetimeMillis <= 0 || resp.SessionLifetimeMillis > 3000 {
		t.Errorf("%+v", resp)
	}
	kit.Until(t, "the token expires", func() bool { return !c.metadata() })
	c = dialRaw(t, n)
	if resp := login(c, "alice", time.Now().Add(-time.Second)); resp.ErrorCode != 0 ||
		string(resp.SASLAuthBytes) != `{"status":"invalid_token"}` {
		t.Errorf("%+v", resp)
	}
	if resp := c.authenticate("\x01"); resp.ErrorCode != kerr.SaslAuthenticationFailed.Code ||
		resp.ErrorMessage == nil || *resp.ErrorMessage != `{"status":"invalid_token"}` {
		t.Errorf("%+v", resp)
	}
}

// The holder of a delegation token logs in as the token's owner, until the token is removed.
func TestDelegationTokenLogsInAsItsOwner(t *testing.T) {
	t.Parallel()
	n := runSASL(t, "delegation.token.secret.key=secret")
	alice := kit.Client(t, n.Addr(""), kgo.SASL(plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism()))
	defer alice.Close()
	made, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(kit.Context(t), alice)
	if err != nil || made.ErrorCode != 0 {
		t.Fatalf("%+v, %v", made, err)
	}
	auth := scram.Auth{User: made.TokenID, Pass: base64.StdEncoding.EncodeToString(made.HMAC), IsToken: true}
	if err := errors.Join(produce(t, n, auth.AsSha256Mechanism()), produce(t, n, auth.AsSha512Mechanism())); err != nil {
		t.Error(err)
	}
	for what, wrong := range map[string]scram.Auth{
		"as a user":    {User: auth.User, Pass: auth.Pass},
		"another HMAC": {User: auth.User, Pass: "x", IsToken: true},
		"another id":   {User: "x", Pass: auth.Pass, IsToken: true},
	} {
		if err := produce(t, n, wrong.AsSha256Mechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s: %v", what, err)
		}
	}
	expire := kmsg.NewPtrExpireDelegationTokenRequest()
	expire.HMAC, expire.ExpiryPeriodMillis = made.HMAC, -1
	if resp, err := expire.RequestWith(kit.Context(t), alice); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
	if err := produce(t, n, auth.AsSha256Mechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a token that is gone: %v", err)
	}
}
