package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit/reference"
)

// TestConnectPage runs the Kafka Connect and MirrorMaker 2 examples in
// docs/applications/kafka-connect.md, with the properties files shown there.
func TestConnectPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/kafka-connect.md")
	installConnect(t, p)
	p.Broker()
	p.Write("worker.properties", p.Block("key.converter="))
	p.Write("source.properties", p.Block("connector.class="))
	p.Write("mirror.properties", p.Block("clusters="))

	p.Start("connect-standalone.sh")
	p.Run("--topic orders", "first order")

	p.Start("gregor up").PrintsAsShown()
	p.Start("connect-mirror-maker.sh")
	p.Run("--topic main.orders", "first order")

	p.Append("orders.txt", "second order")
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9095 --topic main.orders --partition 0 --offset 1 --max-messages 1",
		"second order")
}

// installConnect installs Kafka Connect from Maven, in the layout of Apache Kafka's release
// archive. Maven lacks the start scripts, so it writes minimal ones that run the same classes. Like
// Apache's scripts, they leave the file connectors off the class path. The test therefore fails if
// the plugin.path in the documentation is wrong.
func installConnect(t *testing.T, p *page.Page) {
	k, err := reference.Fetch(t.Context(), reference.VersionConnect, "connect-runtime", "connect-mirror", "connect-file")
	if err != nil {
		t.Fatal(err)
	}
	jars, err := filepath.Glob(k.ClassPath())
	if err != nil {
		t.Fatal(err)
	}
	var classPath []string
	for _, jar := range jars {
		if !strings.HasPrefix(filepath.Base(jar), "connect-file") {
			classPath = append(classPath, jar)
		}
	}
	home := p.Path("/opt/kafka_2.13-" + reference.VersionConnect)
	if err := os.MkdirAll(filepath.Join(home, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Dir(k.ClassPath()), filepath.Join(home, "libs")); err != nil {
		t.Fatal(err)
	}
	for script, class := range map[string]string{
		"connect-standalone.sh": "cli.ConnectStandalone", "connect-mirror-maker.sh": "mirror.MirrorMaker",
	} {
		java := strings.Join(k.Java(t.Context(), "", "org.apache.kafka.connect."+class).Args, "' '")
		java = strings.Replace(java, k.ClassPath(), strings.Join(classPath, ":"), 1)
		if err := os.WriteFile(filepath.Join(home, "bin", script), []byte("#!/bin/sh\nexec '"+java+"' \"$@\"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}
