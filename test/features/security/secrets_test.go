package security

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

const clientsLogin = "listener.name.clients.plain.sasl.jaas.config="

func adminWith(password string) string {
	return plainModule + ` required user_ann="ann-secret" user_admin="` + password + `";`
}

// withProvider returns broker settings with SASL/PLAIN on the listener CLIENTS, and with a
// FileConfigProvider named "file".
func withProvider(adminPassword string) setup {
	return setup{listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=PLAIN"}}}}.with(
		clientsLogin+adminWith(adminPassword),
		"config.providers=file",
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider")
}

func TestLoginFileHasSystemProperties(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "jaas.conf", "\ufeffKafkaServer { "+adminWith("${admin.password}")+" };")
	s := setup{
		listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=PLAIN"}}},
		env:       []string{"KAFKA_OPTS=-Djava.security.auth.login.config=" + file},
	}
	s.refusal(t, "${admin.password} is not a system property")
	s.env[0] += " -Dadmin.password=real"
	b := s.start(t)
	getsIn(t, "admin with the password", b.enter("CLIENTS", nil, password("admin", "real")))
	staysOut(t, "admin with the property's name", b.enter("CLIENTS", nil, password("admin", "${admin.password}")))
}

func TestErrorOfAProviderShowsNoPassword(t *testing.T) {
	t.Parallel()
	if log := withProvider("${file:/nothing/here:admin}").refusal(t, "/nothing/here"); strings.Contains(log, "ann-secret") {
		t.Error(log)
	}
}

func TestReferenceInADynamicSetting(t *testing.T) {
	t.Parallel()
	secrets := writeFile(t, "secrets", "admin=first\npath=/hidden/place")
	reference := "${file:" + secrets + ":admin}"
	b := withProvider("static").start(t)
	alter := func(lines ...string) {
		t.Helper()
		if err := b.alter(lines...); err != nil {
			t.Fatal(err)
		}
	}
	save := func(text string) {
		t.Helper()
		if err := os.WriteFile(secrets, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	only := func(right string) {
		t.Helper()
		kit.Until(t, "admin gets in with "+right, func() bool { return b.enter("CLIENTS", nil, password("admin", right)) == nil })
		staysOut(t, "admin with the text of the reference", b.enter("CLIENTS", nil, password("admin", reference)))
	}

	noFile := b.alter(clientsLogin + adminWith("${file:/nothing/here:admin}"))
	noKey := b.alter(clientsLogin + adminWith("${file:"+secrets+":nobody}"))
	if noFile == nil || fmt.Sprint(noFile) != fmt.Sprint(noKey) {
		t.Errorf("want the same refusal for a missing file and a missing key: %v; %v", noFile, noKey)
	}
	if err := b.alter("listener.name.clients.sasl.enabled.mechanisms=${file:" + secrets + ":path}"); err == nil ||
		strings.Contains(err.Error(), "/hidden/place") {
		t.Errorf("want a refusal without the provider's value: %v", err)
	}

	alter(clientsLogin + adminWith(reference))
	only("first")
	save("admin=second")
	alter(clientsLogin + adminWith(reference))
	only("second")

	save("")
	b.restart()
	staysOut(t, "admin with the password that the setting overrides", b.enter("CLIENTS", nil, password("admin", "static")))
	if log := b.log(); !strings.Contains(log, "cannot resolve a setting") || strings.Contains(log, "ann-secret") {
		t.Errorf("want the cause in the log, and no password:\n%s", log)
	}
	alter("log.retention.ms=100000")
	save("admin=third")
	only("third")
}

func TestPlaceholderIsNoScramPassword(t *testing.T) {
	t.Parallel()
	b := setup{format: []string{"--add-scram", "SCRAM-SHA-512=[name=admin,password=${ADMIN_PASSWORD}]"}}.configure(t)
	if err := b.format(); !strings.Contains(fmt.Sprint(err), "${ADMIN_PASSWORD}, which nothing has replaced") {
		t.Errorf("format: %v", err)
	}
	out, _ := b.command("configs", "--bootstrap-server", b.addr["ADMIN"], "--alter", "--entity-type", "users", "--entity-name", "admin",
		"--add-config", "SCRAM-SHA-512=[password=${ADMIN_PASSWORD}]", "sesame").CombinedOutput()
	if !strings.Contains(string(out), "which nothing has replaced") || strings.Contains(string(out), "sesame") {
		t.Errorf("kafka-configs: %s", out)
	}
}
