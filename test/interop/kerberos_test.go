package interop

import (
	"fmt"
	"gregor/test/kit"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// realm is a running MIT Kerberos KDC with the principals kafka/localhost, alice and mallory. Each
// has a keytab, but mallory's is out of date. Alice also has a ticket from kinit.
type realm struct {
	dir string
	env []string // the environment variables for programs that use the realm
}

func startRealm(t *testing.T) *realm {
	r := &realm{dir: t.TempDir()}
	conf, addr := r.file("krb5.conf"), fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t))
	r.env = []string{"KRB5_CONFIG=" + conf, "KRB5_KDC_PROFILE=" + conf, "KRB5CCNAME=" + r.file("tickets")}
	writeLines(t, conf, "[libdefaults]", "default_realm = GREGOR.TEST",
		"dns_lookup_kdc = false", "dns_lookup_realm = false", "dns_canonicalize_hostname = false",
		`qualify_shortname = ""`, "rdns = false", "udp_preference_limit = 1",
		"[realms]", "GREGOR.TEST = {", "kdc = "+addr, "kdc_listen = "+addr, "kdc_tcp_listen = "+addr,
		"database_name = "+r.file("db"), "key_stash_file = "+r.file("stash"), "}")
	command := func(line string) *exec.Cmd {
		words := strings.Fields(line)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir, cmd.Env = r.dir, append(cmd.Environ(), r.env...)
		return cmd
	}
	lines := []string{"kdb5_util create -s -P secret"}
	for _, name := range []string{"kafka/localhost", "alice", "mallory"} {
		lines = append(lines, "kadmin.local addprinc +requires_preauth -randkey "+name,
			"kadmin.local ktadd -k "+path.Base(name)+".keytab "+name)
	}
	for _, line := range append(lines, "kadmin.local cpw -randkey mallory") {
		if out, err := command(line).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	kit.StartProcess(t, command("krb5kdc -n"))
	kit.Eventually(t, func() error { return command("kinit -k -t alice.keytab alice").Run() })
	return r
}

func (r *realm) file(name string) string { return filepath.Join(r.dir, name) }

// config returns a key=value pair that points to the realm's krb5.conf. It works both as a setting
// and as a Java system property.
func (r *realm) config() string { return "java.security.krb5.conf=" + r.file("krb5.conf") }

const kerberosLogin = "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required serviceName=kafka "

func (r *realm) login(name string) string {
	return fmt.Sprintf(`%suseKeyTab=true storeKey=true keyTab="%s" principal="%s@GREGOR.TEST";`,
		kerberosLogin, r.file(path.Base(name)+".keytab"), name)
}

// TestKerberosBetweenNodes runs a gregor node and an Apache Kafka broker in one cluster. They
// authenticate to each other with Kerberos, and re-authenticate every two seconds.
func TestKerberosBetweenNodes(t *testing.T) {
	r := startRealm(t)
	t.Setenv("JAVA_TOOL_OPTIONS", "-D"+r.config())
	first, second, quorum := kit.FreePort(t), kit.FreePort(t), kit.FreePort(t)
	settings := func(port int, more string) []string {
		return []string{fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,BROKERS://localhost:%d%s", port, kit.FreePort(t), more),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKERS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
			"inter.broker.listener.name=BROKERS",
			"listener.name.brokers.gssapi." + r.login("kafka/localhost"),
			"listener.name.controller.gssapi." + r.login("kafka/localhost"), "connections.max.reauth.ms=2000"}
	}
	ours := kit.Start(t, kit.Options{Ours: true, Port: first, Env: []string{"KAFKA_OPTS=-D" + r.config()},
		Dir:   formatted(t, 1),
		Extra: append(controllerOf(1, first, quorum), settings(first, fmt.Sprintf(",CONTROLLER://localhost:%d", quorum))...)})
	theirs := kit.Start(t, kit.Options{
		Apache: true, Port: second, Dir: formatted(t, 2), Extra: append(brokerOf(2, second, quorum), settings(second, "")...),
	})
	mixed(t, ours.Addr, theirs.Kill, func() { theirs.Restart(t) })
}

// formatted returns a new log directory that is formatted for the given node id.
func formatted(t *testing.T, id int) string {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "server.properties")
	writeLines(t, file, fmt.Sprint("node.id=", id), "log.dirs="+dir)
	kit.MustTool(t, "storage", "format", "-c", file, "-t", "RefKafkaClusterId00000")
	return dir
}
