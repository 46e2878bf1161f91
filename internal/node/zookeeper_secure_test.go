package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/zookeeper"
	zkclient "gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
	zksecure "gregor/internal/zookeeper/secure"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// secureKeeper is a ZooKeeper server with TLS and the user "kafka". It also holds the address and
// credentials that brokers need to connect.
type secureKeeper struct {
	*keeper
	ca *kit.Authority
	// secure is the value of zookeeper.connect for the TLS port.
	secure string
	// jaas is the path of a JAAS file with the credentials of the user "kafka".
	jaas string
}

func startSecureZooKeeper(t *testing.T) *secureKeeper {
	t.Helper()
	z := &secureKeeper{keeper: &keeper{t: t, dir: t.TempDir()}, ca: kit.NewAuthority(t)}
	z.jaas = loginConfig(t, `user_kafka="kafka-secret"`, `username="kafka" password="kafka-secret"`)
	c := zookeeper.Config{
		DataDir: z.dir, ClientPortAddress: "127.0.0.1", TickTime: 200 * time.Millisecond,
		MaxSessionTimeout: time.Minute, PreAllocBytes: 1 << 20,
	}
	c.Secure = zookeeper.Secure{Listen: true, Address: "127.0.0.1", CertificateACL: true, SASLACL: true, LoginConfig: z.jaas,
		SSL: map[string]string{
			"ssl.keyStore.location": z.ca.Issue("zookeeper", time.Now().Add(time.Hour)), "ssl.trustStore.location": z.ca.File,
		}}
	var err error
	if z.Server, err = zookeeper.Start(t.Context(), c, logging.New(t.Output(), slog.LevelWarn).Part("server")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(z.end)
	z.port = z.Addr().(*net.TCPAddr).Port
	z.secure = fmt.Sprintf("zookeeper.connect=127.0.0.1:%d", z.SecureAddr().(*net.TCPAddr).Port)
	return z
}

// loginConfig writes a JAAS file with the given options for a ZooKeeper server and client, and
// returns its path.
func loginConfig(t *testing.T, server, client string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "jaas.conf")
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required "
	if err := os.WriteFile(path, []byte("Server { "+module+server+"; };\nClient { "+module+client+"; };\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (z *secureKeeper) tls(commonName string) []string {
	return []string{
		z.secure, "zookeeper.ssl.client.enable=true", "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
		"zookeeper.ssl.truststore.location=" + z.ca.File,
		"zookeeper.ssl.keystore.location=" + z.ca.Issue(commonName, time.Now().Add(time.Hour)),
	}
}

// TestBrokersOwnTheirZnodes runs brokers with zookeeper.set.acl=true that authenticate with a
// certificate or with SASL. The cluster must work normally. Other ZooKeeper clients must be unable
// to change the brokers' znodes, or to read those with secrets.
func TestBrokersOwnTheirZnodes(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"certificate", "login"} {
		t.Run(by, func(t *testing.T) {
			z := startSecureZooKeeper(t)
			props := []string{z.connect(), "java.security.auth.login.config=" + z.jaas}
			if by == "certificate" {
				props = z.tls("kafka")
			}
			props = append(props, "zookeeper.set.acl=true", "broker.id=")
			var nodes []*Node
			for i := range 2 {
				props[len(props)-1] = fmt.Sprintf("broker.id=%d", i)
				nodes = append(nodes, run(t, t.TempDir(), props...))
			}
			cl := kit.Client(t, nodes[1].Addr(""))
			if _, err := kadm.NewClient(cl).CreateTopic(kit.Context(t), 1, 2, nil, "t"); err != nil {
				t.Fatal(err)
			}
			if err := cl.ProduceSync(kit.Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			other, err := zkclient.Dial(t.Context(), z.Addr().String(), 10*time.Second, new(zksecure.Dialer).Dial, func(zkclient.Event) {})
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			// Retry, because the controller mirrors topics to Kafka's usual znodes asynchronously.
			kit.Eventually(t, func() error {
				_, err := other.Call(kit.Context(t), &proto.GetDataRequest{Path: "/brokers/topics/t"})
				return err
			})
			for _, c := range []struct {
				req  proto.Request
				want error
			}{
				{&proto.SetDataRequest{Path: "/brokers/topics/t", Version: -1}, proto.NoAuth},
				{&proto.GetDataRequest{Path: "/gregor/head"}, proto.NoAuth},
				{&proto.GetDataRequest{Path: "/config/users"}, proto.NoAuth},
				{&proto.SetDataRequest{Path: "/controller", Version: -1}, proto.NoAuth},
				{&proto.CreateRequest{Type: proto.OpCreate, Path: "/consumers/old", ACL: proto.OpenACL()}, nil},
			} {
				if _, err := other.Call(kit.Context(t), c.req); !errors.Is(err, c.want) {
					t.Errorf("%s %+v by another client: %v, want %v", c.req.Op(), c.req, err, c.want)
				}
			}
			if _, err := startOver(t, nil, t.TempDir(), z.connect(), "broker.id=7"); err == nil ||
				!strings.Contains(err.Error(), "must log in at ZooKeeper") {
				t.Errorf("a broker without a login: %v", err)
			}
		})
	}
}

// A broker that cannot connect or log in to ZooKeeper must report the cause instead of waiting
// forever.
func TestZooKeeperRefusesBroker(t *testing.T) {
	t.Parallel()
	z := startSecureZooKeeper(t)
	foreign := kit.NewAuthority(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	wrong := loginConfig(t, "", `username="kafka" password="wrong"`)
	for name, c := range map[string]struct {
		props []string
		want  string
	}{
		"wrong password": {
			[]string{z.connect(), "java.security.auth.login.config=" + wrong},
			"user kafka cannot log in at ZooKeeper: wrong user or password",
		},
		"foreign server": {
			append(z.tls("kafka"), "zookeeper.ssl.truststore.location="+foreign.File), "an authority that is not trusted",
		},
		"foreign client": {
			append(z.tls("kafka"), "zookeeper.ssl.keystore.location="+foreign.Issue("kafka", time.Now().Add(time.Hour))),
			"refuses the client's certificate",
		},
		"expired client": {
			append(z.tls("kafka"), "zookeeper.ssl.keystore.location="+z.ca.Issue("kafka", time.Now().Add(-time.Hour))),
			"refuses the client's certificate",
		},
		"plaintext to TLS":   {[]string{z.secure}, "set zookeeper.ssl.client.enable=true"},
		"TLS to plaintext":   {append(z.tls("kafka"), z.connect()), "secureClientPort"},
		"silent server":      {append(z.tls("kafka"), "zookeeper.connect="+silent.Addr().String()), "within 2s"},
		"nobody owns znodes": {[]string{z.connect(), "zookeeper.set.acl=true"}, "zookeeper.set.acl=true needs a user or a certificate"},
		"missing store": {
			append(z.tls("kafka"), "zookeeper.ssl.keystore.location=/none.pem"), "zookeeper.ssl.keystore.location=/none.pem",
		},
		"missing section": {
			[]string{z.connect(), "java.security.auth.login.config=" + z.jaas, "zookeeper.sasl.clientconfig=Other"}, "no section Other",
		},
		"lists of revoked": {append(z.tls("kafka"), "zookeeper.ssl.crl.enable=true"), "revo"},
		"class of Java": {
			[]string{z.connect(), "zookeeper.clientCnxnSocket=com.example.Socket"},
			"zookeeper.clientCnxnSocket=com.example.Socket is not supported",
		},
		"login is switched on": {
			[]string{z.connect(), "java.security.auth.login.config=" + wrong, "zookeeper.sasl.client=true"}, "cannot log in",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := kit.Context(t)
			_, err := startOver(t, nil, t.TempDir(), append(c.props, "broker.id=1", "zookeeper.connection.timeout.ms=2000")...)
			if err == nil || !strings.Contains(err.Error(), c.want) || ctx.Err() != nil {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}
