package source_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/auth/sasl"
	"gregor/test/kit"
)

func TestPortableSettingsNeedNoFileOfThisMachine(t *testing.T) {
	t.Setenv("STORE_PASSWORD", "secret")
	corpus := filepath.Join(kit.Root(), "internal", "auth", "keystore", "testdata", "corpus") + "/"
	const (
		env      = "|config.providers=env|config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider"
		ssl      = "security.protocol=SSL"
		withSASL = "security.protocol=SASL_PLAINTEXT"
		https    = "schema.registry.url=https://localhost:1"
	)
	keys := func(prefix, file, password string) string {
		return fmt.Sprintf("|%sssl.keystore.location=%s|%[1]sssl.keystore.password=%[3]s", prefix, corpus+file, password)
	}
	javaStores := fmt.Sprintf("-Djavax.net.ssl.keyStore=%s -Djavax.net.ssl.keyStorePassword=secret "+
		"-Djavax.net.ssl.trustStore=%[1]s -Djavax.net.ssl.trustStorePassword=secret", corpus+"go.jks")
	jaas := "-Djava.security.auth.login.config=" + writeFile(t, `KafkaClient {
		com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/etc/m.keytab" principal="m@X";
		`+sasl.PlainModule+` required username="ann" password="pw"; };`)
	// Each part of want must be in the result, or must be missing if it begins with "!".
	for _, test := range []struct{ lines, opts, want string }{
		{"client.id=m|group.id=g|bootstrap.servers=a:1|basic.auth.user.info=a:b", "", "client.id=m|!group|!bootstrap|!basic"},
		{ssl + env + keys("", "go-modern.p12", "${env:STORE_PASSWORD}"), "",
			"ssl.keystore.key=-----BEGIN PRIVATE|ssl.keystore.type=PEM|without a password|!location|!password=|!config.providers"},
		{ssl + keys("", "keytool-all.jks", "secret"), "", "ssl.keystore.certificate.chain=-----BEGIN|several keys"},
		{ssl + keys("", "go.jks", "wrong"), "", "error: |wrong password"},
		{ssl + keys("", "go.jks", "${env:STORE_PASSWORD}"), "", "error: |is not replaced"},
		{ssl + "|ssl.keystore.type=PEM|ssl.keystore.key=${dir:/s:key}|ssl.key.password=${dir:/s:pw}", "",
			"ssl.keystore.key=${dir:/s:key}|ssl.key.password=${dir:/s:pw}|its own config.providers"},
		{ssl, javaStores, "ssl.truststore.certificates=-----BEGIN|!keystore|!javax"},
		{https, javaStores, "schema.registry.ssl.truststore.certificates=-----BEGIN|schema.registry.ssl.keystore.key=-----BEGIN|!javax"},
		{https + "|basic.auth.user.info=a:b" + keys("schema.registry.", "go.jks", "secret"), "",
			"schema.registry.ssl.keystore.key=-----BEGIN|basic.auth.user.info=a:b|!location"},
		{https + "|basic.auth.credentials.source=SASL_INHERIT", jaas, `username="ann"|!do not log in`},
		{withSASL + env + loginLines("PLAIN", sasl.PlainModule, `username="ann" password="${env:STORE_PASSWORD}"`), "",
			`password="${env:STORE_PASSWORD}"|!"secret"`},
		{withSASL + "|sasl.mechanism=PLAIN|sasl.jaas.config=${file:/s:jaas}", "", "sasl.jaas.config=${file:/s:jaas}"},
		{withSASL + loginLines("PLAIN", sasl.PlainModule, `username="ann" password="${PASSWORD}"`), "", "error: |is not replaced"},
		{withSASL + "|sasl.mechanism=PLAIN", "", "error: |sasl.jaas.config is not set"},
		{withSASL + "|sasl.kerberos.service.name=kafka", jaas + " -Djava.security.krb5.conf=/etc/k.conf",
			"Krb5LoginModule|needs the file /etc/m.keytab|java.security.krb5.conf is not stored|!username"},
		{withSASL + "|sasl.mechanism=OAUTHBEARER|sasl.oauthbearer.token.endpoint.url=file:/run/token", "",
			"needs the file file:/run/token"},
		{"ssl.key.password=pw|sasl.mechanism=PLAIN|ssl.ca.location=x", "", "not encrypted|do not log in|do not know|!=pw"},
		{ssl + "|ssl.engine.factory.class=com.example.Hsm", "", "error: |ssl.engine.factory.class"},
		{ssl + "|jdk.tls.disabledAlgorithms=RC4", "", "error: |where the brokers start"},
	} {
		props, notes, err := portable(t, test.lines, test.opts)
		got := strings.Join(notes, "\n")
		for _, name := range slices.Sorted(maps.Keys(props)) {
			got += "\n" + name + "=" + props[name]
		}
		if err != nil {
			got = "error: " + err.Error()
		}
		for part := range strings.SplitSeq(test.want, "|") {
			text, isAbsent := strings.CutPrefix(part, "!")
			if strings.Contains(got, text) == isAbsent {
				t.Errorf("%s: got\n%.600s\nwant %s", test.lines, got, part)
			}
		}
	}
}
