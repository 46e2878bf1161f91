package monitoring

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/registry/client"
)

func TestSettingsOfAnotherRegistryAreHonouredOrRefused(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "[%q]", r.Header.Get("Authorization"))
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	trusted := "url=" + server.URL + ";ssl.truststore.type=PEM;ssl.truststore.location=" + file
	for settings, want := range map[string]string{
		trusted + ";basic.auth.user.info=a:b":        "Basic YTpi",
		trusted + ";bearer.auth.token=abc":           "Bearer abc",
		trusted + ";basic.auth.user.info=a":          "USER:PASSWORD",
		trusted + ";ssl.crl.location=x":              "no setting",
		"url=" + server.URL:                          "certificate",
		"bearer.auth.token=abc":                      "no effect without",
		strings.Replace(trusted, "https", "http", 1): "no effect with http",
		strings.Replace(trusted, "//", "//a:b@", 1):  "must not have a password",
	} {
		if login, err := loginAtRegistry(t, settings); !strings.Contains(fmt.Sprint(login, err), want) {
			t.Errorf("%s gives %v, %v; want %q", settings, login, err, want)
		}
	}
}

func loginAtRegistry(t *testing.T, settings string) ([]string, error) {
	props := map[string]string{"log.dirs": t.TempDir(), "listeners": "PLAINTEXT://127.0.0.1:0"}
	for setting := range strings.SplitSeq(settings, ";") {
		key, value, _ := strings.Cut(setting, "=")
		props[registryPrefix+key] = value
	}
	h := newListener(t, props)
	registry, err := h.consoleRegistry(h.o.Live.Load())
	if err != nil {
		return nil, err
	}
	c, err := client.New(registry.Options)
	if err != nil {
		return nil, err
	}
	return c.Subjects(t.Context(), "", false)
}
