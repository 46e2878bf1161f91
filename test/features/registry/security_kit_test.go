package registry

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/acls"
	"gregor/internal/cli/configs"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
	"gregor/internal/node"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const (
	plainLogin     = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	withAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin"
	withPasswords  = `listeners=SASL_PLAINTEXT://127.0.0.1:0
inter.broker.listener.name=SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=` + plainLogin + ` user_admin="admin-secret" user_ann="ann-secret";`
)

// guardedBroker is a broker for the security tests of the schema registry.
type guardedBroker struct {
	*gregor.Broker
	t       *testing.T
	log     kit.Buffer
	hasSASL bool
}

// guardedProperties returns a test broker's default properties, overridden by the given key=value
// lines. If a key repeats, the last value wins.
func guardedProperties(settings ...string) map[string]string {
	props := map[string]string{"node.id": "1", "connection.failed.authentication.delay.ms": "0"}
	for line := range strings.Lines(strings.Join(settings, "\n")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		props[key] = value
	}
	return props
}

func startGuarded(t *testing.T, settings ...string) *guardedBroker {
	t.Helper()
	props := guardedProperties(settings...)
	b := &guardedBroker{t: t, hasSASL: strings.HasPrefix(props["listeners"], "SASL_")}
	var err error
	b.Broker, err = gregor.Start(kit.Context(t), gregor.Config{SchemaRegistry: true, Properties: props, Log: &b.log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func (b *guardedBroker) kafkaAdmin() *kgo.Client {
	return kit.Client(b.t, b.Addr(), kgo.SASL(plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism()))
}

func (b *guardedBroker) configs(args ...string) { b.runTool(configs.Command(), "--alter", args) }
func (b *guardedBroker) acls(args ...string)    { b.runTool(acls.Command(), "--add", args) }

func (b *guardedBroker) runTool(command tool.Command, action string, args []string) {
	args = append(args, action, "--bootstrap-server", b.Addr())
	if b.hasSASL {
		const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" +
			plainLogin + ` username="admin" password="admin-secret";`
		dir := tooltest.WriteFiles(b.t, map[string]string{"admin": login})
		args = append(args, "--command-config", filepath.Join(dir, "admin"))
	}
	if code, out, errs := tooltest.Run(b.t, command, "", args...); code != 0 {
		b.t.Fatalf("%v: exit code %d\n%s%s", args, code, out, errs)
	}
}

// visitor is an HTTP client of the schema registry. It uses the same headers and client certificate
// for every request.
type visitor struct {
	t      *testing.T
	url    string
	header http.Header
	tls    *tls.Config
}

func (b *guardedBroker) visitor() visitor {
	return visitor{t: b.t, url: b.RegistryURL(), header: http.Header{"Content-Type": {"application/json"}}}
}

// visitorFromNetwork starts a broker whose schema registry is configured to listen on all
// interfaces, and returns a client for the registry. A hook binds the actual sockets to loopback.
func visitorFromNetwork(t *testing.T, settings string) visitor {
	v, _, err := config.ParseBroker(guardedProperties(settings, "schema.registry.listener=http://:0", "log.dirs="+t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	listen := func(context.Context, string) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	n, err := node.Start(kit.Context(t), node.Options{Config: v, Hooks: node.Hooks{Listen: listen}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close(context.Background()) })
	return visitor{t: t, url: n.RegistryURL(), header: http.Header{}}
}

func (b *guardedBroker) as(user, password string) visitor { return b.visitor().as(user, password) }

func (v visitor) as(user, password string) visitor {
	return v.with("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
}

// with sets a header, or removes it if the value is empty.
func (v visitor) with(name, value string) visitor {
	v.header = v.header.Clone()
	v.header.Del(name)
	if value != "" {
		v.header.Set(name, value)
	}
	return v
}

func (v visitor) overTLS(ca *kit.Authority, keyStores ...string) visitor {
	v.tls = kit.Trusting(v.t, ca.File)
	for _, store := range keyStores {
		pair, err := tls.LoadX509KeyPair(store, store)
		if err != nil {
			v.t.Fatal(err)
		}
		v.tls.Certificates = append(v.tls.Certificates, pair)
	}
	return v
}

// expect sends an HTTP request, given as "METHOD PATH BODY". It checks the response's status, and
// that the body contains each of the given strings.
func (v visitor) expect(request string, status int, parts ...string) http.Header {
	v.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	req, err := http.NewRequestWithContext(kit.Context(v.t), method, v.url+path, strings.NewReader(body))
	if err != nil {
		v.t.Fatal(err)
	}
	req.Header, req.Host = v.header, v.header.Get("Host")
	resp, err := (&http.Transport{TLSClientConfig: v.tls, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		v.t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(resp.Body)
	isMissing := func(part string) bool { return !strings.Contains(string(answer), part) }
	if resp.StatusCode != status || slices.ContainsFunc(parts, isMissing) {
		v.t.Errorf("%s: got %d %s, want %d with %q", request, resp.StatusCode, answer, status, parts)
	}
	return resp.Header
}

// expectAudit checks the number of matches of each pattern in an audit log.
func expectAudit(t *testing.T, file string, counts map[string]int) {
	t.Helper()
	events, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for pattern, want := range counts {
		if got := len(regexp.MustCompile(pattern).FindAll(events, -1)); got != want {
			t.Errorf("%d events match %s, want %d:\n%s", got, pattern, want, events)
		}
	}
}
