package interop

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/golang-jwt/jwt/v5"
)

const (
	javaOAuth  = "org.apache.kafka.common.security.oauthbearer."
	oauthLogin = "sasl.jaas.config=" + javaOAuth + "OAuthBearerLoginModule required"
)

// identityProvider starts an OAuth server and returns its URL. /token issues tokens for alice if
// the client secret is correct, and /keys serves the public key.
func identityProvider(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		part := base64.RawURLEncoding.EncodeToString
		fmt.Fprintf(w, `{"keys":[{"kty":"EC","crv":"P-256","use":"sig","alg":"ES256","kid":"k","x":%q,"y":%q}]}`,
			part(public[1:33]), part(public[33:]))
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		now := time.Now().Unix()
		token := jwt.NewWithClaims(jwt.SigningMethodES256,
			jwt.MapClaims{"sub": id, "iss": "provider", "aud": "kafka", "iat": now, "exp": now + 600})
		token.Header["kid"] = "k"
		text, err := token.SignedString(key)
		if err != nil || secret != "alice-secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":600}`, text)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// TestTokenLogins logs in with both Apache Kafka's tools and gregor's. It uses three kinds of
// token: OAuth tokens signed by an identity provider, unsigned OAuth tokens, and delegation tokens.
func TestTokenLogins(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	provider := identityProvider(t)
	port, signed, unsigned, passwords := kit.FreePort(t), kit.FreePort(t), kit.FreePort(t), kit.FreePort(t)
	s := kit.Start(t, kit.Options{Port: port, Extra: []string{
		fmt.Sprintf(
			"listeners=PLAINTEXT://localhost:%d,SIGNED://localhost:%d,UNSIGNED://localhost:%d,PASSWORDS://localhost:%d,CONTROLLER://localhost:%d",
			port, signed, unsigned, passwords, port+1),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SIGNED:SASL_PLAINTEXT,UNSIGNED:SASL_PLAINTEXT,PASSWORDS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms=OAUTHBEARER", "listener.name.passwords.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		"delegation.token.secret.key=secret",
		"listener.name.signed.oauthbearer." + oauthLogin + ";", "listener.name.unsigned.oauthbearer." + oauthLogin + ";",
		"listener.name.signed.oauthbearer.sasl.server.callback.handler.class=" + javaOAuth + "OAuthBearerValidatorCallbackHandler",
		"listener.name.unsigned.oauthbearer.sasl.server.callback.handler.class=" +
			javaOAuth + "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
		"sasl.oauthbearer.jwks.endpoint.url=" + provider + "/keys", "sasl.oauthbearer.expected.audience=kafka",
		"sasl.oauthbearer.expected.issuer=provider",
		`listener.name.passwords.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";`,
		`listener.name.passwords.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;`,
	}})
	kit.CreateTopic(t, s.Addr, "secured", 1)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	login := func(mechanism string, lines ...string) string {
		path := filepath.Join(t.TempDir(), "client.properties")
		text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=" + mechanism + "\n" + strings.Join(lines, "\n") + "\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	run := func(tool, stdin string, port int, config string, args ...string) (string, error) {
		t.Helper()
		cmd, err := k.Tool(ctx, tool,
			append([]string{"--bootstrap-server", fmt.Sprintf("localhost:%d", port), "--command-config", config}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		cmd.Env = append(cmd.Environ(), "JAVA_TOOL_OPTIONS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+provider+"/token")
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	fromProvider := func(secret string) string {
		return login("OAUTHBEARER", oauthLogin+";", "sasl.login.callback.handler.class="+javaOAuth+"OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.token.endpoint.url="+provider+"/token",
			"sasl.oauthbearer.client.credentials.client.id=alice", "sasl.oauthbearer.client.credentials.client.secret="+secret)
	}
	madeByClient := login("OAUTHBEARER", oauthLogin+` unsecuredLoginStringClaim_sub="alice";`)

	created, err := run("delegation-tokens", "", passwords, login("PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="alice-secret";`),
		"--create", "--max-life-time-period", "-1")
	if err != nil {
		t.Fatalf("%v\n%s", err, created)
	}
	rows := strings.Split(strings.TrimSpace(created), "\n")
	token := strings.Fields(rows[len(rows)-1])
	delegated := func(password string) string {
		return login("SCRAM-SHA-512",
			fmt.Sprintf(
				`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth="true";`,
				token[0], password))
	}
	for _, test := range []struct {
		name   string
		port   int
		config string
		ok     bool
	}{
		{"a token of the provider", signed, fromProvider("alice-secret"), true},
		{"a token without a signature", unsigned, madeByClient, true},
		{"a token without a signature where one is needed", signed, madeByClient, false},
		{"a delegation token", passwords, delegated(token[1]), true},
		{"a wrong delegation token", passwords, delegated("wrong"), false},
	} {
		out, err := run("console-producer", test.name+"\n", test.port, test.config, "--topic", "secured")
		if refused := strings.Contains(out, "SaslAuthenticationException"); err != nil || refused == test.ok {
			t.Errorf("Java with %s: %v\n%s", test.name, err, out)
		}
		ours := kit.Tool(ctx, t, "", "topics", "--bootstrap-server", fmt.Sprintf("localhost:%d", test.port),
			"--command-config", test.config, "--list")
		if (ours.Code == 0) != test.ok || test.ok && !strings.Contains(ours.Stdout, "secured") {
			t.Errorf("our tool with %s: %+v", test.name, ours)
		}
	}
}
