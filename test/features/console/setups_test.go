package console

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// trusting makes Chromium accept the certificate in a PEM key store, and no other.
func trusting(t *testing.T, keyStore string) chromedp.ExecAllocatorOption {
	pair, err := tls.LoadX509KeyPair(keyStore, keyStore)
	kit.Must(t, err)
	digest := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo)
	return chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(digest[:]))
}

func TestAReaderOverHTTPSHasNoFindingsAndIsLoggedOutWithTheUser(t *testing.T) {
	ca := kit.NewAuthority(t)
	keyStore := ca.Issue("broker", time.Now().AddDate(1, 0, 0))
	b, port := newBrowser(t, trusting(t, keyStore)), kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		"web.listener=https://localhost:0", "web.console=login", authorizer, "super.users=User:ANONYMOUS",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_SSL://localhost:0", port),
		"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+keyStore, "ssl.truststore.type=PEM", "ssl.truststore.location="+ca.File,
	)})
	kit.CreateTopic(t, s.Addr, "orders", 1)
	alter := func(change ...string) {
		kit.MustTool(t, "configs", append(change, "--bootstrap-server", s.Addr, "--alter", "--user", "alice")...)
	}
	alter("--add-config", "SCRAM-SHA-256=[password=first]")
	kit.MustTool(t, "acls", "--bootstrap-server", s.Addr, "--add", "--allow-principal", "User:alice",
		"--operation", "Read", "--topic", "orders")
	b.base = consoleURL(t, s)
	b.open("/")
	b.submit("login", "user=alice", "password=first")
	b.see("#status", "Live")
	b.see("#findings", "The doctor found 0 errors, 0 warnings and 0 notes")
	b.review("reader")

	// An open page leads to the login form by itself.
	b.navigateDuring(func() { alter("--add-config", "SCRAM-SHA-256=[password=second]") })
	b.submit("login", "user=alice", "password=second")
	b.open("/topic/settings?name=orders") // This page does not update itself.
	alter("--delete-config", "SCRAM-SHA-256")
	b.open("/topic/records?name=orders")
	b.see("h1", "Log in")
}

func TestOnZooKeeper(t *testing.T) {
	b := newBrowser(t)
	z := zookeeper.StartAny(t)
	b.base = consoleURL(t, kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, ZooKeeper: z.Connect, Extra: withConsole()}).Node(1))
	b.open("/topics")
	b.act("create-topic", "name=log")
	b.follow("Produce")
	b.act("produce", "value=first")
	b.open("/")
	b.see("#picture", "log")
	b.follow("ZooKeeper keeps the metadata")
	b.see("#zookeeper", "Active controller Broker 1", "connected for", z.Connect)
	b.open("/cluster/settings?key=deleted.topic.retention.ms")
	b.act("set", "value=2d", "confirm=all brokers")
	b.open("/topic?name=log")
	b.see("main", "from the trash for 2 days")
	b.act("delete-topic", "confirm=log")
	b.follow("Trash")
	b.see("#trash", "log 1")
	b.open("/users")
	b.see("main", "No listener for clients has SCRAM")
	b.count("#create-user", 0)
}

func TestTheConsoleUsesASeparateRegistry(t *testing.T) {
	registry := fmt.Sprint("http://localhost:", kit.FreePort(t))
	b, s := start(t, "web.console.schema.registry.url="+registry)
	file := filepath.Join(t.TempDir(), "schema-registry.properties")
	settings := "listeners=" + registry + "\nkafkastore.bootstrap.servers=" + s.Addr + "\nkafkastore.topic.replication.factor=1\n"
	kit.Must(t, os.WriteFile(file, []byte(settings), 0o600))
	service := kit.StartProcess(t, exec.Command(kit.Binary(t), "schema-registry-start", file))
	kit.CreateTopic(t, s.Addr, "log", 1)
	kit.AwaitText(t, service.Out.String, "Server started")

	b.open("/subjects")
	b.act("register-schema", "subject=log-value", `schema="int"`)
	b.open("/topic/produce?name=log")
	b.act("produce", "value=42")
	b.open("/topic/records?name=log&where=value==42")
	b.see("#records", "42 Avro")
}
