package client

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/tool"
	"gregor/test/kit"
)

// startMirror starts an HTTPS server that acts as both an OAuth token endpoint and a schema
// registry. The registry lists a single subject, whose name echoes the caller's credentials.
func startMirror(t *testing.T, keyStore string) (url string) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if r.URL.Path == "/token" {
			fmt.Fprintf(w, `{"access_token":"%s-%s.%s.x"}`,
				user, password, base64.RawURLEncoding.EncodeToString([]byte(`{"exp":9999999999}`)))
			return
		}
		who := fmt.Sprintf("%s/%s %s certificates=%d", user, password, r.Header.Get("Authorization"), len(r.TLS.PeerCertificates))
		_ = json.NewEncoder(w).Encode([]string{who})
	}))
	pair, err := tls.LoadX509KeyPair(keyStore, keyStore)
	if err != nil {
		t.Fatal(err)
	}
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

func TestRegistrySettingsAreHonouredOrRefused(t *testing.T) {
	authority := kit.NewAuthority(t)
	keyStore := authority.Issue("ann", time.Now().Add(time.Hour))
	url := startMirror(t, keyStore)
	t.Setenv("REGISTRY_LOGIN", "eve:pw")
	const ssl = "schema.registry.ssl."
	common := "max.retries=0|schema.registry.url=" + url + "|" + ssl +
		"truststore.type=PEM|" + ssl + "truststore.location=" + authority.File
	for _, test := range []struct{ props, want string }{
		{"basic.auth.credentials.source=USER_INFO|basic.auth.user.info=ann:a:b", "ann/a:b Basic"},
		{"schema.registry.basic.auth.user.info=ann:pw", "ann/pw Basic"},
		{"basic.auth.user.info=${env:REGISTRY_LOGIN}|config.providers=env|config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
			"eve/pw"},
		{`basic.auth.credentials.source=SASL_INHERIT|sasl.jaas.config=PlainLoginModule required username="bob" password="pw";`, "bob/pw"},
		{`sasl.jaas.config=PlainLoginModule required username="bob" password="pw";|ssl.keystore.type=PEM|ssl.keystore.location=` + keyStore,
			"[/  certificates=0]"},
		{"bearer.auth.token=abc", "Bearer abc"},
		{"bearer.auth.credentials.source=OAUTHBEARER|bearer.auth.client.id=app|bearer.auth.client.secret=pw|bearer.auth.issuer.endpoint.url=" +
			url + "/token", "Bearer app-pw."},
		{ssl + "keystore.type=PEM|" + ssl + "keystore.location=" + keyStore, "certificates=1"},
		{ssl + "truststore.location=" + kit.NewAuthority(t).File, "an authority that is not trusted"},
		{ssl + "truststore.location=" + kit.NewAuthority(t).Issue("bob", time.Now().Add(time.Hour)),
			"that schema.registry.ssl.truststore does not have"},
		{ssl + "engine.factory.class=com.example.Fips", "is not supported"},
		{ssl + "trustore.location=x", "is not a setting of TLS"},
		{"schema.registry.url=" + url + "," + strings.Replace(url, "https", "http", 1), "asks for TLS"},
		{"basic.auth.credentials.source=USER_INFO", "must be USER:PASSWORD"},
		{"bearer.auth.credentials.source=CUSTOM", "must be STATIC_TOKEN"},
		{"bearer.auth.token=abc|basic.auth.user.info=ann:pw", "takes one login"},
	} {
		var who []string
		c, err := Registry(tool.KeyValues(strings.Split(common+"|"+test.props, "|")), io.Discard)
		if err == nil {
			who, err = c.Subjects(t.Context(), "", false)
		}
		if got := fmt.Sprint(who, err); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %s, want %q in it", test.props, got, test.want)
		}
	}
}
