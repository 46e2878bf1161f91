package config

import (
	"strings"
	"testing"
)

// The asking table has, for each setting of an unsupported feature, a value that would enable it.
var asking = map[string]string{
	"alter.config.policy.class.name":       "com.example.Policy",
	"client.quota.callback.class":          "com.example.Quotas",
	"create.topic.policy.class.name":       "com.example.Policy",
	"delegation.token.master.key":          "opensesame",
	"password.encoder.secret":              "opensesame",
	"principal.builder.class":              "com.example.Principals",
	"rsm.config.key.prefix.mask":           "true",
	"rsm.config.segment.format":            "iceberg",
	"sasl.client.callback.handler.class":   "com.example.Handler",
	"sasl.oauthbearer.assertion.claim.iss": "gregor",
	"sasl.oauthbearer.assertion.file":      "/assertion",
	"sasl.login.class":                     "com.example.Login",
	"security.providers":                   "com.example.Provider",
	"ssl.engine.factory.class":             "com.example.Engines",
	"transaction.two.phase.commit.enable":  "true",
}

// Config keys with the status Refused belong to unsupported features. A value that enables such a
// feature is rejected, even if it is set for only one listener. The error names the key and says
// what to do. The key's default value is accepted.
func TestRefusedKeysAcceptOnlyTheirDefault(t *testing.T) {
	// The settings are ignored unless the broker uses their features.
	const sasl = "SASL_SSL://:9092"
	n := 0
	for _, k := range Keys(ScopeBroker) {
		if k.Status != Refused {
			continue
		}
		n++
		value, ok := asking[k.Name]
		if !ok {
			t.Errorf("the test has no value for %s", k.Name)
			continue
		}
		_, _, err := ParseBroker(map[string]string{
			"listeners": sasl, "zookeeper.connect": "localhost:2181", "security.inter.broker.protocol": "SASL_SSL", k.Name: value,
			"sasl.enabled.mechanisms": "OAUTHBEARER", StoreURLKey: "file:///remote",
		})
		if err == nil || !strings.Contains(err.Error(), k.Name) ||
			!strings.Contains(err.Error(), k.Why) || strings.Contains(err.Error(), "opensesame") {
			t.Errorf("%s=%s: %v", k.Name, value, err)
		}
		if k.Default != nil {
			if _, _, err := ParseBroker(map[string]string{k.Name: *k.Default + " "}); err != nil {
				t.Errorf("the default of %s: %v", k.Name, err)
			}
		}
	}
	if n != len(asking) {
		t.Errorf("%d keys are refused, the test has values for %d", n, len(asking))
	}
	for name, value := range map[string]string{
		"listener.name.sasl_ssl.ssl.engine.factory.class":                  "com.example.Engines",
		"listener.name.sasl_ssl.gssapi.sasl.client.callback.handler.class": "com.example.Handler",
	} {
		if _, _, err := ParseBroker(map[string]string{"listeners": sasl, name: value}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := ValidateBrokerUpdate(parse(t, nil),
		map[string]string{"listener.name.plaintext.ssl.engine.factory.class": "com.example.Engines"}, true); err == nil {
		t.Error("a Java class was accepted at run time")
	}
}
