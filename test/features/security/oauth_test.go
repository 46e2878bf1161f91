package security

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

const (
	oauthClasses = "org.apache.kafka.common.security.oauthbearer."
	allowedURLs  = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
)

// identityProvider is a fake OAuth provider. While the up field is true, it serves a JWKS with one
// usable key and one key of an unknown type.
type identityProvider struct {
	url string
	// token logs in with a token that this provider has signed.
	token sasl.Mechanism
	up    atomic.Bool
	asked atomic.Int32
}

func newIdentityProvider(t *testing.T) *identityProvider {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": "ann", "iss": "provider", "aud": "kafka", "iat": now, "exp": now + 3600}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(private)
	if err != nil {
		t.Fatal(err)
	}
	p := &identityProvider{token: oauth.Auth{Token: token}.AsMechanism()}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p.asked.Add(1)
		if !p.up.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, `{"keys":[{"kty":"AKP"},{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func withKeysAt(url string) setup {
	return setup{listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{
		"sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=" + url,
		"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=100",
		"sasl.oauthbearer.expected.issuer=provider",
		"sasl.oauthbearer.expected.audience=kafka",
		"oauthbearer.sasl.jaas.config=" + oauthClasses + "OAuthBearerLoginModule required;",
	}}}}
}

// A node starts while its OAuth provider is down, and becomes ready once it has fetched the signing
// keys. Dynamic config changes can neither switch it to a provider that is not on the allowlist,
// nor disable token validation.
func TestKeysOfAnIdentityProvider(t *testing.T) {
	t.Parallel()
	own, other, web := newIdentityProvider(t), newIdentityProvider(t), freeAddr(t)
	other.up.Store(true)
	s, audit := withAuditFile(t, withKeysAt(own.url).with("web.listener=http://"+web))
	s.env = []string{"KAFKA_OPTS=-D" + allowedURLs + "=" + own.url + "," + own.url + "/moved"}
	b := s.start(t)
	ready := func() string {
		resp, err := http.Get("http://" + web + "/ready")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return fmt.Sprintf("status %d: %s", resp.StatusCode, body)
	}
	kit.AwaitText(t, ready, "status 503", "listener CLIENTS", "answers 503")
	own.up.Store(true)
	kit.AwaitText(t, ready, "status 200")
	own.up.Store(false)
	getsIn(t, "a token of the keys that were fetched before", b.enter("CLIENTS", nil, own.token))
	const prefix = "listener.name.clients."
	for want, change := range map[string][]string{
		"not in the list": {prefix + "sasl.oauthbearer.jwks.endpoint.url=" + other.url},
		allowedURLs:       {prefix + "sasl.oauthbearer.jwks.endpoint.url=" + other.url, prefix + allowedURLs + "=" + other.url},
		"checks none": {
			prefix + "oauthbearer.sasl.server.callback.handler.class=" + oauthClasses +
				"internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
		},
		"cannot turn that off": {
			prefix + "sasl.oauthbearer.jwks.endpoint.url=", prefix + "sasl.oauthbearer.expected.issuer=",
			prefix + "sasl.oauthbearer.expected.audience=",
		},
	} {
		if err := b.alter(change...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want a refusal with %q", change, err, want)
		}
	}
	staysOut(t, "a token of the other provider", b.enter("CLIENTS", nil, other.token))
	audit.await(t, "'type':'login','result':'success','principal':'User:ann'", "OAUTHBEARER")
	audit.await(t, "'type':'login','result':'failed'", "OAUTHBEARER", "signature")
	// The audit log must not contain a token. Every JWT starts with "eyJ".
	audit.lacks(t, "eyJ")
	if asked, warned := other.asked.Load(), strings.Count(b.log(), "skipped a key"); asked != 0 || warned != 1 {
		t.Errorf("got %d requests to the other provider and %d warnings about the unknown key, want 0 and 1", asked, warned)
	}

	// A wrong JWKS URL in the cluster-wide settings must not make the brokers unready. Otherwise
	// administrators could not reach any broker to correct it.
	if err := b.alter(prefix + "sasl.oauthbearer.jwks.endpoint.url=" + own.url + "/moved"); err != nil {
		t.Fatal(err)
	}
	kit.AwaitText(t, b.log, "/moved answers 503")
	if got := ready(); !strings.HasPrefix(got, "status 200") {
		t.Errorf("after a change to an address without keys: got %s, want status 200", got)
	}
}

func TestFileWithoutKeysRefusesTheStart(t *testing.T) {
	t.Parallel()
	withKeysAt("file://"+filepath.Join(t.TempDir(), "missing")).refusal(t, "listener CLIENTS", "no such file")
	withKeysAt("file://"+writeFile(t, "keys.json", `{"keys":[{"kty":"RSA","use":"enc"}]}`)).refusal(t, "not meant for signatures")
}

func TestMissingTokenFileOfANodeRefusesTheStart(t *testing.T) {
	t.Parallel()
	withKeysAt(newIdentityProvider(t).url).with("inter.broker.listener.name=CLIENTS", "sasl.mechanism.inter.broker.protocol=OAUTHBEARER",
		"sasl.oauthbearer.token.endpoint.url=file://"+filepath.Join(t.TempDir(), "missing"),
		"controller.quorum.voters=1@"+freeAddr(t)+",2@"+freeAddr(t)).refusal(t, "token.endpoint.url", "no such file")
}
