package standalone

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config"
)

// read reads settings that are separated by blanks.
func read(settings, javaOptions string) (*Settings, []config.Warning, error) {
	props := map[string]string{bootstrapKey: "kafka:9092"}
	if err := config.Override(props, strings.Fields(settings)); err != nil {
		return nil, nil, err
	}
	environment := map[string]string{"SCHEMA_REGISTRY_OPTS": javaOptions}
	return ReadSettings(props, JavaOptions(func(name string) string { return environment[name] }))
}

func TestAWrongSettingOrAMissingProtectionIsRefusedByItsName(t *testing.T) {
	const https = " listeners=https://:1"
	for _, settings := range []string{
		bootstrapKey + "=", bootstrapKey + "=kafka", bootstrapKey + "=SSL://kafka:1 kafkastore.security.protocol=PLAINTEXT",
		"kafkastore.security.protocol=", "kafkastore.topic=a/b", "kafkastore.topic.replication.factor=0",
		"listeners=:8081", "listeners=http://registry", "listeners=inner://:1", "listener.protocol.map=https:http", "port=x",
		"schema.compatibility.level=both", "mode.mutability=no", "leader.eligibility=",
		"authentication.method=BEARER", "authentication.method=", "authentication.methods=BASIC",
		"authentication.realm=R authentication.method=BASIC", "authentication.roles= authentication.method=BASIC",
		"listener.name.http.authentication.method=BASIC", "schema.registry.authentication=required",
		"resource.extension.class=io.confluent.dekregistry.A,com.example.Guard", "rest.servlet.initializor.classes=A",
		"confluent.schema.registry.authorizer.class=A", "csrf.prevention.enable=true", "access.control.skip.options=false",
		"ssl.client.auth=required" + https, "ssl.client.authentication=" + https, "ssl.provider=BCJSSE" + https,
		"ssl.keystore.password=${PASSWORD}" + https, "ssl.spire.enabled=true" + https, "sni.host.check.enabled=true" + https,
	} {
		key, _, _ := strings.Cut(settings, "=")
		_, _, err := read(settings, "")
		if bad, ok := errors.AsType[*config.Error](err); !ok || bad.Key != key {
			t.Errorf("%s: the error is %v, want one about %s", settings, err, key)
		}
	}
}

func TestOnlyASettingWithoutEffectGetsAWarning(t *testing.T) {
	const usual = " host.name=r debug=true inter.instance.protocol=http kafkastore.group.id=g authentication.method=NONE"
	for _, setting := range []string{
		"thread.pool.max=3", "csrf.prevention.enable=false", "ssl.client.auth=true",
		"resource.extension.class=io.confluent.dekregistry.DekRegistryResourceExtension",
	} {
		_, warnings, err := read(setting+usual, "-Xmx1g")
		if err != nil || len(warnings) != 1 || !strings.HasPrefix(setting, warnings[0].Key+"=") {
			t.Errorf("%s: got the warnings %v and the error %v, want one warning about it", setting, warnings, err)
		}
	}
}

func TestAddressesAreReadAsByConfluentsRegistry(t *testing.T) {
	for settings, want := range map[string]string{
		"":                          "PLAINTEXT [kafka:9092] [{0.0.0.0:8081 map[]}]",
		"port=9":                    "[{0.0.0.0:9 map[]}]",
		bootstrapKey + "=SSL://a:1": "SSL [a:1]",
		bootstrapKey + "=PLAINTEXT://a:1,SSL://b:2,c:3":                                           "PLAINTEXT [a:1 c:3]",
		bootstrapKey + "=PLAINTEXT://a:1,SSL://b:2 " + protocolKey + "=ssl":                       "SSL [b:2]",
		"listeners=http://a:1/,https://b:2 ssl.client.authentication=requested":                   "[{a:1 map[]} {b:2 map[ssl.client.auth:requested]}]",
		"listeners=IN://a:1 listener.protocol.map=IN:https listener.name.in.ssl.client.auth=true": "[{a:1 map[ssl.client.auth:required]}]",
	} {
		s, _, err := read(settings, "")
		if err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
		if got := fmt.Sprintln(s.Client["security.protocol"], s.Bootstrap, s.listeners); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
}

func TestTheOlderSettingForClientCertificatesNeverWeakensTheNewerOne(t *testing.T) {
	const own = " listener.name.https."
	for settings, want := range map[string]string{
		"ssl.client.authentication=REQUIRED" + own + "ssl.client.auth=false":          "required",
		"ssl.client.authentication=REQUIRED" + own + "ssl.client.authentication=NONE": "none",
		"ssl.client.auth=true" + own + "ssl.client.auth=false":                        "none",
		"ssl.client.authentication=NONE" + own + "ssl.client.auth=true":               "required",
	} {
		s, _, err := read("listeners=https://:1 "+settings, "")
		if err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
		if got := s.listeners[0].tls["ssl.client.auth"]; got != want {
			t.Errorf("%s: client certificates are %s, want %s", settings, got, want)
		}
	}
}

func TestARegistryBesideASecuredClusterIsOpenOnlyOnRequest(t *testing.T) {
	const sasl, certificates = protocolKey + "=SASL_SSL ", " ssl.client.authentication=REQUIRED"
	for settings, isRefused := range map[string]bool{
		sasl:                                   true,
		bootstrapKey + "=SASL_PLAINTEXT://a:1": true,
		protocolKey + "=SSL kafkastore.ssl.keystore.location=k":   true,
		sasl + "listeners=https://:1,http://:2" + certificates:    true,
		"authentication.realm=R":                                  true,
		sasl + "listeners=https://:1" + certificates:              false,
		sasl + "authentication.method=NONE":                       false,
		protocolKey + "=SSL kafkastore.ssl.truststore.location=t": false,
	} {
		_, _, err := read(settings, "")
		if bad, ok := errors.AsType[*config.Error](err); isRefused != (err != nil) || isRefused && (!ok || bad.Key != methodKey) {
			t.Errorf("%s: got the error %v, want a refusal: %v", settings, err, isRefused)
		}
	}
}
