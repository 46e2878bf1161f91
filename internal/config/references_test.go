package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

const (
	clientsLogin = "listener.name.clients.plain.sasl.jaas.config"
	keyStorePath = "listener.name.clients.ssl.keystore.location"
)

// secured returns the properties of a broker whose listener CLIENTS uses TLS and SASL/PLAIN. Each
// argument is an extra name=value setting.
func secured(lines ...string) map[string]string {
	props := map[string]string{
		"listeners":                      "CLIENTS://:9092,OPEN://:9094",
		"listener.security.protocol.map": "CLIENTS:SASL_SSL,OPEN:PLAINTEXT", "inter.broker.listener.name": "OPEN",
		"sasl.enabled.mechanisms": "PLAIN", authorizerKey: standardAuthorizer,
		providersKey: "file,noclass", providerClassKey("file"): kafkaProvider + "FileConfigProvider",
	}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		props[name] = value
	}
	return props
}

func users(password string) string {
	return `Plain required user_ann="sesame" user_admin="` + password + `";`
}

func securedLive(t *testing.T, lines ...string) *Live {
	t.Helper()
	v, _, err := ParseBroker(secured(lines...))
	if err != nil {
		t.Fatal(err)
	}
	return NewLive(v)
}

func update(t *testing.T, l *Live, own map[string]string) {
	t.Helper()
	if err := l.Update(nil, own); err != nil {
		t.Fatal(err)
	}
}

func TestStartRefusesWhatWouldNotProtect(t *testing.T) {
	secrets := write(t, "secrets", "nested=${ADMIN_PASSWORD}\n")
	login := func(password string) string { return clientsLogin + "=" + users(password) }
	for _, c := range []struct{ line, more, want string }{
		{line: login("${ADMIN_PASSWORD}"), want: clientsLogin + ": ${ADMIN_PASSWORD} is not replaced"},
		{line: login("${pw}"), want: "${...} is not replaced"},
		{line: login("${env:ADMIN}"), want: "has no provider env"},
		{line: login("${noclass:x}"), want: "config.providers.noclass.class is not set"},
		{line: login("x${file:" + secrets + ":admin}"), want: "has no such value"},
		{line: login("${file:" + secrets + ":nested}"), want: "${ADMIN_PASSWORD} is not replaced"},
		{line: login("${file:/nothing/here:admin}"), want: "${file:/nothing/here:admin} cannot be replaced"},
		{line: "delegation.token.secret.key=${TOKEN_KEY}", want: "${TOKEN_KEY} is not replaced"},
		{line: "super.users=User:${admin}", want: "${admin} is not replaced"},
		{line: "ssl.keystore.password=$(STORE_PASSWORD)", want: "is not replaced"},
		{line: login("x9${Qz:1}k")},
		{line: login(`\044{ADMIN_PASSWORD}`)},
		{line: login("${ADMIN_PASSWORD}"), more: literalKeysKey + "=" + clientsLogin},
		{line: "ssl.principal.mapping.rules=RULE:^CN=(?<name>.*)$/${name}/"},
		{line: "listener.name.other.plain.sasl.jaas.config=" + users("${ADMIN_PASSWORD}")},
		{line: "listener.name.open.ssl.keystore.password=${STORE_PASSWORD}"},
		{line: allowedProvidersKey + "=none", want: "FileConfigProvider is not allowed"},
		{line: allowedProvidersKey + "=x, " + kafkaProvider + "FileConfigProvider"},
		{line: "ssl.provider=BCJSSE", want: "ssl.provider=BCJSSE is not supported"},
		{line: "listener.name.clients.ssl.trustmanager.algorithm=Spiffe", want: "is not supported"},
		{line: "ssl.trustmanager.algorithm=SunX509", more: "ssl.engine.factory.class=" + kafkaSecurity + "ssl.DefaultSslEngineFactory"},
		{line: "listener.name.CLIENTS.ssl.client.auth=required", want: "write it as listener.name.clients.ssl.client.auth"},
	} {
		props := secured(c.line)
		if c.more != "" {
			props = secured(c.line, c.more)
		}
		_, _, err := ParseBroker(props)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) || strings.Contains(fmt.Sprint(err), "sesame") {
			t.Errorf("%s: %v, want %q", c.line, err, c.want)
		}
	}
}

func TestLineThatMayBeASecretIsNotShown(t *testing.T) {
	v, warnings, err := ParseBroker(secured("MIGHAgEAMBMGsesame=="))
	if err != nil {
		t.Fatal(err)
	}
	if shown := fmt.Sprint(warnings, NewLive(v).DescribeBroker()); strings.Contains(shown, "sesame") ||
		!strings.Contains(shown, "a line without a setting") {
		t.Errorf("warnings %v, or the description, show the line or say nothing of it", warnings)
	}
}

func TestReferenceAtRunTimeIsReadAgainAndKept(t *testing.T) {
	secrets := write(t, "secrets", "admin=first")
	own := map[string]string{clientsLogin: users("${file:" + secrets + ":admin}")}
	l := securedLive(t)
	wants := func(password string) {
		t.Helper()
		update(t, l, own)
		if text, _ := l.Load().Text(clientsLogin); text != users(password) || l.Blocked("CLIENTS") {
			t.Errorf("%s, blocked: %v; want the password %s", text, l.Blocked("CLIENTS"), password)
		}
	}
	wants("first")
	if err := os.WriteFile(secrets, []byte("admin=second"), 0o600); err != nil {
		t.Fatal(err)
	}
	wants("second")
	if err := os.Remove(secrets); err != nil {
		t.Fatal(err)
	}
	wants("second")
	if u := l.Load().Unresolved(); len(u) != 1 || !u[0].InForce {
		t.Errorf("unresolved: %v, want one that is in force", u)
	}
}

func TestUnresolvedSettingBlocksOnlyItsListener(t *testing.T) {
	secrets := write(t, "secrets", "admin=real")
	for name, own := range map[string]map[string]string{
		"no file":         {clientsLogin: users("${file:/nothing/here:admin}")},
		"no regular file": {clientsLogin: users("${file:" + os.DevNull + ":admin}")},
		"a huge file": {
			clientsLogin: users("${file:" + write(t, "huge", "admin=real\n"+strings.Repeat("#", maxProvidedBytes)) + ":admin}"),
		},
		"a template":       {clientsLogin: users("${ADMIN_PASSWORD}")},
		"another provider": {clientsLogin: users("${file:" + secrets + ":admin}"), "config.providers.file.param.allowed.paths": "/run"},
		"a mechanism whose login has a placeholder": {"sasl.enabled.mechanisms": "SCRAM-SHA-512"},
	} {
		l := securedLive(t, clientsLogin+"="+users("old"),
			"listener.name.clients.scram-sha-512.sasl.jaas.config="+users("${ADMIN_PASSWORD}"))
		calls := 0
		l.Subscribe(func(_, _ *Values) {
			calls++
			if !l.Blocked("CLIENTS") {
				t.Errorf("%s: the listener is open while its settings change", name)
			}
		})
		own = maps.Clone(own)
		own["log.retention.ms"] = "5"
		update(t, l, own)
		if !l.Blocked("CLIENTS") || l.Blocked("OPEN") || l.Load().Int64("log.retention.ms") != 5 {
			t.Errorf("%s: want CLIENTS blocked, OPEN not, and the other setting in force", name)
		}
		update(t, l, nil)
		if l.Blocked("CLIENTS") || calls != 2 {
			t.Errorf("%s: after its deletion: blocked %v, %d changes", name, l.Blocked("CLIENTS"), calls)
		}
	}
}

func TestValueOfAReferenceIsNotShown(t *testing.T) {
	reference := "${file:" + write(t, "secrets", "root=open,sesame") + ":root}"
	l := securedLive(t)
	if err := l.Update(map[string]string{"metric.reporters": reference},
		map[string]string{keyStorePath: reference, "sasl.kerberos.service.name": reference}); err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, e := range append(l.DescribeBroker(), l.DescribeDefaults()...) {
		for _, s := range append(e.Synonyms, Synonym{Value: e.Value}) {
			if s.Value != nil {
				shown = append(shown, *s.Value)
			}
		}
		if e.Name == keyStorePath && e.Source != SourceBroker {
			t.Errorf("%s has the source %s", e.Name, e.Source)
		}
	}
	all := strings.Join(shown, " ") + l.Load().Redact(`no rule "sesame"`)
	if strings.Contains(all, "sesame") || strings.Count(all, reference) != 7 {
		t.Errorf("want the reference 7 times, and never its value: %s", all)
	}
}

func TestProviderCanOnlyBeRepeatedAtRunTime(t *testing.T) {
	v := securedLive(t).Load()
	if err := ValidateBrokerUpdate(v,
		map[string]string{providersKey: "file", providerClassKey("file"): kafkaProvider + "FileConfigProvider"}, true); err != nil {
		t.Error(err)
	}
	for name, text := range map[string]string{
		providersKey: "env", "config.providers.file.param.allowed.paths": "/", literalKeysKey: clientsLogin,
	} {
		if err := ValidateBrokerUpdate(v, map[string]string{name: text}, true); !errors.Is(err, ErrNotDynamic) {
			t.Errorf("%s: %v, want ErrNotDynamic", name, err)
		}
	}
}

func TestOtherNodeGetsReferencesButNoTemplates(t *testing.T) {
	v := securedLive(t).Load()
	for password, accepted := range map[string]bool{
		"${vault:/kafka:admin}": true, "${ADMIN_PASSWORD}": false, "${ADMIN_PASSWORD:-admin}": false,
	} {
		if err := v.CheckTemplate(clientsLogin, users(password)); (err == nil) != accepted {
			t.Errorf("%s: %v", password, err)
		}
	}
}

func TestSilentFileBlocksItsListenerAndDelaysNoUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "secrets")
		kit.Must(t, os.WriteFile(path, []byte("admin=secret"), 0o600))
		l := securedLive(t)
		kit.Silence(t, path)
		began := time.Now()
		for range 3 {
			update(t, l, map[string]string{clientsLogin: users("${file:" + path + ":admin}")})
		}
		if took := time.Since(began); took != 0 || !l.Blocked("CLIENTS") {
			t.Errorf("three updates took %v; blocked: %v", took, l.Blocked("CLIENTS"))
		}
	})
}
