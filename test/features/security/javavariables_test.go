package security

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/test/kit"
)

// A Java option may ask for a security feature that gregor lacks, such as a security manager.
// Servers and tools must then refuse to start, whichever environment variable contains the option.
func TestEachCommandJudgesJavaOptions(t *testing.T) {
	t.Parallel()
	b := setup{}.configure(t)
	withTLS := writeFile(t, "client.properties", "security.protocol=SSL\n")
	zooKeeper := writeFile(t, "zoo.cfg",
		"clientPortAddress=127.0.0.1\nclientPort="+strings.Split(freeAddr(t), ":")[1]+"\ndataDir="+t.TempDir())
	const manager = "-Djava.security.manager"
	for _, c := range []struct {
		variable, value string
		args            []string
	}{
		{"JAVA_TOOL_OPTIONS", manager, []string{"server-start", "-daemon", b.file}},
		{"EXTRA_ARGS", "@" + writeFile(t, "arguments", manager), []string{"server-start", b.file}},
		{"KAFKA_HEAP_OPTS", manager, []string{"storage", "format", "-c", b.file, "-t", "U2VjdXJpdHlDaGVja3MwMQ"}},
		{"KAFKA_JMX_OPTS", manager, []string{"recover", "--config", b.file}},
		{"JDK_JAVA_OPTIONS", manager, []string{"up", "--data", t.TempDir(), "--port", strings.Split(freeAddr(t), ":")[1]}},
		{"SERVER_JVMFLAGS", manager, []string{"zookeeper-server-start", zooKeeper}},
		{"ZOO_ENABLE_AUTH", "yes", []string{"zookeeper-server-start", zooKeeper}},
		{"_JAVA_OPTIONS", "-Dcom.redhat.fips=true", []string{
			"topics", "--list", "--bootstrap-server", b.addr["ADMIN"], "--command-config", withTLS,
		}},
	} {
		b.setup.env = []string{c.variable + "=" + c.value, "LOG_DIR=" + t.TempDir()}
		p := kit.StartProcess(t, b.command(c.args...))
		if code := p.Wait(t); code == 0 || !strings.Contains(p.Out.String(), c.variable) {
			t.Errorf("%s with %s ends with %d:\n%s", c.args[0], c.variable, code, p.Out.String())
		}
	}
}

// JAVA_TOOL_OPTIONS may set unusable TLS options for the whole machine. A broker or a tool that
// does not use TLS must still run, and must not print the passwords in those options.
func TestJavaOptionsWithNothingToDecide(t *testing.T) {
	t.Parallel()
	b := setup{env: []string{
		"JAVA_TOOL_OPTIONS=-Dcom.redhat.fips=true -Djavax.net.ssl.trustStore=/missing -Djavax.net.ssl.trustStorePassword=hush -Dadmin.password=hush",
	}}.start(t)
	out, err := b.command("configs", "--bootstrap-server", b.addr["ADMIN"], "--describe", "--all", "--broker", "1").CombinedOutput()
	if all := string(out) + b.log(); err != nil || strings.Contains(all, "hush") || strings.Contains(all, "admin.password") {
		t.Errorf("%v:\n%s", err, all)
	}
}

// A trust store and revocation checks that are set through Java options must apply to the
// listeners, whichever environment variables or files contain the options.
func TestJavaOptionsReachTheListeners(t *testing.T) {
	t.Parallel()
	company, public := issue(t, nil, "company"), issue(t, nil, "an authority of the system")
	distribution := httptest.NewUnstartedServer(nil)
	defer distribution.Close()
	listed := func(c *x509.Certificate) {
		c.CRLDistributionPoints = []string{"http://" + distribution.Listener.Addr().String()}
	}
	own, good, stolen := issue(t, company, "kafka", listed), issue(t, company, "good", listed), issue(t, company, "stolen", listed)
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: company.cert.NotBefore, NextUpdate: company.cert.NotAfter,
		RevokedCertificateEntries: []x509.RevocationListEntry{
			{SerialNumber: stolen.cert.SerialNumber, RevocationTime: company.cert.NotBefore},
		},
	}, company.cert, company.key)
	if err != nil {
		t.Fatal(err)
	}
	distribution.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(list) })
	distribution.Start()
	b := setup{
		listeners: []listener{{"TLS", "SSL", []string{
			"ssl.client.auth=required", "ssl.keystore.type=PEM",
			"ssl.keystore.location=" + writeFile(t, "own.pem", own.keyPEM()+own.certPEM()),
		}}},
		env: []string{
			"SSL_CERT_FILE=" + writeFile(t, "system.pem", public.certPEM()),
			"JAVA_TOOL_OPTIONS=-Dcom.sun.net.ssl.checkRevocation=false -Djavax.net.ssl.trustStoreType=PEM " +
				"-Djavax.net.ssl.trustStore='" + writeFile(t, "our authority.pem", company.certPEM()) + "'",
			"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true @" + writeFile(t, "arguments", "-Dcom.sun.security.enableCRLDP=true"),
		},
	}.start(t)
	getsIn(t, "a good certificate", b.enter("TLS", good.client(), nil))
	staysOut(t, "a revoked certificate", b.enter("TLS", stolen.client(), nil))
	staysOut(t, "a certificate of an authority of the system", b.enter("TLS", issue(t, public, "stranger", listed).client(), nil))
}

// With -Djava.net.preferIPv4Stack=true, a listener on the wildcard address must not accept IPv6
// connections, because the firewall may have no rules for IPv6.
func TestOnlyIPv4(t *testing.T) {
	t.Parallel()
	b := setup{env: []string{"KAFKA_OPTS=-Djava.net.preferIPv4Stack=true"}}.configure(t)
	_, port, _ := net.SplitHostPort(b.addr["ADMIN"])
	b.file = b.setup.with(
		"listeners=ADMIN://:"+port+",CONTROLLER://"+b.addr["CONTROLLER"], "advertised.listeners=ADMIN://"+b.addr["ADMIN"],
		"controller.quorum.voters=1@"+b.addr["CONTROLLER"]).configure(t).file
	if err := errors.Join(b.format(), b.launch()); err != nil {
		t.Fatal(err)
	}
	getsIn(t, "a client with IPv4", b.enter("ADMIN", nil, nil))
	_, ofZooKeeper, _ := net.SplitHostPort(freeAddr(t))
	kit.StartProcess(t, b.command("zookeeper-server-start", writeFile(t, "zoo.cfg", "clientPort="+ofZooKeeper+"\ndataDir="+t.TempDir())))
	connect := func(host, port string) error {
		c, err := net.DialTimeout("tcp", net.JoinHostPort(host, port), kit.Patience)
		if err == nil {
			c.Close()
		}
		return err
	}
	kit.Eventually(t, func() error { return connect("127.0.0.1", ofZooKeeper) })
	staysOut(t, "a client of the broker with IPv6", connect("::1", port))
	staysOut(t, "a client of ZooKeeper with IPv6", connect("::1", ofZooKeeper))
}
