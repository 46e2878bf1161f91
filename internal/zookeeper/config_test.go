package zookeeper

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

func parseText(t *testing.T, text string) (*Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "zoo.cfg")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ParseConfig(path, nil)
}

// kafkaProperties is zookeeper.properties as Kafka 3.9 ships it.
const kafkaProperties = `# the directory where the snapshot is stored.
dataDir=/tmp/zookeeper
# the port at which the clients will connect
clientPort=2181
# disable the per-ip limit on the number of connections since this is a non-production config
maxClientCnxns=0
# Disable the adminserver by default to avoid port conflicts.
admin.enableServer=false
# admin.serverPort=8080
`

// sample is zoo_sample.cfg as ZooKeeper 3.8 ships it.
const sample = `tickTime=2000
initLimit=10
syncLimit=5
dataDir=/tmp/zookeeper
clientPort=2181
#maxClientCnxns=60
#autopurge.snapRetainCount=3
`

func TestParseConfigReadsStockFiles(t *testing.T) {
	c, err := parseText(t, kafkaProperties)
	if err != nil || len(c.Warnings) != 0 || c.DataDir != "/tmp/zookeeper" ||
		c.DataLogDir != "/tmp/zookeeper" || c.ClientPort != 2181 || c.MaxClientCnxns != 0 ||
		c.TickTime != 3*time.Second || c.MinSessionTimeout != 6*time.Second || c.MaxSessionTimeout != time.Minute {
		t.Errorf("%+v, %v", c, err)
	}
	c, err = parseText(t, sample)
	if err != nil || len(c.Warnings) != 0 || c.MaxClientCnxns != 60 || c.TickTime != 2*time.Second ||
		c.MinSessionTimeout != 4*time.Second || c.MaxSessionTimeout != 40*time.Second {
		t.Errorf("%+v, %v", c, err)
	}
	c, err = parseText(t, `dataDir=/a
dataLogDir = /b
clientPort=0
clientPortAddress=localhost
minSessionTimeout=1000
maxSessionTimeout=2000
autopurge.snapRetainCount=5
autopurge.purgeInterval=24
snapCount=7
preAllocSize=128
jute.maxbuffer=0x400000
4lw.commands.whitelist=stat, ruok ,*
globalOutstandingLimit=55
extendedTypesEnabled=true
skipACL=yes
DigestAuthenticationProvider.superDigest=super:hash
snapshot.compression.method=gz
server.1=localhost:2888:3888
`)
	want := Config{
		DataDir: "/a", DataLogDir: "/b", ClientPortAddress: "localhost",
		MaxClientCnxns: 60, TickTime: 3 * time.Second, MinSessionTimeout: time.Second,
		MaxSessionTimeout: 2 * time.Second, SnapCount: 7, SnapBytes: 4 << 30, PreAllocBytes: 128 << 10,
		SnapRetainCount: 5, PurgeInterval: 24 * time.Hour, SnapshotGzip: true,
		MaxBufferBytes: 4 << 20, OutstandingLimit: 55, Whitelist: []string{"stat", "ruok", "*"},
		ExtendedTypes: true, SkipACL: true, SuperDigest: "super:hash",
		ContainerInterval: time.Minute, Secure: Secure{FirstByte: 5 * time.Second},
	}
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Warnings) != 0 {
		t.Error(c.Warnings)
	}
	c.Warnings = nil
	if !reflect.DeepEqual(*c, want) {
		t.Errorf("%+v, want %+v", *c, want)
	}
}

func TestWarningsNameIgnoredAndCorrectedSettings(t *testing.T) {
	c, err := parseText(t,
		"dataDir=data\nclientPort=2181\nfoo.bar=1\nmetricsProvider.maxQueueSize=5\nautopurge.snapRetainCount=1\nsnapCount=1\nsnapshot.compression.method=lzo\n")
	if err != nil {
		t.Fatal(err)
	}
	all := strings.Join(c.Warnings, "\n")
	for _, want := range []string{
		"foo.bar has no effect", "metricsProvider.maxQueueSize has no effect: the metrics have",
		"snapRetainCount=1 is too small", "snapCount=1", "lzo", "data is relative",
	} {
		if strings.Count(all, want) != 1 {
			t.Errorf("%q is not once in\n%s", want, all)
		}
	}
	if c.SnapRetainCount != 3 || c.SnapCount != 2 {
		t.Errorf("%+v", c)
	}
}

func TestBadConfigIsRefused(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"clientPort=2181", "dataDir is not set"},
		{"dataDir=/a", "clientPort is not set"},
		{"dataDir=/a\nclientPort=x", "clientPort=x: must be a number from 0 to 65535"},
		{"dataDir=/a\nclientPort=65536", "must be a number"},
		{"dataDir=/a\nclientPort=1\ntickTime=0", "tickTime=0"},
		{"dataDir=/a\nclientPort=1\nminSessionTimeout=9000\nmaxSessionTimeout=8000", "minSessionTimeout must not be larger"},
		{"dataDir=/a\nclientPort=1\njute.maxbuffer=-1", "jute.maxbuffer=-1"},
		{"dataDir=/a\nclientPort=1\nauthProvider.1=com.example.Provider", "authProvider.1=com.example.Provider: only"},
		{"dataDir=/a\nclientPort=1\nenforce.auth.enabled=true", "enforce.auth.schemes must say"},
		{"dataDir=/a\nclientPort=1\nenforce.auth.schemes=sasl", "set enforce.auth.enabled"},
		{"dataDir=/a\nclientPort=1\nssl.clientHostnameVerification=true", "not compared with their certificates"},
		{"dataDir=/a\nclientPort=1\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2",
			"server.1, server.2, server.3: this configures an ensemble, but this server runs standalone; use Apache ZooKeeper"},
		{"dataDir=/a\nclientPort=1\ndynamicConfigFile=/x", "Apache ZooKeeper"},
	} {
		if _, err := parseText(t, c.text); !errors.Is(err, ErrConfig) ||
			!strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "zoo.cfg") {
			t.Errorf("%q: %v", c.text, err)
		}
	}
	if _, err := ParseConfig(filepath.Join(t.TempDir(), "no"), nil); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

// The settings come from common guides to TLS and SASL. KAFKA_OPTS supplies the settings that the
// file lacks.
func TestSecureConfigIsParsed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "zookeeper.properties")
	text := "dataDir=/a\nclientPort=2181\nsecureClientPort=2182\nserverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n" +
		"authProvider.x509=" + x509Provider + "\nauthProvider.sasl=" + saslProvider +
		"\nssl.keyStore.location=/a/keys.jks\nssl.keyStore.password=secret\n" +
		"ssl.trustStore.location=/a/trust.jks\nsessionRequireClientSASLAuth=true\njaasLoginRenew=3600000\nsuperUser=root\nsuperUser.2=admin\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := ParseConfig(path,
		kafkaOpts(
			"-Xmx1g -Djava.security.auth.login.config=/a/jaas.conf -Dzookeeper.ssl.keyStore.password=other -Dzookeeper.ssl.clientAuth=want -Dzookeeper.client.secure=true"))
	if err != nil || len(c.Warnings) != 0 {
		t.Fatal(err, c)
	}
	want := Secure{
		Listen: true, Port: 2182, FirstByte: 5 * time.Second, CertificateACL: true,
		SASLACL: true, LoginConfig: "/a/jaas.conf", RequiredSchemes: []string{"sasl"},
		SuperUsers: []string{"root", "admin"},
		SSL: map[string]string{
			"ssl.keyStore.location": "/a/keys.jks", "ssl.keyStore.password": "secret",
			"ssl.trustStore.location": "/a/trust.jks", "ssl.clientAuth": "want",
		},
	}
	c.Secure.Java = nil
	if !reflect.DeepEqual(c.Secure, want) {
		t.Errorf("%+v, want %+v", c.Secure, want)
	}
}

// Each of these configuration files parses, but its TLS or SASL settings are invalid, so the server
// must refuse to start.
func TestBadSecureConfigPreventsTheStart(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(empty, []byte("KafkaServer { };"), 0o600); err != nil {
		t.Fatal(err)
	}
	kerberos := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(kerberos,
		[]byte("Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; };"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, want string }{
		{"secureClientPort=2", "ssl.trustStore.location is not set"},
		{"secureClientPort=2\nssl.clientAuth=none", "ssl.keyStore.location is not set"},
		{"secureClientPort=2\nssl.clientAuth=none\nssl.keyStore.location=/none.pem", "ssl.keyStore.location=/none.pem"},
		{"secureClientPort=2\nssl.clientAuth=maybe", "ssl.clientAuth=maybe: must be need, want or none"},
		{"secureClientPortAddress=localhost", "secureClientPort is not"},
		{"authProvider.1=" + saslProvider, "no login configuration"},
		{"authProvider.1=" + saslProvider + "\njava.security.auth.login.config=" + filepath.ToSlash(empty), "no section Server"},
		{"authProvider.1=" + saslProvider + "\njava.security.auth.login.config=" + filepath.ToSlash(kerberos), "Kerberos is not supported"},
		{"requireClientAuthScheme=sasl", "no authProvider.sasl"},
		{"enforce.auth.enabled=true\nenforce.auth.schemes=x", "scheme x"},
	} {
		cfg, err := parseText(t, "dataDir="+filepath.ToSlash(t.TempDir())+"\nclientPort=0\nclientPortAddress=localhost\n"+c.text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := Start(t.Context(), *cfg, nil)
		if err == nil {
			_ = s.Close(t.Context())
		}
		if !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v", c.text, err)
		}
	}
}

func TestConfigIsReadHoweverAnEditorSavesIt(t *testing.T) {
	want, err := parseText(t, kafkaProperties)
	if err != nil {
		t.Fatal(err)
	}
	crlf := strings.ReplaceAll(kafkaProperties, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder) string {
		b := order.AppendUint16(nil, 0xfeff)
		for _, r := range crlf {
			b = order.AppendUint16(b, uint16(r))
		}
		return string(b)
	}
	for name, text := range map[string]string{
		"CRLF": crlf, "byte-order mark": "\ufeff" + crlf, "UTF-16LE": wide(binary.LittleEndian), "UTF-16BE": wide(binary.BigEndian),
		"old Mac": strings.ReplaceAll(kafkaProperties, "\n", "\r"), "no last line end": strings.TrimSpace(kafkaProperties),
		"spaces": strings.ReplaceAll(kafkaProperties, "\n", " \t\n"),
	} {
		if got, err := parseText(t, text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
