package e2e

import (
	"net/http"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/test/kit"
)

// "gregor up" prints the addresses of its schema registry. Registering a schema at the last address
// must succeed. With --secure, it must require a login.
func TestUpHasASchemaRegistry(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	start := func(args ...string) (url string) {
		up := startUp(t, append(args, "--port", "0")...)
		return kit.AwaitMatch(t, up.Out.String, `The schema registry is at .*(http\S+)\n`)[1]
	}
	data := t.TempDir()
	open := start("--data", t.TempDir())
	secured := start("--data", data, "--secure", "--brokers", "2")
	admin := strings.Replace(secured, "https://", "https://admin:"+kit.AdminPassword(t, filepath.Join(data, "secure"))+"@", 1)
	client := http.Client{
		Transport: &http.Transport{TLSClientConfig: kit.Trusting(t, filepath.Join(data, "secure", "ca.pem")), DisableKeepAlives: true},
	}
	for url, want := range map[string]int{open: http.StatusOK, secured: http.StatusUnauthorized, admin: http.StatusOK} {
		var status int
		kit.Until(t, "the broker of the registry runs", func() bool {
			resp, err := client.Post(url+"/subjects/s/versions", "application/json", strings.NewReader(`{"schema":"\"int\""}`))
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			status = resp.StatusCode
			return status != http.StatusServiceUnavailable
		})
		if status != want {
			t.Errorf("%s: got status %d, want %d", url, status, want)
		}
	}
}
