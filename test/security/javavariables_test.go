package security

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestEachCommandJudgesJavaOptions: an option that asks for a missing protection stops servers and tools, whichever variable has it.
func TestEachCommandJudgesJavaOptions(t *testing.T) {
	t.Parallel()
	b := setup{}.configure(t)
	withTLS := writeFile(t, "client.properties", "security.protocol=SSL\n")
	zooKeeper := writeFile(t, "zoo.cfg", "clientPortAddress=127.0.0.1\nclientPort="+strings.Split(freeAddr(t), ":")[1]+"\ndataDir="+t.TempDir())
	const manager = "-Djava.security.manager"
	for _, c := range []struct {
		variable, value string
		args            []string
	}{
		{"JAVA_TOOL_OPTIONS", manager, []string{"server-start", "-daemon", b.file}},
		{"EXTRA_ARGS", "@" + writeFile(t, "arguments", manager), []string{"server-start", b.file}},
		{"KAFKA_HEAP_OPTS", manager, []string{"storage", "format", "-c", b.file, "-t", "U2VjdXJpdHlDaGVja3MwMQ"}},
		{"KAFKA_JMX_OPTS", manager, []string{"recover", "--config", b.file}},
		{"JDK_JAVA_OPTIONS", manager, []string{"up", "--data", t.TempDir(), "--port", strings.Split(freeAddr(t), ":")[1]}},
		{"SERVER_JVMFLAGS", manager, []string{"zookeeper-server-start", zooKeeper}},
		{"ZOO_ENABLE_AUTH", "yes", []string{"zookeeper-server-start", zooKeeper}},
		{"_JAVA_OPTIONS", "-Dcom.redhat.fips=true", []string{"topics", "--list", "--bootstrap-server", b.addr["ADMIN"], "--command-config", withTLS}},
	} {
		b.setup.env = []string{c.variable + "=" + c.value, "LOG_DIR=" + t.TempDir()}
		p := kit.StartProcess(t, b.command(c.args...))
		if code := p.Wait(t); code == 0 || !strings.Contains(p.Out.String(), c.variable) {
			t.Errorf("%s with %s ends with %d:\n%s", c.args[0], c.variable, code, p.Out.String())
		}
	}
}

// TestJavaOptionsWithNothingToDecide: options of the whole machine about TLS stop neither a broker nor a tool without TLS.
func TestJavaOptionsWithNothingToDecide(t *testing.T) {
	t.Parallel()
	b := setup{env: []string{
		"JAVA_TOOL_OPTIONS=-Dcom.redhat.fips=true -Djavax.net.ssl.trustStore=/missing -Djavax.net.ssl.trustStorePassword=hush -Dadmin.password=hush",
	}}.start(t)
	out, err := b.command("configs", "--bootstrap-server", b.addr["ADMIN"], "--describe", "--all", "--broker", "1").CombinedOutput()
	if all := string(out) + b.log(); err != nil || strings.Contains(all, "hush") || strings.Contains(all, "admin.password") {
		t.Errorf("%v:\n%s", err, all)
	}
}
