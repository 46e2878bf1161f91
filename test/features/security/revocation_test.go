package security

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// revocationList returns a CRL, signed by i, that revokes the given certificates.
func (i *identity) revocationList(t *testing.T, revoked ...*identity) string {
	t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, one := range revoked {
		entry := x509.RevocationListEntry{SerialNumber: one.cert.SerialNumber, RevocationTime: list.ThisUpdate}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}
	raw, err := x509.CreateRevocationList(rand.Reader, list, i.cert, i.key)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

func TestJavasOptionsFetchTheListThroughAProxy(t *testing.T) {
	t.Parallel()
	// Nothing listens on this address, so the CRL can be fetched only through the proxy.
	point := "http://" + freeAddr(t) + "/ca.crl"
	listed := func(c *x509.Certificate) { c.CRLDistributionPoints = []string{point} }
	ca := issue(t, nil, "ca")
	good, stolen := issue(t, ca, "good", listed), issue(t, ca, "stolen", listed)
	list := ca.revocationList(t, stolen)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.RequestURI == point {
			fmt.Fprint(w, list)
		}
	}))
	defer proxy.Close()
	address, _ := url.Parse(proxy.URL)
	b := setup{
		listeners: []listener{{"CLIENTS", "SSL", mutualTLS(t, issue(t, ca, "kafka"), ca)}},
		env: []string{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true" +
			" -Dhttp.nonProxyHosts= -Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=" + address.Port()},
	}.start(t)

	getsIn(t, "a good certificate", b.enter("CLIENTS", good.client(), nil))
	staysOut(t, "a revoked certificate", b.enter("CLIENTS", stolen.client(), nil))
	staysOut(t, "a certificate that names no list", b.enter("CLIENTS", issue(t, ca, "unlisted").client(), nil))
	kit.AwaitText(t, b.log, "the certificate of this broker does not pass its own check for revocation")
	kit.Until(t, "the log says who is revoked, and by which list", func() bool {
		return strings.Contains(b.log(), "CN=stolen") && strings.Contains(b.log(), "says the list "+point)
	})
}

func TestAListIsGivenToARunningListenerAndToATool(t *testing.T) {
	t.Parallel()
	ca := issue(t, nil, "ca")
	own, good, stolen := issue(t, ca, "kafka"), issue(t, ca, "good"), issue(t, ca, "stolen")
	b := setup{listeners: []listener{{"CHECKED", "SSL", mutualTLS(t, own, ca)}, {"OTHER", "SSL", mutualTLS(t, own, ca)}}}.start(t)

	resuming, resumed := stolen.client(), false
	resuming.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	resuming.VerifyConnection = func(state tls.ConnectionState) error {
		resumed = state.DidResume
		return nil
	}
	for range 2 {
		getsIn(t, "a certificate before it is revoked", b.enter("CHECKED", resuming, nil))
	}
	if !resumed {
		t.Fatal("the client does not resume its session")
	}

	const key = "listener.name.checked.ssl.crl.location="
	if err := b.alter(key + writeFile(t, "ca.crl", ca.certPEM())); err == nil || !strings.Contains(err.Error(), "no revocation list") {
		t.Errorf("a file without a list: got %v, want a refusal that says so", err)
	}
	list := writeFile(t, "ca.crl", ca.revocationList(t, stolen, own))
	if err := b.alter(key + list); err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, func() error {
		if b.enter("CHECKED", resuming, nil) == nil {
			return errors.New("the revoked certificate gets in")
		}
		return nil
	})
	getsIn(t, "a good certificate", b.enter("CHECKED", good.client(), nil))
	getsIn(t, "the revoked certificate at a listener without the list", b.enter("OTHER", stolen.client(), nil))

	settings := append(mutualTLS(t, good, ca)[1:], "security.protocol=SSL", "ssl.crl.location="+list)
	file := writeFile(t, "client.properties", strings.Join(settings, "\n"))
	out, err := b.command("topics", "--list", "--bootstrap-server", b.addr["OTHER"], "--command-config", file).CombinedOutput()
	if err == nil || !strings.Contains(string(out), `"CN=kafka"`) || !strings.Contains(string(out), "says the list "+list) {
		t.Errorf("a tool at a revoked broker: got %v and %q, want a refusal that names the broker and the list", err, out)
	}
	settings[len(settings)-1] = "ssl.revocation.fetch=crl\nssl.revocation.soft.fail=true"
	file = writeFile(t, "client.properties", strings.Join(settings, "\n"))
	out, err = b.command("topics", "--list", "--bootstrap-server", b.addr["OTHER"], "--command-config", file).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "accepted although it cannot be checked") {
		t.Errorf("a tool with soft failure: got %v and %q, want a warning", err, out)
	}
}

// TestRevocationAtZooKeeper checks that the ZooKeeper server and its clients reject revoked
// certificates. The server is configured with ZooKeeper's setting names, and the clients with
// Kafka's.
func TestRevocationAtZooKeeper(t *testing.T) {
	t.Parallel()
	web := httptest.NewUnstartedServer(nil)
	defer web.Close()
	listed := func(c *x509.Certificate) {
		c.CRLDistributionPoints = []string{"http://" + web.Listener.Addr().String()}
	}
	ca := issue(t, nil, "ca")
	own, good, stolen := issue(t, ca, "zookeeper", listed), issue(t, ca, "good", listed), issue(t, ca, "stolen", listed)
	list := ca.revocationList(t, own, stolen)
	web.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, list) })
	web.Start()
	keys := func(i *identity) string { return writeFile(t, "own.pem", i.keyPEM()+i.certPEM()) }
	trusted, port := writeFile(t, "ca.pem", ca.certPEM()), kit.FreePort(t)
	z := startZooKeeper(t, "", fmt.Sprint("secureClientPort=", port), "secureClientPortAddress=127.0.0.1", "ssl.crl=true",
		"ssl.keyStore.location="+keys(own), "ssl.trustStore.location="+trusted,
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory")
	enter := func(i *identity, settings ...string) error {
		props := map[string]string{
			"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.keystore.location": keys(i), "zookeeper.ssl.truststore.location": trusted,
		}
		for _, setting := range settings {
			key, value, _ := strings.Cut(setting, "=")
			props[key] = value
		}
		return z.ask(fmt.Sprint("127.0.0.1:", port), props)
	}

	getsIn(t, "a good certificate", enter(good))
	staysOut(t, "a revoked certificate", enter(stolen))
	for _, setting := range []string{
		"zookeeper.ssl.crl.enable=true", "zookeeper.ssl.crl=true", "zookeeper.ssl.ocsp.enable=true",
		"zookeeper.ssl.crl.location=" + writeFile(t, "ca.crl", list),
	} {
		wantError(t, enter(good, setting), "says the list")
	}
}
