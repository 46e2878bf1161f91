package client

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/auth/sasl"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

func TestProtectionIsHonouredRefusedOrWarnedOf(t *testing.T) {
	t.Setenv("GREGOR_TEST_PASSWORD", "sesame")
	const env = "config.providers=env|config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider|"
	login := func(class, password string) string {
		return "security.protocol=SASL_PLAINTEXT|sasl.mechanism=PLAIN |sasl.jaas.config=" +
			class + ` required username="u" password="` + password + `";`
	}
	plain := login(sasl.PlainModule, "sesame")
	for lines, want := range map[string]string{
		plain: "",
		env + login(sasl.PlainModule, "${env:GREGOR_TEST_PASSWORD}"): "",
		env + login(sasl.PlainModule,
			"${env:GREGOR_TEST_MISSING}"): "error: sasl.jaas.config: ${env:GREGOR_TEST_MISSING} is not replaced",
		login(sasl.PlainModule,
			"${ADMIN_PASSWORD}"): "error: sasl.jaas.config: ${ADMIN_PASSWORD} is not replaced",
		login("com.example.Vault",
			"sesame"): `error: sasl.jaas.config: the login module "com.example.Vault"`,
		plain + "|sasl.login.callback.handler.class=com.example.Handler": "error: sasl.login.callback.handler.class",
		plain + "|sasl.client.callback.handler.class=com.example.Iam":    "error: sasl.client.callback.handler.class",
		plain + "|sasl.login.class=com.example.Login":                    "error: sasl.login.class",
		"security.protocol=": "error: security.protocol is empty",
		"security.protocol =ssl|ssl.engine.factory.class=com.example.Hsm":             "error: ssl.engine.factory.class",
		"security.protocol=SSL|ssl.provider=BCJSSE":                                   "error: ssl.provider",
		"security.protocol=SSL|security.providers=com.example.Fips":                   "error: security.providers",
		"security.protocol=SSL|ssl.trustmanager.algorithm=Spiffe":                     "error: ssl.trustmanager.algorithm",
		"security.protocol=SSL|ssl.trustmanager.algorithm=PKIX|ssl.provider=":         "",
		"security.protocol=SSL|ssl.ca.location=/ca.pem":                               "WARN Kafka's clients do not know",
		"security.protocol=SSL|ssl.truststore.location=":                              "WARN ssl.truststore.location is empty",
		"sasl.jaas.config=sesame":                                                     "WARN The tool does not log in",
		"interceptor.classes=com.example.Signer":                                      "error: interceptor.classes",
		"interceptor.classes=io.confluent.monitoring.clients.interceptor.Interceptor": "",
		"value.serializer=com.example.EncryptingSerializer":                           "error: value.serializer",
		"value.serializer=io.confluent.kafka.serializers.KafkaAvroSerializer":         "",
	} {
		var said strings.Builder
		props, err := WithOverrides(nil, strings.Split(lines, "|"))
		if err != nil {
			t.Fatal(err)
		}
		_, producerErr := ProducerOptions(props)
		client, err := New(tool.IO{Err: &said}, "localhost:9092", props)
		if client != nil {
			client.Close()
		}
		if err := errors.Join(producerErr, err); err != nil {
			fmt.Fprint(&said, "error: ", err)
		}
		if got := said.String(); !strings.HasPrefix(got, want) || want == "" && got != "" || strings.Contains(got, "sesame") {
			t.Errorf("%s: %q, want %q", lines, got, want)
		}
	}
	if _, err := ConsumerOptions(map[string]string{"interceptor.classes": "com.example.Verifier"}); err == nil {
		t.Error("a consumer accepts an interceptor")
	}
}

// TestJavaLimitsTheProvidersOfTools restricts the allowed config providers with a Java system
// property in KAFKA_OPTS. Neither a tool's properties file nor its command line can lift that
// restriction.
func TestJavaLimitsTheProvidersOfTools(t *testing.T) {
	const key, class = "org.apache.kafka.automatic.config.providers", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
	lines := []string{"config.providers=env", "config.providers.env.class=" + class, key + "=" + class}
	file := filepath.Join(tooltest.WriteFiles(t, map[string]string{"client": strings.Join(lines, "\n")}), "client")
	for allowed, refused := range map[string]bool{"none": true, class: false} {
		t.Setenv("KAFKA_OPTS", "-D"+key+"="+allowed)
		_, inFile := LoadClient(file)
		_, inWords := WithOverrides(nil, lines)
		if (inFile != nil) != refused || (inWords != nil) != refused {
			t.Errorf("%s: %v; %v", allowed, inFile, inWords)
		}
	}
}

func TestWarningOfTLSIsPrintedOnce(t *testing.T) {
	var said strings.Builder
	_, err := secure(map[string]string{"security.protocol": "SSL", "ssl.enabled.protocols": "TLSv1,TLSv1.2"}, &said)
	if err != nil || !strings.HasPrefix(said.String(), "WARN ssl.enabled.protocols") || strings.Count(said.String(), "\n") != 1 {
		t.Errorf("got %q, %v", said.String(), err)
	}
}
