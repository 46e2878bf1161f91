package config

import (
	"strings"
	"testing"
)

// Apache Kafka ignores security settings that are misspelled or do not apply. gregor must give
// exactly one warning for each.
func TestIneffectiveSecuritySettingsCauseWarnings(t *testing.T) {
	for _, c := range []struct{ protocol, line, want string }{
		{"PLAINTEXT", "authoriser.class.name=x", "protects nothing (is authorizer.class.name meant?)"},
		{"SSL", "SSL_CLIENT_AUTH=required", "protects nothing (is ssl.client.auth meant?)"},
		{"PLAINTEXT", "security.protocol=SSL", "protects nothing"},
		{"SSL", "listener.name.ssl.ssl.clientauth=required", "is listener.name.ssl.ssl.client.auth meant?"},
		{"SSL", "listener.name.external.ssl.client.auth=required", "no such listener"},
		{"SASL_SSL", "listener.name.sasl.ssl.ssl.client.auth=required", "write listener.name.sasl_ssl.ssl.client.auth"},
		{"SASL_SSL", "listener.name.sasl.ssl.scram.sha.256.sasl.jaas.config=x",
			"write listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config"},
		{"SASL_SSL", "listener.name.sasl_ssl.scram.sasl.jaas.config=x", "the mechanism must be"},
		{"SASL_SSL", "listener.name.sasl_ssl.plain.ssl.client.auth=required", "only settings of SASL have a mechanism"},
		{"SSL", "listener.name.ssl.super.users=User:a", "only for all listeners"},
		{"PLAINTEXT", "listener.name.plaintext.ssl.client.auth=required", "has the protocol PLAINTEXT"},
		{"SASL_SSL", "ssl.client.auth=required", "no client needs a certificate"},
		{"SSL", "sasl.enabled.mechanisms=PLAIN", "no client has to log in"},
		{"SSL", "allow.everyone.if.no.acl.found=false", "every client may do everything"},
		{"SASL_SSL", "listener.name.sasl_ssl.ssl.client.auth=required", ""},
		{"SASL_SSL", "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=x", ""},
		{"SSL", "ssl.client.auth=required", ""},
	} {
		_, warnings, err := ParseBroker(withJava(c.protocol, "", c.line))
		if err != nil || len(warnings) != min(len(c.want), 1) || c.want != "" && !strings.Contains(warnings[0].Message, c.want) {
			t.Errorf("%s with %s: got %v, %v, want %q", c.protocol, c.line, warnings, err, c.want)
		}
	}
}

func TestProtectionsOfConfluentServer(t *testing.T) {
	for line, refused := range map[string]bool{
		"confluent.authorizer.access.rule.providers=CONFLUENT,KRAFT_ACL": true,
		"confluent.metadata.server.authentication.method=BEARER":         true,
		"enable.fips=true":  true,
		"enable.fips=false": false,
		"confluent.metadata.topic.replication.factor=1": false,
	} {
		if _, _, err := ParseBroker(withJava("PLAINTEXT", "", line)); (err != nil) != refused {
			t.Errorf("%s: %v", line, err)
		}
	}
}
