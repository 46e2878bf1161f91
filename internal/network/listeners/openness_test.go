package listeners

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/auth/login"
	"gregor/internal/base/properties"
	"gregor/internal/config"
	"gregor/test/kit"
)

func TestOuterListenerIsMoreOpenOnlyByChoice(t *testing.T) {
	const (
		in, out  = "\nlistener.name.in.", "\nlistener.name.out."
		required = "ssl.client.auth=required"
		store    = "ssl.truststore.location="
		scram    = "sasl.enabled.mechanisms=SCRAM-SHA-256"
		oauth    = "sasl.enabled.mechanisms=OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=https://localhost/keys\n" +
			"sasl.oauthbearer.expected.issuer=a\nsasl.oauthbearer.expected.audience=a"
		accepted = "<nil>"
	)
	for _, c := range []struct{ inner, outer, file, stored, jaas, want string }{
		{"PLAINTEXT", "PLAINTEXT", "", "", "", accepted},
		{"SSL", "PLAINTEXT", "", "", "", "no TLS"},
		{"SASL_SSL", "SSL", "", "", "", "fewer logins"},
		{"SSL", "SASL_SSL", required + in + store + "a", "", "", accepted},
		{"SSL", "SSL", "", in + required, "", "fewer logins"},
		{"SSL", "SSL", required, out + "ssl.client.auth=requested", "", "fewer logins"},
		{"SSL", "SSL", "", in + store + "a", "", accepted},
		{"SSL", "SSL", required + in + store + "a" + out + "ssl.truststore.certificates=b", "", "", accepted},
		{"SSL", "SSL", required + out + store + "a", in + store + "b", "", "stored listener.name.in.ssl.truststore.location"},
		{"SSL", "SSL", required + out + store + "a", in + store + "a", "", accepted},
		{"SSL", "SSL", required + in + "ssl.crl.location=a", "", "", "in.ssl.crl.location"},
		{"SASL_SSL", "SASL_SSL", "", in + scram, "", "in.sasl.enabled.mechanisms"},
		{"SASL_SSL", "SASL_SSL", out + scram, "", "", accepted},
		{"SASL_SSL", "SASL_SSL", "", "", jaasSection("in.", `user_b="p"`), "section in.KafkaServer"},
		{"SASL_SSL", "SASL_SSL", "", "", jaasSection("in.", `user_a="p" user_b="p"`), accepted},
		{"SASL_SSL", "SASL_SSL", "", "", jaasSection("in.", `user_b="p"`) + jaasSection("out.", `user_c="p"`), accepted},
		{"SASL_SSL", "SASL_SSL", "", "", "damaged {", "IN refuses every login"},
		{"SASL_SSL", "SASL_SSL", "", out + "plain.sasl.jaas.config=damaged", "", "OUT refuses every login"},
		{"SASL_SSL", "SASL_SSL", in + "connections.max.reauth.ms=9000", "", "", "in.connections.max.reauth.ms"},
		{"SSL", "PLAINTEXT", "", "listeners=NODES://localhost:1,IN://localhost:2", "", accepted},
		{"SASL_SSL", "SASL_SSL", oauth, "", "", accepted},
		{"SASL_SSL", "SASL_SSL", oauth + in + "oauthbearer.sasl.oauthbearer.expected.issuer=b", "", "", "expected.issuer does not"},
	} {
		jaas := filepath.Join(t.TempDir(), "jaas.conf")
		kit.Must(t, os.WriteFile(jaas, []byte(jaasSection("", `user_a="p"`)+c.jaas), 0o600))
		props := kit.MustGet(properties.Parse([]byte("sasl.enabled.mechanisms=PLAIN\n" + c.file)))
		props["listeners"] = "NODES://localhost:1,IN://localhost:2,OUT://localhost:3"
		props["inter.broker.listener.name"] = "NODES"
		props["listener.security.protocol.map"] = "NODES:PLAINTEXT,IN:" + c.inner + ",OUT:" + c.outer
		props["java.security.auth.login.config"] = jaas
		static, _, err := config.ParseBroker(props)
		kit.Must(t, err)
		v := kit.MustGet(config.NewLive(static).Preview(nil, kit.MustGet(properties.Parse([]byte(c.stored)))))
		if got := fmt.Sprint(listenerPair{"OUT", "IN"}.check(login.Preview(v))); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s", c, got)
		}
	}
}
