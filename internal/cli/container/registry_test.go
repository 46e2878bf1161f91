package container

import "testing"

func TestVariablesBecomeSettingsOfTheRegistry(t *testing.T) {
	for env, want := range map[string]pairs{
		"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=k:1 SCHEMA_REGISTRY_PORT=tcp://10.0.0.1:8081 SCHEMA_REGISTRY_HEAP_OPTS=-Xmx1g": {
			"kafkastore.bootstrap.servers": "k:1", "port": "", "heap.opts": "",
		},
		"SCHEMA_REGISTRY_KAFKA_BROKERS=SASL_SSL://k:1 SCHEMA_REGISTRY_KAFKA_SASL_USERS=a SCHEMA_REGISTRY_KAFKA_SASL_PASSWORDS_FILE=/p": {
			"kafkastore.security.protocol": "SASL_SSL",
			"kafkastore.sasl.jaas.config":  `org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`,
		},
	} {
		s, err := fixture{env: env, files: pairs{"p": "b\n"}}.open(t).Registry()
		if err != nil {
			t.Fatal(err)
		}
		wantSettings(t, s, want, "")
	}
}
