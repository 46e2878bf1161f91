package source_test

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/auth/sasl"
	"gregor/internal/config/jvm"
	"gregor/internal/mirror/source"
	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// securedBroker has a listener for each security protocol.
type securedBroker struct {
	addr      map[string]string // by protocol
	authority *kit.Authority
}

const sessionLifetime = 1200 * time.Millisecond

func startSecuredBroker(t *testing.T) securedBroker {
	b := securedBroker{addr: map[string]string{}, authority: kit.NewAuthority(t)}
	var listeners []string
	for _, protocol := range []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"} {
		b.addr[protocol] = fmt.Sprintf("localhost:%d", kit.FreePort(t))
		listeners = append(listeners, protocol+"://"+b.addr[protocol])
	}
	users := sasl.PlainModule + ` required user_ann="s3\"cret";`
	broker, err := gregor.Start(t.Context(), gregor.Config{Properties: map[string]string{
		"listeners":                                           strings.Join(listeners, ","),
		"ssl.keystore.type":                                   "PEM",
		"ssl.keystore.location":                               b.authority.Issue("broker", time.Now().Add(time.Hour)),
		"ssl.truststore.type":                                 "PEM",
		"ssl.truststore.location":                             b.authority.File,
		"listener.name.ssl.ssl.client.auth":                   "required",
		"sasl.enabled.mechanisms":                             "PLAIN,SCRAM-SHA-512",
		"listener.name.sasl_ssl.plain.sasl.jaas.config":       users,
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": users,

		"listener.name.sasl_plaintext.sasl.enabled.mechanisms":      "PLAIN,OAUTHBEARER",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": sasl.OAuthModule + " required;",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config":     sasl.ScramModule + " required;",
		"connections.max.reauth.ms":                                 fmt.Sprint(sessionLifetime.Milliseconds()),
		"delegation.token.secret.key":                               "a key for the tokens of this test",
	}})
	kit.Must(t, err)
	t.Cleanup(func() { _ = broker.Close() })
	return b
}

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	kit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// portable converts a file whose lines are separated by "|", with the given KAFKA_OPTS.
func portable(t *testing.T, lines, opts string) (map[string]string, []string, error) {
	java := jvm.Read(jvm.Tool, func(name string) string { return map[string]string{"KAFKA_OPTS": opts}[name] })
	return source.Portable(writeFile(t, strings.ReplaceAll(filepath.ToSlash(lines), "|", "\n")), java)
}

// connect converts the lines as the tool does, and connects with the result as a broker does.
func connect(t *testing.T, addr, lines, opts string) (*peer.Conn, error) {
	props, _, err := portable(t, lines, opts)
	if err != nil {
		return nil, err
	}
	dial, err := source.Dialer(props, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	conn, err := peer.Dial(kit.Context(t), peer.Options{Addr: addr, Dial: dial})
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { conn.Close() })
	_, err = conn.Do(kit.Context(t), kmsg.NewPtrMetadataRequest())
	return conn, err
}

func loginLines(mechanism, module, options string) string {
	return "|sasl.mechanism=" + mechanism + "|sasl.jaas.config=" + module + " required " + options + ";"
}

func (b securedBroker) trust() string {
	return "|ssl.truststore.type=PEM|ssl.truststore.location=" + b.authority.File
}

func (b securedBroker) annOverTLS(t *testing.T) *peer.Conn {
	jaas := writeFile(t, "KafkaClient { "+sasl.PlainModule+` required username="ann" password="s3\"cret"; };`)
	conn, err := connect(t, b.addr["SASL_SSL"], "security.protocol=SASL_SSL|sasl.mechanism=PLAIN",
		"-Djava.security.auth.login.config="+jaas+" -Djavax.net.ssl.trustStore="+b.authority.File)
	kit.Must(t, err)
	return conn
}

func TestEachLoginWorksOrSaysWhatIsWrong(t *testing.T) {
	b := startSecuredBroker(t)
	key := func(a *kit.Authority) string {
		return "|ssl.keystore.type=PEM|ssl.keystore.location=" + a.Issue("ann", time.Now().Add(time.Hour))
	}
	const ssl, saslPlain, saslSSL = "security.protocol=SSL", "security.protocol=SASL_PLAINTEXT", "security.protocol=SASL_SSL"
	ann := loginLines("PLAIN", sasl.PlainModule, `username="ann" password='s3"cret'`)
	bob := `username="bob" password="pw"`
	_, err := kadm.NewClient(kit.Client(t, b.addr["PLAINTEXT"])).AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "bob", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "pw"}})
	kit.Must(t, err)
	resp, err := b.annOverTLS(t).Do(kit.Context(t), kmsg.NewPtrCreateDelegationTokenRequest())
	kit.Must(t, err)
	token := resp.(*kmsg.CreateDelegationTokenResponse)
	withToken := fmt.Sprintf(`username=%q password=%q tokenauth=true`, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	for _, test := range []struct{ listener, lines, want string }{
		{"PLAINTEXT", "", ""},
		{"SSL", ssl + b.trust() + key(b.authority), ""},
		{"SASL_PLAINTEXT", saslPlain + ann, ""},
		{"SASL_PLAINTEXT", saslPlain + loginLines("OAUTHBEARER", sasl.OAuthModule, `unsecuredLoginStringClaim_sub="ann"`), ""},
		{"SASL_SSL", saslSSL + b.trust() + loginLines("SCRAM-SHA-512", sasl.ScramModule, bob), ""},
		{"SASL_SSL", saslSSL + b.trust() + loginLines("SCRAM-SHA-512", sasl.ScramModule, withToken), ""},
		{"SASL_PLAINTEXT", saslPlain + loginLines("PLAIN", sasl.PlainModule, bob), "login failed for user bob with PLAIN"},
		{"SASL_PLAINTEXT", saslPlain + loginLines("SCRAM-SHA-256", sasl.ScramModule, bob), "does not offer the mechanism SCRAM-SHA-256"},
		{"PLAINTEXT", saslPlain + ann, "may not use SASL"},
		{"SASL_SSL", saslPlain + ann, "TLS"},
		{"SSL", "", "TLS"},
		{"PLAINTEXT", ssl + b.trust(), "does not use TLS"},
		{"SASL_SSL", saslSSL + ann, "ssl.truststore does not have"},
		{"SSL", ssl + b.trust(), "requires a certificate"},
		{"SSL", ssl + b.trust() + key(kit.NewAuthority(t)), "refuses the client's certificate"},
		{"SASL_SSL", saslSSL + loginLines("AWS_MSK_IAM", "software.amazon.msk.auth.iam.IAMLoginModule", ""), "IAM login"},
	} {
		_, err := connect(t, b.addr[test.listener], test.lines, "")
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s at %s: got %v, want %q", test.lines, test.listener, err, test.want)
		}
	}
}

func TestConnectionOutlivesItsSession(t *testing.T) {
	conn := startSecuredBroker(t).annOverTLS(t)
	began := time.Now()
	kit.Until(t, "two sessions have expired", func() bool {
		_, err := conn.Do(kit.Context(t), kmsg.NewPtrMetadataRequest())
		kit.Must(t, err)
		return time.Since(began) > 2*sessionLifetime
	})
}
