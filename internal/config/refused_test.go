package config

import (
	"strings"
	"testing"
)

// asking has values of refused keys that ask for an unsupported feature.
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

// Each key with the status refused is refused with such a value. The error names the key and says
// what to do. The default is accepted. A value for a single listener is refused too.
func TestRefusedKeysAcceptOnlyTheirDefault(t *testing.T) {
	const sasl = "SASL_PLAINTEXT://:9092" // without such a listener, settings of SASL have nothing to decide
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
			"listeners": sasl, "zookeeper.connect": "localhost:2181", "security.inter.broker.protocol": "SASL_PLAINTEXT", k.Name: value,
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
		"listener.name.sasl_plaintext.ssl.engine.factory.class":                 "com.example.Engines",
		"listener.name.sasl_plaintext.plain.sasl.client.callback.handler.class": "com.example.Handler",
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
