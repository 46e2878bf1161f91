package security

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"

	"gregor/test/kit"
)

// statusOf sends a GET request on a new connection, and returns the status code. If host is not
// empty, it overrides the Host header.
func statusOf(t *testing.T, addr, path, host string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(kit.Context(t), http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func TestHealthChecksGetThroughBesideOtherClients(t *testing.T) {
	t.Parallel()
	web := freeAddr(t)
	setup{settings: []string{"web.listener=http://" + web}}.start(t)
	// Open 900 idle connections. The listener serves 100 at a time, and each takes 10 seconds to
	// time out. If new connections had to queue behind them, the health check would wait for 90
	// seconds.
	for _, sent := range []string{"", "GET /health HTTP/1.1\r\nHost: localhost\r\n", "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"} {
		for range 300 {
			c, err := net.DialTimeout("tcp", web, kit.Patience)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, _ = io.WriteString(c, sent) // the node may have closed it already
		}
	}
	if got := statusOf(t, web, "/health", ""); got != http.StatusOK {
		t.Errorf("/health answers %d", got)
	}
}

func TestConsoleOnItsOwnPort(t *testing.T) {
	t.Parallel()
	web, console := freeAddr(t), freeAddr(t)
	setup{
		settings: []string{
			"web.listener=http://" + web, "web.console=open", "web.console.listener=http://" + console, "web.debug.enable=true",
		},
	}.start(t)
	for path, want := range map[string][2]int{
		"/topics":     {http.StatusNotFound, http.StatusOK},
		"/metrics":    {http.StatusOK, http.StatusNotFound},
		"/debug/logs": {http.StatusOK, http.StatusNotFound},
	} {
		if got := [2]int{statusOf(t, web, path, ""), statusOf(t, console, path, "")}; got != want {
			t.Errorf("%s answers %v at the two ports, want %v", path, got, want)
		}
	}
}

func TestConsoleWithoutMetrics(t *testing.T) {
	t.Parallel()
	console := freeAddr(t)
	setup{settings: []string{"web.console=open", "web.console.listener=http://" + console}}.start(t)
	if got := statusOf(t, console, "/topics", ""); got != http.StatusOK {
		t.Errorf("the console answers %d", got)
	}
}

// The web listener accepts the broker's advertised host name in the Host header, because `gregor
// doctor` connects with that name.
func TestAdvertisedHostIsAllowed(t *testing.T) {
	t.Parallel()
	web, other := freeAddr(t), listener{name: "OTHER", protocol: "PLAINTEXT"}
	b := setup{listeners: []listener{other}}.with("web.listener=http://" + web).configure(t)
	text, err := os.ReadFile(b.file)
	if err != nil {
		t.Fatal(err)
	}
	b.file = writeFile(t, "server.properties",
		string(text)+"advertised.listeners=ADMIN://"+b.addr["ADMIN"]+",OTHER://broker.localhost:9092\n")
	if err := errors.Join(b.format(), b.launch()); err != nil {
		t.Fatal(err)
	}
	if got := statusOf(t, web, "/health", "broker.localhost:8092"); got != http.StatusOK {
		t.Errorf("/health answers %d", got)
	}
}

func TestLoopbackListenerChecksTheHostOfAllPaths(t *testing.T) {
	t.Parallel()
	for _, allowed := range []string{"", "Kafka.example.com"} {
		web := freeAddr(t)
		withUsers().with("web.listener=http://"+web, "web.debug.enable=true", "web.console=login", "web.allowed.hosts="+allowed).start(t)
		for _, path := range []string{"/metrics", "/health", "/ready", "/debug/logs", "/debug/pprof/heap", "/login", "/nothing"} {
			for host, refused := range map[string]bool{
				"localhost:8092":          false,
				"[::1]:8092":              false,
				"192.0.2.1":               false,
				"kafka.example.com:443":   allowed == "",
				"site.example.com":        true,
				"localhost.example.com":   true,
				"127.0.0.1.example.com:1": true,
			} {
				if got := statusOf(t, web, path, host); (got == http.StatusForbidden) != refused {
					t.Errorf("web.allowed.hosts=%s: %s as %s answers %d", allowed, path, host, got)
				}
			}
		}
	}
}
