package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config/jvm"
)

// withJava returns the properties of a broker with one listener of the given protocol. The options
// are parsed as KAFKA_OPTS, and each line is an additional key=value property.
func withJava(protocol, options string, lines ...string) map[string]string {
	props := map[string]string{"listeners": protocol + "://localhost:9092", "security.inter.broker.protocol": protocol}
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	AddJava(props, jvm.Read(jvm.Broker, func(name string) string { return map[string]string{"KAFKA_OPTS": options}[name] }))
	return props
}

func securityFile(t *testing.T, text string) (option string) {
	path := filepath.Join(t.TempDir(), "java.security")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "-Djava.security.properties=" + path
}

// If a Java option asks for a security feature that gregor does not provide, the broker refuses to
// start. The error must not contain the option's value, which may be a secret.
func TestUnsupportedJavaProtectionsAreRefused(t *testing.T) {
	const oauth = "sasl.enabled.mechanisms=OAUTHBEARER"
	for _, c := range []struct {
		props map[string]string
		want  string
	}{
		{withJava("PLAINTEXT", "-Djava.security.manager"), "java.security.manager in KAFKA_OPTS is not supported"},
		{withJava("PLAINTEXT", "-javaagent:/opt/contrast-agent.jar=SECRET"), "contrast-agent.jar in KAFKA_OPTS"},
		{withJava("PLAINTEXT", "@/missing/options"), "KAFKA_OPTS cannot be read"},
		{withJava("SSL", "-Dcom.redhat.fips=true"), "-Dgregor.java.ignore=com.redhat.fips"},
		{withJava("SSL", "-Djavax.net.ssl.truststorePassword=SECRET"), "javax.net.ssl.truststorePassword in KAFKA_OPTS"},
		{withJava("SSL", "-Djava.net.ssl.trustStore=SECRET"), "is javax.net.ssl.trustStore meant?"},
		{withJava("SSL", "–Djavax.net.ssl.trustStore=SECRET"), "write -Djavax.net.ssl.trustStore=VALUE"},
		{withJava("SASL_SSL", securityFile(t, "jdk.sasl.disabledMechanisms=CRAM-MD5, PLAIN"), "sasl.enabled.mechanisms=GSSAPI,PLAIN"),
			"forbids PLAIN"},
		{withJava("SSL", "", "jdk.tls.new=SECRET"), "jdk.tls.new is not supported"},
		{withJava("SSL", "-Djava.security.properties=/missing/file"), "/missing/file"},
		{withJava("SSL", securityFile(t, "security.provider.1=org.bouncycastle.jcajce.provider.BouncyCastleFipsProvider")),
			"java.security (from KAFKA_OPTS)"},
		{withJava("SASL_PLAINTEXT", securityFile(t, "new.protection=SECRET")), "new.protection in "},
		{withJava("SASL_PLAINTEXT", "-Dsun.security.krb5.new=SECRET"), "sun.security.krb5.new"},
		{withJava("PLAINTEXT", "-Dcom.redhat.fips=true", "web.listener=https://localhost:8092"), "com.redhat.fips"},
		{withJava("PLAINTEXT", "-Dcom.redhat.fips=true", "web.console.listener=https://localhost:8092"), "com.redhat.fips"},
		{withJava("PLAINTEXT", "", "web.console.listener=HTTPS://localhost:8092", "ssl.provider=BCJSSE"), "ssl.provider"},
		{withJava("SASL_SSL", "-D"+allowedURLsKey+"=SECRET", oauth, allowedURLsKey+"=*"),
			"one value in KAFKA_OPTS and another in the properties"},
		{withJava("SASL_SSL", "-D"+allowedURLsKey+"=* "+securityFile(t, allowedURLsKey+"=SECRET"), oauth), "another in KAFKA_OPTS"},
		{withJava("SASL_SSL", "", oauth, "listener.name.sasl_ssl.oauthbearer."+allowedURLsKey+"=SECRET"), "not for one listener"},
		{withJava("SSL", "", "listener.name.ssl.javax.net.ssl.trustStore=SECRET"), "not for one listener"},
	} {
		_, _, err := ParseBroker(c.props)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q:\n got %v\nwant %q", c.props, err, c.want)
		}
	}
}

// Harmless Java options do not prevent the broker from starting. Any notices about them are
// combined into one line.
func TestHarmlessJavaOptionsAreAccepted(t *testing.T) {
	for _, c := range []struct {
		props map[string]string
		want  []string
	}{
		{withJava("SASL_SSL",
			"-Xmx1g -XX:+UseG1GC -Djava.security.egd=file:/dev/./urandom -Djava.net.preferIPv4Stack=true -Dlog4j.configuration=x "+
				"-Dcom.sun.management.jmxremote.authenticate=true -Djava.security.manager=allow -Dcom.redhat.fips=FALSE -Dadmin.password=x "+
				"-Djdk.tls.rejectClientInitiatedRenegotiation=true -Djdk.tls.ephemeralDHKeySize=2048 -Dhttps.nonProxyHosts=x"), nil},
		{withJava("SSL", "-javaagent:/a/agent.jar=7071 -Dcom.sun.management.jmxremote.port=9999 -Djavax.net.debug=ssl"),
			[]string{"agent.jar", "com.sun.management.jmxremote.port", "javax.net.debug"}},
		{withJava("SASL_SSL", "-Djavax.net.ssl.debug=all -Djava.security.krb5.debug=true -Dcom.ibm.jsse2.overrideDefaultTLS=true"),
			[]string{"java.security.krb5.debug", "javax.net.ssl.debug"}},
		{withJava("SSL", securityFile(t, "jdk.quic.tls.keyLimits=AES/GCM/NoPadding 2^23\njdk.jar.maxSignatureFileSize=1")), nil},
		{withJava("PLAINTEXT", "-Dcom.redhat.fips=true -Djdk.tls.new=1 -Dsun.security.krb5.new=1"), nil},
		{withJava("PLAINTEXT", "-Djava.security.properties=/missing/file"), []string{"java.security.properties"}},
		{withJava("SASL_SSL", "-Dsun.security.krb5.new=1", "sasl.enabled.mechanisms=PLAIN"), nil},
		{withJava("SSL", "-Djdk.tls.new=1 -Dcom.redhat.fips=true -Dgregor.java.ignore=jdk.tls.new",
			"gregor.java.ignore=com.redhat.fips"), nil},
		{withJava("SSL", securityFile(t, "a=b")+" -Dgregor.java.ignore=java.security.properties"), nil},
		{withJava("SSL",
			securityFile(t, "security.provider.1=SUN\nkeystore.type=pkcs12\njdk.tls.keyLimits=AES/GCM/NoPadding KeyUpdate 2^37, \\\n"+
				"  ChaCha20-Poly1305 KeyUpdate 2^37\nsecurerandom.drbg.config=\ncrypto.policy=unlimited")), nil},
		{withJava("SASL_SSL", securityFile(t, "jdk.sasl.disabledMechanisms=DIGEST-MD5, PLAIN"), "sasl.enabled.mechanisms=SCRAM-SHA-512"),
			nil},
		{withJava("SSL", "", "listener.name.ssl.ssl.keystore.type=PEM"), nil},
	} {
		_, warnings, err := ParseBroker(c.props)
		var got []string
		for _, w := range warnings {
			got = append(got, w.Key+strings.TrimPrefix(w.Message, withoutEffect))
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q:\n got %q, %v\nwant %q", c.props, got, err, c.want)
		}
	}
}

// Java reads some properties only from -D options, and others only from a java.security file.
// gregor accepts them in either place. But a property that weakens security takes effect only where
// Java reads it.
func TestJavaOptionsAreSettings(t *testing.T) {
	const weakening = "com.sun.security.onlyCheckRevocationOfEECert"
	v := parse(t, withJava("PLAINTEXT",
		"-Docsp.enable=true -Dmine=x -D"+weakening+"=true "+securityFile(t, "com.sun.security.enableCRLDP=true")))
	for name, want := range map[string]string{"ocsp.enable": "true", "com.sun.security.enableCRLDP": "true", weakening: "", "mine": ""} {
		if got, _ := v.Text(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if got := v.SystemProperties()["mine"]; got != "x" {
		t.Errorf("the system property is %q", got)
	}
}

func TestTwoLoginConfigurationsGetAWarning(t *testing.T) {
	v, warnings, err := ParseBroker(withJava("SASL_SSL", "-D"+loginConfigKey+"=/b", loginConfigKey+"=/a"))
	if err != nil || v.String(loginConfigKey) != "/a" || len(warnings) != 1 || !strings.Contains(warnings[0].Message, "KAFKA_OPTS") {
		t.Errorf("got %v, %v", warnings, err)
	}
}

func TestJavaOptionsAreNotDescribed(t *testing.T) {
	v := parse(t, withJava("PLAINTEXT", "-Dadmin.password=SECRET -Djavax.net.ssl.trustStorePassword=SECRET"))
	for _, e := range NewLive(v).DescribeBroker() {
		if Lookup(ScopeBroker, e.Name) == nil || e.Value != nil && strings.Contains(*e.Value, "SECRET") {
			t.Errorf("%s is described", e.Name)
		}
	}
}

// Java properties such as ocsp.enable cannot be set as dynamic broker configs. If an older version
// has stored such a config, it is ignored.
func TestJavaPropertiesAreNotDynamic(t *testing.T) {
	static := parse(t, withJava("PLAINTEXT", "-Docsp.enable=true"))
	for _, name := range []string{"ocsp.enable", "listener.name.a.ocsp.enable", "listener.name.a." + allowedURLsKey,
		"listener.name.a.oauthbearer." + allowedURLsKey, allowedURLsKey, optionPrefix + "system admin.password"} {
		change := map[string]string{name: "changed"}
		if err := ValidateBrokerUpdate(static, change, true); !errors.Is(err, ErrNotDynamic) {
			t.Errorf("%s: %v", name, err)
		}
		live := NewLive(static)
		err := live.Update(nil, change)
		if got, _ := live.Load().Text(name); err != nil || got == "changed" {
			t.Errorf("%s is %q after an update: %v", name, got, err)
		}
	}
}

// An unsupported Java TLS option is tolerated while the broker has no TLS listener. Adding a TLS
// listener dynamically must then fail, with an error that names the option.
func TestNewListenerMeetsJavaOptions(t *testing.T) {
	static := parse(t, withJava("PLAINTEXT", "-Dcom.redhat.fips=true"))
	err := ValidateBrokerUpdate(static, map[string]string{"listeners": "PLAINTEXT://localhost:9092,SSL://localhost:9093"}, true)
	if !strings.Contains(fmt.Sprint(err), "com.redhat.fips") {
		t.Errorf("got %v", err)
	}
}

func TestTheJavaTableIsConsistent(t *testing.T) {
	seen := map[string]bool{}
	for _, k := range JavaKeys() {
		kinds := []string{"system", "security", "both", "only system", "only security"}
		if seen[k.Name] || k.Why == "" || !slices.Contains(kinds, k.Kind) {
			t.Errorf("%s is there twice, or has no reason, or the kind %q", k.Name, k.Kind)
		}
		seen[k.Name] = true
	}
	for _, k := range Keys(ScopeBroker) {
		if row := LookupJava(k.Name); row != nil && row.Name != k.Name {
			t.Errorf("the setting %s falls under %s", k.Name, row.Name)
		}
	}
}

// Disabling DIGEST-MD5 is an error only if the broker uses SASL to log in to ZooKeeper. A JAAS file
// alone does not imply that, because the file may only be for the broker's listeners.
func TestDigestCountsOnlyWithALoginAtZooKeeper(t *testing.T) {
	for login, refused := range map[string]bool{"true": true, "false": false} {
		props := map[string]string{
			loginConfigKey: "/jaas.conf", "jdk.sasl.disabledMechanisms": "DIGEST-MD5", "zookeeper.sasl.client": login,
		}
		if _, err := CheckJava(props, ZooKeeperUses(props)); (err != nil) != refused {
			t.Errorf("zookeeper.sasl.client=%s: %v", login, err)
		}
	}
}

func TestConsoleUsesTLSForARegistryWithHTTPS(t *testing.T) {
	for urls, want := range map[string]Uses{"http://a": 0, "https://a": UsesTLS, "http://a, HTTPS://b": UsesTLS} {
		v, _, err := ParseBroker(map[string]string{"web.console.schema.registry.url": urls})
		if err != nil {
			t.Fatal(err)
		}
		if got := v.javaUses() & UsesTLS; got != want {
			t.Errorf("%s: got the uses %b, want %b", urls, got, want)
		}
	}
}
