package console

import "testing"

func TestBrokerLoginGoesOnlyToABrokersHostWithTLS(t *testing.T) {
	kafka := kafkaClient{
		"a:9092, b:9092", map[string]string{
			"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "ssl.truststore.location": "ca.pem",
		},
	}
	for urls, want := range map[string]string{
		"https://a:8081,https://b": "SASL_INHERIT, ca.pem",
		"https://ann:pw@a":         ", ca.pem",
		"https://a,http://b":       ", ",
		"https://a,https://other":  ", ",
	} {
		props := kafka.registrySettings(map[string]string{"schema.registry.url": urls})
		if got := props["basic.auth.credentials.source"] + ", " + props["schema.registry.ssl.truststore.location"]; got != want {
			t.Errorf("%s gets %q, want %q", urls, got, want)
		}
	}
}
