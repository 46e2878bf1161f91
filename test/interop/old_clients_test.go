package interop

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kadm"
)

func startForOldClients(t *testing.T, extra ...string) *kit.Server {
	extra = append(extra, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")
	return kit.Start(t, kit.Options{Ours: true, Extra: extra})
}

func runToEnd(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// expectOldRecords checks that a current client reads the ten records that an old client has
// written with each codec.
func expectOldRecords(t *testing.T, addr, topic string, codecs int) {
	t.Helper()
	for i, r := range kit.ReadPartition(t, addr, topic, 0, int64(10*codecs)) {
		if want := fmt.Sprintf("%d-%d", i/10, i%10); string(r.Value) != want || int(r.Attrs.CompressionType()) != i/10 {
			t.Errorf("record %d is %q with codec %d, want %q", i, r.Value, r.Attrs.CompressionType(), want)
		}
	}
}

func expectCommitted(t *testing.T, addr, groupAndTopic string, want int64) {
	t.Helper()
	offsets, err := kadm.NewClient(kit.Client(t, addr)).FetchOffsets(kit.Context(t), groupAndTopic)
	if got := offsets[groupAndTopic][0].At; err != nil || got != want {
		t.Errorf("the group has committed offset %d (%v), want %d", got, err, want)
	}
}

// pageText returns a function that gets the text at a port of this machine, or the error.
func pageText(port int, path string) func() string {
	return func() string {
		resp, err := (&http.Client{Timeout: kit.Patience}).Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return string(text)
	}
}

func TestOldKafkaNodeIsServedAndNamed(t *testing.T) {
	t.Parallel()
	modules, web := nodeModules(t, "old"), kit.FreePort(t)
	s := startForOldClients(t, fmt.Sprintf("web.listener=http://127.0.0.1:%d", web))
	node := func() *exec.Cmd {
		cmd := exec.CommandContext(kit.Context(t), "node", "old/kafka-node.js", s.Addr, "orders")
		cmd.Env = append(os.Environ(), "NODE_PATH="+modules)
		return cmd
	}
	doctor := func() string {
		return kit.Tool(kit.Context(t), t, "", "doctor", "--bootstrap-server", s.Addr, "--interval-ms", "100").Stdout
	}
	runToEnd(t, node())
	expectOldRecords(t, s.Addr, "orders", 2)
	expectCommitted(t, s.Addr, "orders", 20)
	kit.AwaitText(t, doctor, "client kafka-node-client", "They are served")
	kit.AwaitText(t, pageText(web, "/metrics"),
		`gregor_old_client_requests_total{client_id="kafka-node-client",request="Produce",version="2",result="served"} 2`)

	kit.MustTool(t, "configs", "--bootstrap-server", s.Addr, "--alter", "--broker-defaults", "--add-config", "old.clients.enable=false")
	kit.AwaitText(t, func() string { return kit.MustTool(t, "broker-api-versions", "--bootstrap-server", s.Addr) }, "Fetch(1): 4 to")
	kit.StartProcess(t, node())
	kit.AwaitText(t, s.Log, "set old.clients.enable=true", "client_id=kafka-node-client")
	kit.AwaitText(t, doctor, "Clients are refused")
}

// Release 0.9 writes and reads message format 0, and 0.10 format 1.
func TestOldJavaClients(t *testing.T) {
	t.Parallel()
	for _, version := range kit.Size([]string{"0.10.2.2"}, []string{"0.9.0.1", "0.10.0.1", "0.10.2.2", "0.11.0.3"}) {
		t.Run(version, func(t *testing.T) {
			s := startForOldClients(t)
			runOldJava(t, version, s, "bootstrap.servers="+s.Addr)
		})
	}
}

// This client logs in with version 0 of SaslHandshake, and sends its tokens without a header.
func TestOldJavaClientLogsInOverTLS(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	store, port := filepath.Join(t.TempDir(), "store.p12"), kit.FreePorts(t, 3)
	runToEnd(t, exec.Command("keytool", "-genkeypair", "-keyalg", "RSA", "-dname", "CN=localhost",
		"-keystore", store, "-storepass", "secret"))
	listeners := fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_SSL://localhost:%d", port, port+2)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: []string{
		fmt.Sprintf("%s,CONTROLLER://localhost:%d", listeners, port+1), "advertised." + listeners,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
		"ssl.keystore.location=" + store, "ssl.keystore.password=secret", "group.initial.rebalance.delay.ms=0",
		"sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_ssl.plain.sasl.jaas.config=" + module + `user_ann="secret";`,
	}})
	runOldJava(t, "0.10.2.2", s, fmt.Sprint("bootstrap.servers=localhost:", port+2), "security.protocol=SASL_SSL",
		"ssl.truststore.location="+store, "ssl.truststore.password=secret",
		"sasl.mechanism=PLAIN", "sasl.jaas.config="+module+`username="ann" password="secret";`)
}

func runOldJava(t *testing.T, version string, s *kit.Server, settings ...string) {
	k, err := reference.FetchClients(t.Context(), version)
	kit.Must(t, err)
	classes, err := k.Compile(t.Context(), filepath.Join("old", "OldClients.java"))
	kit.Must(t, err)
	kit.CreateTopic(t, s.Addr, "orders", 1)
	runToEnd(t, k.Java(kit.Context(t), classes, "OldClients", append([]string{"orders"}, settings...)...))
	expectOldRecords(t, s.Addr, "orders", 4)
	expectCommitted(t, s.Addr, "orders", 40)
}

// librdkafka can be told to speak as if the broker were old.
func TestOldModesOfLibrdkafka(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	s := startForOldClients(t)
	lines := strings.Repeat("a line that is worth compressing\n", 100_000)
	for version, codec := range map[string]string{"0.8.2": "snappy", "0.9.0": "lz4"} {
		kit.CreateTopic(t, s.Addr, codec, 1)
		kcat := func(args ...string) *exec.Cmd {
			args = append(args, "-b", s.Addr, "-t", codec, "-X", "api.version.request=false", "-X", "broker.version.fallback="+version)
			return exec.CommandContext(kit.Context(t), "kcat", args...)
		}
		producer := kcat("-P", "-z", codec)
		producer.Stdin = strings.NewReader(lines)
		runToEnd(t, producer)
		if got, err := kcat("-C", "-e", "-X", "check.crcs=true").Output(); err != nil || string(got) != lines {
			t.Errorf("as %s, kcat read %d of %d bytes: %v", version, len(got), len(lines), err)
		}
	}
}
