package interop

import (
	"context"
	cryptotls "crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	zkclient "gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"
	"gregor/test/kit/reference"
	zk "gregor/test/kit/zookeeper"
)

// secureZK is gregor's or Apache's ZooKeeper server, set up with TLS and SASL users. It includes
// the CA that issues the client certificates.
type secureZK struct {
	*zk.Server
	secure string // address for TLS
	dir    string
	ca     *kit.Authority
}

func startSecureZK(t *testing.T, apache bool) *secureZK {
	t.Helper()
	port := kit.FreePort(t)
	z := &secureZK{secure: fmt.Sprintf("localhost:%d", port), dir: t.TempDir(), ca: kit.NewAuthority(t)}
	users := z.jaas(t, "Server", `user_super="super-secret" user_alice="alice-secret"`)
	z.Server = zk.Start(t, zk.Options{Apache: apache, Java: []string{"java.security.auth.login.config=" + users}, Extra: []string{
		fmt.Sprintf("secureClientPort=%d", port), "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
		"ssl.keyStore.location=" + z.ca.Issue("server", time.Now().Add(time.Hour)),
		"ssl.trustStore.location=" + z.ca.File, "java.security.auth.login.config=" + users,
	}})
	z.awaitTLS(t)
	return z
}

// awaitTLS waits until the server responds on its TLS port. Apache ZooKeeper opens that port later
// than the plaintext port.
func (z *secureZK) awaitTLS(t *testing.T) {
	t.Helper()
	store := z.ca.Issue("probe", time.Now().Add(time.Hour))
	pair, err := cryptotls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	config := kit.Trusting(t, z.ca.File)
	config.Certificates = []cryptotls.Certificate{pair}
	kit.Eventually(t, func() error {
		conn, err := cryptotls.DialWithDialer(&net.Dialer{Timeout: kit.Patience}, "tcp", z.secure, config)
		if err != nil {
			return err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second)) // a server that is starting may never answer this connection
		if _, err := io.WriteString(conn, "srvr"); err != nil {
			return err
		}
		answer, err := io.ReadAll(conn)
		if !strings.Contains(string(answer), "Mode: ") {
			return fmt.Errorf("%s answers %q, %v", z.secure, answer, err)
		}
		return nil
	})
}

// jaas writes a login configuration with one section.
func (z *secureZK) jaas(t *testing.T, section, options string) string {
	t.Helper()
	return writeFile(t, z.dir, section+".conf", section+" { org.apache.zookeeper.server.auth.DigestLoginModule required "+options+"; };")
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// tlsLines returns Kafka's settings for connecting to ZooKeeper with a client certificate.
func (z *secureZK) tlsLines(commonName string) []string {
	return []string{
		"zookeeper.ssl.client.enable=true", "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
		"zookeeper.ssl.truststore.location=" + z.ca.File,
		"zookeeper.ssl.keystore.location=" + z.ca.Issue(commonName, time.Now().Add(time.Hour)),
	}
}

// zkACL matches one ACL entry in the output of the shell's getAcl command.
var zkACL = regexp.MustCompile(`'(?:x509|sasl|digest|world|ip),.*\n: \w+`)

// TestZooKeeperSecure runs Apache's ZooKeeper shell and gregor's against both Apache's server and
// gregor's. The shells authenticate once with a TLS certificate and once with SASL.
func TestZooKeeperSecure(t *testing.T) {
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	for _, apache := range []bool{false, true} {
		z := startSecureZK(t, apache)
		file := writeFile(t, z.dir, "client.properties", strings.Join(z.tlsLines("app"), "\n"))
		login, wrong := z.jaas(t, "Client", `username="alice" password="alice-secret"`), writeFile(t, t.TempDir(), "wrong.conf",
			`Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="alice" password="wrong"; };`)
		for shell, run := range map[string]func(options string, args ...string) string{
			"Apache's shell": func(options string, args ...string) string {
				words := append(strings.Fields(options), reference.ZooKeeperShell, "-server")
				return output(t, func(ctx context.Context) ([]byte, error) {
					return k.Java(ctx, "", words[0], append(words[1:], args...)...).CombinedOutput()
				})
			},
			"our shell": func(options string, args ...string) string {
				return output(t, func(ctx context.Context) ([]byte, error) {
					cmd := exec.CommandContext(ctx, kit.Binary(t), append([]string{"zookeeper-shell"}, args...)...)
					cmd.Env = append(os.Environ(), "KAFKA_OPTS="+options)
					return cmd.CombinedOutput()
				})
			},
		} {
			if apache && shell == "Apache's shell" && !kit.Soak() {
				// Apache's shell against Apache's server involves no gregor code. It only validates
				// the test itself.
				continue
			}
			name := strings.Fields(shell)[0]
			for _, c := range []struct{ what, options, server, id string }{
				{"tls", "-Xmx64m", z.secure, "'x509,'CN=app%2CO=Example\n: cdrwa"},
				{"login", "-Djava.security.auth.login.config=" + login, z.Addr, "'sasl,'alice\n: cdrwa"},
			} {
				args := []string{c.server}
				if c.what == "tls" {
					args = append(args, "-zk-tls-config-file", file)
				}
				path := "/" + c.what + name[:1]
				created := run(c.options, append(args, "create", path, "x", "auth::cdrwa")...)
				if got := zkACL.FindString(run(c.options, append(args, "getAcl", path)...)); got != c.id {
					t.Errorf("%s, Apache's server %v, %s: the ACL is %q, want %q\n%s", shell, apache, c.what, got, c.id, created)
				}
			}
			if out := run("-Djava.security.auth.login.config="+wrong, z.Addr, "get", "/login"+name[:1]); !strings.Contains(out,
				"AuthFailed") && !strings.Contains(out, "wrong user or password") {
				t.Errorf("%s, Apache's server %v, a wrong password: %s", shell, apache, out)
			}
		}
	}
}

// output runs a command, and returns its output followed by any error. The test fails if the
// command takes more than a minute.
func output(t *testing.T, run func(context.Context) ([]byte, error)) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, err := run(ctx)
	if ctx.Err() != nil {
		t.Errorf("a command does not end: %s", out)
	}
	if err != nil {
		return fmt.Sprintf("%s\n%v", out, err)
	}
	return string(out)
}

// TestZooKeeperSecureBrokers starts a gregor broker and an Apache Kafka 3.9 broker with
// zookeeper.set.acl, and compares the ACLs of the znodes that they create. It uses gregor's
// ZooKeeper server. The soak run also uses Apache ZooKeeper.
func TestZooKeeperSecureBrokers(t *testing.T) {
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	for _, apache := range kit.Size([]bool{false}, []bool{true, false}) {
		z := startSecureZK(t, apache)
		lines := append(z.tlsLines("kafka"), "zookeeper.set.acl=true")
		n, err := k.StartBroker(t.Context(), reference.BrokerOptions{
			Dir: t.TempDir(), Port: kit.FreePort(t), ID: 1, ZooKeeper: z.secure + "/apache", Heap: "256m", Extra: lines,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		kit.Start(t, kit.Options{Ours: true, Extra: append(lines, "zookeeper.connect="+z.secure+"/ours")})
		kit.Start(t, kit.Options{
			Ours: true, Env: []string{
				"KAFKA_OPTS=-Djava.security.auth.login.config=" + z.jaas(t, "Client", `username="alice" password="alice-secret"`),
			},
			Extra: []string{"zookeeper.set.acl=true", "zookeeper.connect=" + z.Addr + "/login"},
		})

		props := map[string]string{}
		for _, line := range lines {
			key, value, _ := strings.Cut(line, "=")
			props[key] = value
		}
		dialer, err := secure.NewDialer(props)
		if err != nil {
			t.Fatal(err)
		}
		c, err := zkclient.Dial(t.Context(), z.secure, 20*time.Second, dialer.Dial, func(zkclient.Event) {})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for _, path := range []string{
			"", "/brokers", "/brokers/ids", "/brokers/ids/1", "/brokers/topics", "/brokers/seqid",
			"/cluster", "/cluster/id", "/config", "/config/topics", "/config/users", "/config/brokers",
			"/config/changes", "/consumers", "/controller", "/controller_epoch", "/admin",
			"/admin/delete_topics", "/isr_change_notification", "/latest_producer_id_block",
		} {
			acl := func(root string) string {
				reply, err := c.Call(t.Context(), &proto.GetACLRequest{Path: root + path})
				if err != nil {
					return err.Error()
				}
				return fmt.Sprint(reply.(*proto.GetACLReply).ACL)
			}
			want := acl("/apache")
			login := strings.ReplaceAll(want, "x509 CN=kafka,O=Example", "sasl alice")
			// This client is not alice, so it can read the ACLs of her znodes only if they are
			// world-readable.
			if login != want && !strings.Contains(login, "world") {
				login = proto.NoAuth.Error()
			}
			if acl("/ours") != want || acl("/login") != login {
				t.Errorf("Apache's server %v, %s: with a certificate %s, with a login %s, Apache Kafka has %s",
					apache, path, acl("/ours"), acl("/login"), want)
			}
		}
	}
}
