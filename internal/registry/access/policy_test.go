package access

import (
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/config"
)

func valuesOf(t *testing.T, settings string) *config.Values {
	t.Helper()
	props := map[string]string{
		"listeners": "PLAINTEXT://:9092", "sasl.enabled.mechanisms": "SCRAM-SHA-256",
		"sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
	}
	for pair := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(pair, "=")
		props[key] = value
	}
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// describe returns which clients the registry admits under the given settings, or why it refuses to
// start.
func describe(t *testing.T, own config.Listener, settings string) string {
	t.Helper()
	v := valuesOf(t, settings)
	if err := Check(v, own); err != nil {
		return err.Error()
	}
	p := readPolicy(v, own, false)
	var ways []string
	if p.anonymous {
		ways = append(ways, "anonymous")
	}
	for _, l := range []*config.Listener{p.sasl, p.certificates} {
		if l != nil {
			ways = append(ways, l.Name)
		}
	}
	if p.needsCertificate {
		ways = append(ways, "certificate")
	}
	if p.unsignedTokens {
		ways = append(ways, "unsigned")
	}
	return "[" + strings.Join(ways, " ") + "]"
}

func TestASecuredBrokerAsksForALoginOrRefusesToStart(t *testing.T) {
	plain := config.Listener{Name: config.RegistryListener, Protocol: "PLAINTEXT"}
	local := config.Listener{Name: config.RegistryListener, Protocol: "PLAINTEXT", Host: "localhost"}
	https := config.Listener{Name: config.RegistryListener, Protocol: "SASL_SSL"}
	const (
		acls      = " authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		saslPlain = " listeners=PLAINTEXT://:1,SASL_PLAINTEXT://localhost:2"
		saslTLS   = " listeners=SASL_PLAINTEXT://:1,SASL_SSL://:2 inter.broker.listener.name=SASL_PLAINTEXT"
		mutual    = " listeners=PLAINTEXT://:1,SSL://:2 ssl.client.auth=required"
		both      = " listeners=PLAINTEXT://:1,SSL://:2,SASL_SSL://:3 ssl.client.auth=required"
		asks      = " listener.name.registry.ssl.client.auth=requested"
		optional  = " schema.registry.authentication=optional"
		named     = " schema.registry.authentication.listeners="
	)
	for _, c := range []struct {
		own            config.Listener
		settings, want string
	}{
		{plain, "", "[anonymous]"},
		{plain, "listeners=PLAINTEXT://:1,SSL://:2", "[anonymous]"},
		{plain, "schema.registry.authentication=required", "no listener has users"},
		{local, acls, "set schema.registry.authentication=optional"},
		{plain, acls + optional, "[anonymous]"},
		{https, acls + asks, "[REGISTRY]"},
		{plain, saslPlain, "[SASL_PLAINTEXT]"},
		{plain, saslPlain + optional, "[anonymous SASL_PLAINTEXT]"},
		{plain, saslPlain + named + "sasl_plaintext", "[SASL_PLAINTEXT]"},
		{plain, saslTLS, "would cross the network unencrypted"},
		{plain, saslTLS + optional, "[anonymous]"},
		{plain, saslTLS + " schema.registry.allow.plaintext.logins=true", "[SASL_SSL]"},
		{local, saslTLS, "[SASL_SSL unsigned]"},
		{https, saslTLS + asks, "[SASL_SSL]"},
		{https, saslTLS + " listener.name.sasl_ssl.ssl.client.auth=required", "need certificates"},
		{https, saslTLS + " listener.name.sasl_ssl.ssl.client.auth=required" + asks, "[SASL_SSL certificate]"},
		{https, saslTLS + named + "SASL_SSL,SASL_PLAINTEXT", "one too many"},
		{https, mutual, "set listener.name.registry.ssl.client.auth=required"},
		{https, mutual + asks, "[SSL]"},
		{https, both + asks, "[SASL_SSL]"},
		{https, both + asks + named + "SSL,SASL_SSL", "[SASL_SSL SSL unsigned]"},
		{plain, named + "PLAINTEXT", "has neither"},
		{plain, named + "MISSING" + optional, "no listener MISSING"},
		{plain, asks, "use https"},
		{https, "listener.name.registry.ssl.client.aut=required", "would have no effect"},
		{https, "listener.name.registry.sasl.enabled.mechanisms=PLAIN", "would have no effect"},
		{https, "listener.name.schema_registry.ssl.client.auth=required", "no such setting"},
		{plain, "schema.registry.atuhentication=required", "no such setting"},
		{plain, "authentication.method=BASIC", "Confluent's registry"},
		{plain, "confluent.schema.registry.authorizer.class=x", "Confluent's registry"},
		{plain, "schema.registry.url=x confluent.schema.registry.url=x", "[anonymous]"},
	} {
		if got := describe(t, c.own, c.settings); !strings.Contains(got, c.want) {
			t.Errorf("%s at %s %q:\ngot  %s\nwant %s", c.settings, c.own.Protocol, c.own.Host, got, c.want)
		}
	}
}

func TestLoginsThatCrossTheNetworkUnencryptedGetOneWarning(t *testing.T) {
	const scram = "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2 "
	for _, c := range []struct {
		protocol, host, settings string
		want                     int
	}{
		{"PLAINTEXT", "", scram, 1},
		{"PLAINTEXT", "", scram + plaintextKey + "=true", 0},
		{"PLAINTEXT", "localhost", scram, 0},
		{"SASL_SSL", "", scram, 0},
		{"PLAINTEXT", "", "", 0},
	} {
		var log strings.Builder
		g := &Guard{o: Options{Logger: slog.New(slog.NewTextHandler(&log, nil)), Problems: &health.Board{}}}
		p := readPolicy(valuesOf(t, c.settings), config.Listener{Name: config.RegistryListener, Protocol: c.protocol, Host: c.host}, false)
		g.reportPolicy(&policy{}, p)
		g.reportPolicy(p, p)
		if problems := g.o.Problems.Problems(); len(problems) != c.want || strings.Count(log.String(), "unencrypted") != c.want {
			t.Errorf("%+v: got the problems %v and the log %q", c, problems, &log)
		}
	}
}
