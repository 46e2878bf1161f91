package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// TestTLS connects Kafka's Java tools, librdkafka and gregor's tools to a listener that requires
// client certificates. Each client uses its usual key store format.
func TestTLS(t *testing.T) {
	t.Parallel()
	runner, err := kafka(t).StartRunner(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer runner.Close()
	store := func(name string) string {
		return filepath.Join(kit.Root(), "internal", "auth", "tls", "testdata", name)
	}
	plain, safe := kit.FreePort(t), kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: plain, Extra: []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SAFE://localhost:%d", plain, safe),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SAFE:SSL,CONTROLLER:PLAINTEXT", "ssl.client.auth=required",
		"ssl.keystore.location=" + store("server.p12"), "ssl.keystore.password=secret",
		"ssl.truststore.location=" + store("trust.jks"), "ssl.truststore.password=secret",
	}})
	s.Addr = fmt.Sprintf("localhost:%d", safe)
	properties := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(properties, []byte(strings.Join([]string{
		"security.protocol=SSL",
		"ssl.keystore.location=" + store("server.jks"), "ssl.keystore.password=storesecret", "ssl.key.password=keysecret",
		"ssl.truststore.location=" + store("trust.p12"), "ssl.truststore.password=secret",
	}, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	at := []string{"--bootstrap-server", s.Addr, "--command-config", properties}
	java := func(stdin, tool string, args ...string) string {
		t.Helper()
		r, err := runner.Run(time.Minute, stdin, tool, append(at, args...)...)
		if err != nil || r.Code != 0 {
			t.Errorf("Apache Kafka's %s: exit code %d, %v\n%s", tool, r.Code, err, r.Stderr)
		}
		return r.Stdout
	}
	java("", "topics", "--create", "--topic", "t")
	java("from Java\n", "console-producer", "--topic", "t")
	librdkafka := []string{
		"-X", "security.protocol=ssl", "-X", "ssl.ca.location=" + store("ca.pem"), "-X", "ssl.certificate.location=" + store("server.pem"),
		"-X", "ssl.key.location=" + store("server.pem"), "-t", "t",
	}
	kcat(t, s, "from librdkafka\n", append(librdkafka, "-P")...)
	if r := kit.Tool(t.Context(), t, "from gregor\n", "console-producer", append(at, "--topic", "t")...); r.Code != 0 {
		t.Errorf("our producer: %s", r.Stderr)
	}
	want := "from Java\nfrom librdkafka\nfrom gregor\n"
	if got := kcat(t, s, "", append(librdkafka, "-C", "-e")...); got != want {
		t.Errorf("librdkafka reads %q", got)
	}
	if got := java("", "console-consumer", "--topic", "t", "--from-beginning", "--max-messages", "3"); got != want {
		t.Errorf("Java reads %q", got)
	}
	r := kit.Tool(t.Context(), t, "", "console-consumer", append(at, "--topic", "t", "--from-beginning", "--max-messages", "3")...)
	if r.Stdout != want {
		t.Errorf("our consumer reads %q\n%s", r.Stdout, r.Stderr)
	}
	// A client that does not use TLS must be refused.
	if r := kit.Tool(t.Context(), t, "", "topics", "--list", "--bootstrap-server", s.Addr); r.Code == 0 {
		t.Errorf("a client without TLS is served: %s", r.Stdout)
	}
}
