package security

import (
	"archive/zip"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestClientCertificatesNeedATrustStore(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	keyStore := mutualTLS(t, issue(t, authority, "kafka"), authority)[1:3]
	for _, auth := range []string{"required", "requested"} {
		settings := append([]string{"ssl.client.auth=" + auth}, keyStore...)
		setup{listeners: []listener{{"CLIENTS", "SSL", settings}}}.refusal(t, "ssl.truststore.location", "every public authority")
	}
}

func TestWithoutAListOnlyTheProvidersOfTheFileAreAllowed(t *testing.T) {
	t.Parallel()
	own, other := newIdentityProvider(t), newIdentityProvider(t)
	own.up.Store(true)
	other.up.Store(true)
	b := withKeysAt(own.url).start(t)
	const setting = "listener.name.clients.sasl.oauthbearer.jwks.endpoint.url="
	if err := b.alter(setting + other.url); !strings.Contains(fmt.Sprint(err), allowedURLs) {
		t.Errorf("got %v, want a refusal that names the list", err)
	}
	staysOut(t, "a token of the other provider", b.enter("CLIENTS", nil, other.token))
	kit.Must(t, b.alter(setting+own.url))
}

// page returns the status and the body of a response. The URL may have a login.
func page(t *testing.T, url string, secure *tls.Config) string {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}
	resp := kit.MustGet(client.Get(url))
	defer resp.Body.Close()
	return fmt.Sprintf("status %d: %s", resp.StatusCode, kit.MustGet(io.ReadAll(resp.Body)))
}

func TestWithAnAuthorizerNamesNeedAUserWhoMayDescribeTheCluster(t *testing.T) {
	t.Parallel()
	web, authority := freeAddr(t), issue(t, nil, "company")
	s := withUsers("prometheus", "ann").with("web.listener=https://"+web, "web.debug.enable=true")
	for _, line := range append(mutualTLS(t, issue(t, authority, "kafka"), authority), "ssl.client.auth=requested") {
		s = s.with("listener.name.web." + line)
	}
	b := s.start(t)
	b.createTopic("payroll")
	mayDescribe := func(user string) {
		b.allow(user, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	}
	sees := func(login string, certificate *identity) {
		t.Helper()
		kit.AwaitText(t, func() string { return page(t, "https://"+login+web+"/metrics", certificate.client()) },
			`topic="payroll"`, "gregor_metrics_hidden_series 0")
		kit.AwaitText(t, func() string { return page(t, "https://"+login+web+"/debug/logs", certificate.client()) }, "status 200")
	}
	seesNoNames := func(login string, certificate *identity) {
		t.Helper()
		got := page(t, "https://"+login+web+"/metrics", certificate.client())
		if strings.Contains(got, "payroll") || !strings.Contains(got, "\nkafka_brokers 1") || strings.Contains(got, "hidden_series 0") {
			t.Errorf("the login %q gets names, or lacks the other metrics:\n%s", login, got)
		}
		if got := page(t, "https://"+login+web+"/debug/logs", certificate.client()); !strings.HasPrefix(got, "status 401") {
			t.Errorf("the login %q gets the log: %s", login, got)
		}
	}
	mayDescribe("prometheus")
	mayDescribe("CN=scraper")
	sees("prometheus:p@", nil)
	sees("", issue(t, authority, "scraper"))
	seesNoNames("ann:p@", nil)
	seesNoNames("", issue(t, authority, "shop"))
	mayDescribe("*")
	sees("ann:p@", nil)
	seesNoNames("", nil) // User:ANONYMOUS is a super user, too.
	seesNoNames("prometheus:wrong@", nil)
	for _, path := range []string{"/health", "/ready"} {
		if got := page(t, "https://"+web+path, (*identity)(nil).client()); !strings.HasPrefix(got, "status 200") {
			t.Errorf("%s: got %s, want status 200", path, got)
		}
	}
	mayDescribe("ANONYMOUS")
	sees("", nil)
}

func TestTheDoctorLogsInForTheNamesOfItsBundle(t *testing.T) {
	t.Parallel()
	b := withUsers().with("web.listener=http://" + freeAddr(t)).start(t)
	b.createTopic("payroll")
	login := writeFile(t, "client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config="+plainModule+` required username="node" password="p";`)
	kit.AwaitText(t, func() string {
		bundle := filepath.Join(t.TempDir(), "bundle.zip")
		kit.Tool(kit.Context(t), t, "", "doctor", "--bootstrap-server", b.addr["CLIENTS"], "--command-config", login,
			"--interval-ms", "1", "--bundle", bundle)
		files := kit.MustGet(zip.OpenReader(bundle))
		defer files.Close()
		return string(kit.MustGet(fs.ReadFile(files, "brokers/1/metrics.txt")))
	}, `topic="payroll"`, "gregor_metrics_hidden_series 0")
}
