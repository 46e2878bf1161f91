package security

import (
	"encoding/base64"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func use(c *kit.Conn) error {
	_, err := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 8})
	return err
}

// withScram returns a setup whose listener CLIENTS has the users ann and bob, and tokens.
func withScram() setup {
	return setup{
		listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=SCRAM-SHA-512"}}},
		settings:  []string{"delegation.token.secret.key=key"},
		format:    []string{"--add-scram", "SCRAM-SHA-512=[name=ann,password=p]", "--add-scram", "SCRAM-SHA-512=[name=bob,password=p]"},
	}
}

func (b *broker) withScram(credential scram.Auth) *kit.Conn {
	b.t.Helper()
	c := b.connect("CLIENTS", nil)
	kit.Must(b.t, logIn(c, credential.AsSha512Mechanism()))
	return c
}

func (b *broker) alterUser(name string, options ...string) {
	b.t.Helper()
	kit.MustTool(b.t, "configs", append([]string{"--bootstrap-server", b.addr["ADMIN"], "--alter", "--user", name}, options...)...)
}

// withNewToken logs in with a new delegation token of the owner's user, and also returns its HMAC.
func (b *broker) withNewToken(owner *kit.Conn) (c *kit.Conn, hmac []byte) {
	b.t.Helper()
	token := kit.Do[*kmsg.CreateDelegationTokenResponse](owner, &kmsg.CreateDelegationTokenRequest{Version: 2, MaxLifetimeMillis: -1})
	kit.Must(b.t, errorOf(token.ErrorCode, nil))
	credential := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	kit.Eventually(b.t, func() error { return b.enter("CLIENTS", nil, credential.AsSha512Mechanism()) })
	return b.withScram(credential), token.HMAC
}

func TestOnlyTheConnectionsOfADeletedCredentialAreClosed(t *testing.T) {
	t.Parallel()
	b := withScram().start(t)
	ann, bob := b.withScram(scram.Auth{User: "ann", Pass: "p"}), b.withScram(scram.Auth{User: "bob", Pass: "p"})
	ended, hmac := b.withNewToken(bob)
	other, _ := b.withNewToken(bob)
	b.alterUser("bob", "--add-config", "SCRAM-SHA-512=[password=new]")
	b.alterUser("ann", "--delete-config", "SCRAM-SHA-512")
	b.alterUser("ann", "--add-config", "SCRAM-SHA-512=[password=new]")
	ann.Ended()
	kit.Do[kmsg.Response](bob, &kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: hmac, ExpiryPeriodMillis: -1})
	ended.Ended()
	getsIn(t, "a connection whose password has changed", use(bob))
	getsIn(t, "a connection with another token", use(other))
}

func TestTheConnectionsOfARemovedPlainUserAreClosed(t *testing.T) {
	t.Parallel()
	b := withUsers("ann", "bob").start(t)
	ann, bob := b.as("CLIENTS", "ann"), b.as("CLIENTS", "bob")
	kit.Must(t, b.alter("listener.name.clients.plain.sasl.jaas.config="+plainModule+` required user_bob="new";`))
	ann.Ended()
	getsIn(t, "a connection whose password has changed", use(bob))
}

func TestTheTokensOfADeletedUserEnd(t *testing.T) {
	t.Parallel()
	b := withScram().start(t)
	ofAnn, _ := b.withNewToken(b.withScram(scram.Auth{User: "ann", Pass: "p"}))
	ofBob, _ := b.withNewToken(b.withScram(scram.Auth{User: "bob", Pass: "p"}))
	b.alterUser("bob", "--add-config", "SCRAM-SHA-256=[password=p]")
	b.alterUser("bob", "--delete-config", "SCRAM-SHA-512")
	b.alterUser("ann", "--delete-config", "SCRAM-SHA-512")
	ofAnn.Ended()
	getsIn(t, "the token of a user who has another credential", use(ofBob))
}
