package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// sourceLogin is one way to log in at a source.
type sourceLogin struct {
	name, addr string
	// right and wrong are the properties of a login that works, and of one that does not.
	right, wrong []string
	// refusal is a part of the message for the wrong login.
	refusal string
}

// TestMirrorLogins mirrors a secured source with each login. The source ends its sessions after a
// short time, and the files of the logins are gone when the target starts again. In the soak the
// source is Apache Kafka.
func TestMirrorLogins(t *testing.T) {
	t.Parallel()
	realm := startRealm(t)
	source, logins := startSecuredSource(t, realm)
	for _, l := range logins {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			f := newFollowing(t, source.Addr, realm.config())
			f.createAtSource(l.name, 1)
			producer := manualProducer(t, source.Addr)
			kit.Produce(t, producer, numbered(l.name, 0, 5)...)
			dir := t.TempDir()
			args := func(lines []string) []string {
				file := filepath.Join(dir, "source.properties")
				writeLines(t, file, withCopiedStores(t, dir, lines)...)
				return []string{"--source", l.addr, "--source-config", file, "--topics", l.name, "--no-groups", "--no-acls"}
			}
			f.mustRefuse(l.refusal, "create", args(l.wrong)...)
			f.must("create", args(l.right)...)
			f.awaitCopy(l.name)
			kit.Must(t, os.RemoveAll(dir))
			kit.Must(t, f.target.Stop())
			f.target.Restart(t)
			kit.Produce(t, producer, numbered(l.name, 5, 10)...)
			f.must("promote", "--execute")
			f.awaitCopy(l.name)
			for _, secret := range []string{"alice-secret", "PRIVATE KEY"} {
				if strings.Contains(f.target.Log(), secret) {
					t.Errorf("the target's log has the secret %q", secret)
				}
			}
		})
	}
}

// withCopiedStores copies the key and trust stores that the lines name into dir.
func withCopiedStores(t *testing.T, dir string, lines []string) []string {
	lines = slices.Clone(lines)
	for i, line := range lines {
		if key, path, _ := strings.Cut(line, "="); strings.HasSuffix(key, "store.location") {
			lines[i] = key + "=" + writeFile(t, dir, key, string(kit.MustGet(os.ReadFile(path))))
		}
	}
	return lines
}

// startSecuredSource starts a broker at which only alice may read.
func startSecuredSource(t *testing.T, realm *realm) (*kit.Server, []sourceLogin) {
	const modules = "sasl.jaas.config=org.apache.kafka.common.security."
	ca, provider, until := kit.NewAuthority(t), identityProvider(t), time.Now().Add(time.Hour)
	port := kit.FreePorts(t, 2)
	address := func() string { return fmt.Sprint("localhost:", kit.FreePort(t)) }
	encrypted, mutual, withSASL := address(), address(), address()
	settings := slices.Concat(withACLs, []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d,SSL://%s,MUTUAL://%s,SASL_SSL://%s",
			port, port+1, encrypted, mutual, withSASL),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,MUTUAL:SSL,SASL_SSL:SASL_SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + ca.Issue("broker", until),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + ca.File, "listener.name.mutual.ssl.client.auth=required",
		`ssl.principal.mapping.rules=RULE:^.*CN=(\\w+).*$/$1/,DEFAULT`,
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,GSSAPI", "connections.max.reauth.ms=2000",
		"listener.name.sasl_ssl.plain." + modules + `plain.PlainLoginModule required user_alice="alice-secret";`,
		"listener.name.sasl_ssl.scram-sha-256." + modules + "scram.ScramLoginModule required;",
		"listener.name.sasl_ssl.scram-sha-512." + modules + "scram.ScramLoginModule required;",
		"listener.name.sasl_ssl.gssapi." + realm.login("kafka/localhost"), realm.config(), "sasl.kerberos.service.name=kafka",
		"listener.name.sasl_ssl.oauthbearer." + oauthLogin + ";",
		"listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class=" + javaOAuth + "OAuthBearerValidatorCallbackHandler",
		"sasl.oauthbearer.jwks.endpoint.url=" + provider + "/keys", "sasl.oauthbearer.expected.audience=kafka",
		"sasl.oauthbearer.expected.issuer=provider", "delegation.token.secret.key=secret",
	})
	source := kit.Start(t, kit.Options{
		Apache: kit.Soak(), Port: port, Extra: settings,
		JavaOptions: []string{"-D" + realm.config(), "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + provider + "/keys"},
	})
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		kit.MustTool(t, "configs", "--bootstrap-server", source.Addr, "--alter", "--user", "alice",
			"--add-config", mechanism+"=[password=alice-secret]")
	}
	changeACLs(t, source.Addr, "alice", "--add --allow-principal --operation Read --operation DescribeConfigs --topic *")

	trusting := func(protocol string, more ...string) []string {
		return append([]string{"security.protocol=" + protocol, "ssl.truststore.type=PEM", "ssl.truststore.location=" + ca.File}, more...)
	}
	sasl := func(mechanism string, more ...string) []string {
		return trusting("SASL_SSL", append(more, "sasl.mechanism="+mechanism)...)
	}
	password := func(module, user, password, more string) string {
		return fmt.Sprintf("%s%sLoginModule required username=%q password=%q%s;", modules, module, user, password, more)
	}
	oauth := func(secret string) []string {
		return sasl("OAUTHBEARER", oauthLogin+";", "sasl.login.callback.handler.class="+javaOAuth+"OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.token.endpoint.url="+provider+"/token",
			"sasl.oauthbearer.client.credentials.client.id=alice", "sasl.oauthbearer.client.credentials.client.secret="+secret)
	}
	certificate := func(by *kit.Authority) []string {
		return trusting("SSL", "ssl.keystore.type=PEM", "ssl.keystore.location="+by.Issue("alice", until))
	}
	asAlice := filepath.Join(t.TempDir(), "alice.properties")
	writeLines(t, asAlice, sasl("PLAIN", password("plain.Plain", "alice", "alice-secret", ""))...)
	rows := strings.Split(strings.TrimSpace(kit.MustTool(t, "delegation-tokens", "--bootstrap-server", withSASL,
		"--command-config", asAlice, "--create", "--max-life-time-period", "-1")), "\n")
	token := strings.Fields(rows[len(rows)-1])
	const delegated, failed = ` tokenauth="true"`, "Authentication failed"
	logins := []sourceLogin{
		{"tls", encrypted, trusting("SSL"), []string{"security.protocol=SSL"}, "certificate"},
		{"forgotten-tls", encrypted, trusting("SSL"), []string{"client.id=mirror"}, "set security.protocol"},
		{"mutual-tls", mutual, certificate(ca), certificate(kit.NewAuthority(t)), "certificate"},
		{"forgotten-login", withSASL, oauth("alice-secret"), trusting("SSL"), "SASL"},
		{"oauth", withSASL, oauth("alice-secret"), oauth("wrong"), "401"},
		{"kerberos", withSASL, sasl("GSSAPI", realm.login("alice")), sasl("GSSAPI", realm.login("mallory")), "Kerberos ticket"},
		{"token", withSASL, sasl("SCRAM-SHA-512", password("scram.Scram", token[0], token[1], delegated)),
			sasl("SCRAM-SHA-512", password("scram.Scram", token[0], "wrong", delegated)), failed},
	}
	byMechanism := map[string]string{"PLAIN": "plain.Plain", "SCRAM-SHA-256": "scram.Scram", "SCRAM-SHA-512": "scram.Scram"}
	for mechanism, module := range byMechanism {
		logins = append(logins, sourceLogin{mechanism, withSASL, sasl(mechanism, password(module, "alice", "alice-secret", "")),
			sasl(mechanism, password(module, "alice", "wrong", "")), failed})
	}
	return source, logins
}
