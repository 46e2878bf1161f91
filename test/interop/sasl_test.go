package interop

import (
	"fmt"
	"gregor/test/kit"
	"gregor/test/kit/reference"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The Java client, librdkafka and gregor's tools (which use franz-go) log in with each SASL
// mechanism, with and without TLS. Only alice may use the topic.
func TestLogins(t *testing.T) {
	t.Parallel()
	realm, ca := startRealm(t), kit.NewAuthority(t)
	runner, err := kafka(t).StartRunner(t.Context(), "-D"+realm.config())
	if err != nil {
		t.Fatal(err)
	}
	defer runner.Close()
	java := func(stdin, tool string, args ...string) reference.Result {
		r, err := runner.Run(time.Minute, stdin, tool, args...)
		if err != nil {
			t.Fatalf("%s %q: %v\n%s", tool, args, err, r.Stderr)
		}
		return r
	}
	const password, modules = "alice=, secret", "sasl.jaas.config=org.apache.kafka.common.security."
	port := kit.FreePort(t)
	listeners, addrs := fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", port), map[string]string{}
	settings := []string{"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,GSSAPI", realm.config(),
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + ca.Issue("broker", time.Now().Add(time.Hour)),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		addrs[protocol] = fmt.Sprintf("localhost:%d", kit.FreePort(t))
		listeners += "," + protocol + "://" + addrs[protocol]
		prefix := "listener.name." + strings.ToLower(protocol)
		settings = append(settings, prefix+".plain."+modules+`plain.PlainLoginModule required user_alice="`+password+`";`,
			prefix+".gssapi."+realm.login("kafka/localhost"))
	}
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: append(settings, listeners)})
	java("", "acls", "--bootstrap-server", s.Addr, "--add", "--allow-principal", "User:alice",
		"--producer", "--consumer", "--topic", "*", "--group", "*")
	// Add the credentials one at a time, because a request may not name the same user twice.
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		java("", "configs", "--bootstrap-server", s.Addr, "--alter", "--entity-type", "users",
			"--entity-name", "alice", "--add-config", mechanism+"=[iterations=8192,password="+password+"]")
	}
	type login struct {
		mechanism, jaas, librdkafka string
		// refused is text that the error of gregor's tool must contain. It is empty if the login
		// must succeed.
		refused string
	}
	logins := []login{
		{"OAUTHBEARER", oauthLogin + ` unsecuredLoginStringClaim_sub="alice";`, "sasl.oauthbearer.config=principal=alice", ""},
		{"GSSAPI", realm.login("alice"), "sasl.kerberos.principal=alice", ""},
		{"GSSAPI", kerberosLogin + `useTicketCache=true ticketCache="` + realm.file("tickets") + `";`, "sasl.kerberos.principal=alice", ""},
		{"GSSAPI", realm.login("mallory"), "sasl.kerberos.service.name=other", "cannot get a Kerberos ticket"},
	}
	for mechanism, module := range map[string]string{
		"PLAIN": "plain.Plain", "SCRAM-SHA-256": "scram.Scram", "SCRAM-SHA-512": "scram.Scram",
	} {
		for password, refused := range map[string]string{password: "", "wrong": "Authentication failed"} {
			logins = append(logins, login{
				mechanism, modules + module + `LoginModule required username="alice" password="` + password + `";`,
				"sasl.password=" + password, refused,
			})
		}
	}
	for protocol, addr := range addrs {
		for i, l := range logins {
			topic, file := fmt.Sprintf("%s-%s-%d", protocol, l.mechanism, i), filepath.Join(t.TempDir(), "client.properties")
			kit.CreateTopic(t, s.Addr, topic, 1)
			writeLines(t, file, "security.protocol="+protocol, "sasl.mechanism="+l.mechanism,
				l.jaas, "ssl.truststore.type=PEM", "ssl.truststore.location="+ca.File, realm.config())
			at := []string{"--bootstrap-server", addr, "--command-config", file, "--topic", topic}
			librdkafka := func(stdin string, args ...string) (string, error) {
				for _, setting := range []string{
					"security.protocol=" + protocol, "sasl.mechanism=" + l.mechanism,
					"sasl.username=alice", l.librdkafka, "ssl.ca.location=" + ca.File,
					"enable.sasl.oauthbearer.unsecure.jwt=true", "sasl.kerberos.min.time.before.relogin=0", "fetch.wait.max.ms=10",
				} {
					args = append(args, "-X", setting)
				}
				cmd := exec.CommandContext(kit.Context(t), "kcat", append(args, "-b", addr, "-q", "-t", topic)...)
				cmd.Stdin, cmd.Env = strings.NewReader(stdin), append(cmd.Environ(), realm.env...)
				out, err := cmd.Output()
				return string(out), err
			}
			ours := kit.Tool(kit.Context(t), t, "franz-go\n", "console-producer", at...)
			_, err := librdkafka("librdkafka\n", "-P")
			if l.refused != "" {
				theirs := java("", "topics", append(at, "--list")...)
				if ours.Code != 1 || !strings.Contains(ours.Stderr, l.refused) || err == nil || theirs.Code == 0 {
					t.Errorf("%s must be refused\nours: %+v\nlibrdkafka: %v\nJava: %+v", topic, ours, err, theirs)
				}
				continue
			}
			theirs := java("Java\n", "console-producer", at...)
			const want = "franz-go\nlibrdkafka\nJava\n"
			if got, readErr := librdkafka("", "-C", "-e"); got != want {
				t.Errorf("%s: librdkafka reads %q, %v\nours: %+v\nlibrdkafka: %v\nJava: %+v", topic, got, readErr, ours, err, theirs)
				continue
			}
			read := append(at, "--from-beginning", "--max-messages", "3", "--consumer-property", "fetch.max.wait.ms=10")
			if ours, theirs := kit.MustTool(t, "console-consumer", read...),
				java("", "console-consumer", read...); ours != want || !strings.HasSuffix(theirs.Stdout, want) {
				t.Errorf("%s: franz-go reads %q, Java %+v", topic, ours, theirs)
			}
		}
	}
}
