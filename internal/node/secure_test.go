package node

import (
	"crypto/tls"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// stores returns broker settings and a client TLS configuration, with test certificates for
// localhost and 127.0.0.1. It uses PEM files, because password-protected stores are slow to open.
func stores(t *testing.T) (props []string, client *tls.Config) {
	t.Helper()
	dir, err := filepath.Abs("../auth/tls/testdata")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.pem"), filepath.Join(dir, "server.pem"))
	if err != nil {
		t.Fatal(err)
	}
	client = kit.Trusting(t, filepath.Join(dir, "ca.pem"))
	client.Certificates = []tls.Certificate{pair}
	return []string{
		"ssl.keystore.location=" + filepath.Join(dir, "server.pem"), "ssl.keystore.type=PEM",
		"ssl.truststore.location=" + filepath.Join(dir, "ca.pem"), "ssl.truststore.type=PEM",
	}, client
}

// A cluster of three nodes requires TLS client certificates on all listeners. It must replicate
// records, and must refuse a client without a certificate.
func TestClusterReplicatesOverMutualTLS(t *testing.T) {
	t.Parallel()
	props, secured := stores(t)
	c := newCluster(t, 3, append(props, "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL", "ssl.client.auth=required",
		"default.replication.factor=3", "min.insync.replicas=2")...)
	c.run()
	client := c.client(kgo.DialTLSConfig(secured), kgo.AllowAutoTopicCreation())
	ctx := kit.Context(t)
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("over TLS")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c.stop(1) // the others have the record
	reader := c.client(kgo.DialTLSConfig(secured), kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	fetches := reader.PollFetches(ctx)
	if err := fetches.Err0(); err != nil || fetches.NumRecords() != 1 {
		t.Fatalf("%d records, %v", fetches.NumRecords(), err)
	}
	secured = secured.Clone()
	secured.Certificates = nil
	stranger := c.client(kgo.DialTLSConfig(secured))
	if err := stranger.Ping(ctx); err == nil {
		t.Error("a client without a certificate is served")
	}
}

// A missing certificate is reported before the port is opened.
func TestListenerWithoutCertificateIsRefused(t *testing.T) {
	t.Parallel()
	_, err := start(t, t.TempDir(), "listeners=SAFE://127.0.0.1:0", "listener.security.protocol.map=SAFE:SSL",
		"inter.broker.listener.name=SAFE")
	if err == nil || !strings.Contains(err.Error(), "ssl.keystore.location") {
		t.Error(err)
	}
}

// A running broker must accept a new key store, and must refuse an unusable one.
func TestStoreChangesAtRunTime(t *testing.T) {
	t.Parallel()
	t.Run("controller", func(t *testing.T) { changeStore(t) })
	t.Run("ZooKeeper", func(t *testing.T) { changeStore(t, startZooKeeper(t).connect()) })
}

func changeStore(t *testing.T, more ...string) {
	props, secured := stores(t)
	dir := filepath.Dir(strings.TrimPrefix(props[0], "ssl.keystore.location="))
	props = []string{
		"ssl.keystore.location=" + filepath.Join(dir, "server.p12"), "ssl.keystore.password=secret", "ssl.keystore.type=PKCS12",
		"ssl.truststore.location=" + filepath.Join(dir, "trust.jks"), "ssl.truststore.password=secret",
	}
	props = append(props, more...)
	n := run(t, t.TempDir(), append(props, "listeners=SAFE://127.0.0.1:0", "listener.security.protocol.map=SAFE:SSL",
		"inter.broker.listener.name=SAFE")...)
	admin := kadm.NewClient(kit.Client(t, n.Addr(""), kgo.DialTLSConfig(secured)))
	alter := func(configs map[string]string) error {
		t.Helper()
		var all []kadm.AlterConfig
		for name, value := range configs {
			all = append(all, kadm.AlterConfig{Op: kadm.SetConfig, Name: "listener.name.safe." + name, Value: &value})
		}
		rs, err := admin.AlterBrokerConfigs(kit.Context(t), all, n.NodeID())
		if err != nil {
			t.Fatal(err)
		}
		return errors.Join(rs[0].Err, errors.New(rs[0].ErrMessage))
	}
	if err := alter(map[string]string{"ssl.keystore.location": "/nowhere"}); err == nil || !strings.Contains(err.Error(), "/nowhere") {
		t.Errorf("a store that is not there: %v", err)
	}
	serial := func() string {
		conn, err := tls.Dial("tcp", n.Addr("SAFE"), secured)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	if before := serial(); before != "1" {
		t.Fatalf("certificate %s", before)
	}
	if err := alter(map[string]string{"ssl.keystore.location": filepath.Join(dir, "renewed.pem"),
		"ssl.keystore.type": "PEM"}); err != nil && err.Error() != "" {
		t.Fatal(err)
	}
	kit.Until(t, "the new certificate is used", func() bool { return serial() == "2" })
}
