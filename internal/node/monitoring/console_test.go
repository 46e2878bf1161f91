package monitoring

import (
	"context"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
)

// newListener opens the Kafka listeners of a broker with the given properties, and returns its
// monitoring Listener.
func newListener(t *testing.T, props map[string]string) *Listener {
	t.Helper()
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	live, logger := config.NewLive(v), slog.New(slog.DiscardHandler)
	set, err := listeners.New(listeners.Options{
		Live: live,
		Disk: vfs.OS{},
		Listen: func(ctx context.Context, addr string) (net.Listener, error) {
			return new(net.ListenConfig).Listen(ctx, "tcp", addr)
		},
		Intercept: func(_ string, l net.Listener) net.Listener { return l },
		Logger:    logger,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := set.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(set.CloseBroker)
	return New(Options{Live: live, Listeners: set, Logger: logger})
}

func TestUnsafeConsoleIsRefused(t *testing.T) {
	h := newListener(t, map[string]string{
		"log.dirs": t.TempDir(), "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms": "SCRAM-SHA-256",
	})
	for _, c := range []struct{ mode, address, listener, want string }{
		{"open", "http://:1", "PLAINTEXT", "lets in everybody"},
		{"open", "https://broker.invalid:1", "PLAINTEXT", "lets in everybody"},
		{"open", "http://localhost:1", "SASL_PLAINTEXT", "has no password"},
		{"open", "http://localhost:1", "OTHER", "not an advertised listener"},
		{"open", "http://:1", "PLAINTEXT", "web.console=insecure"},
		{"insecure", "http://:1", "SASL_PLAINTEXT", "has no password"},
		{"login", "http://0.0.0.0:1", "SASL_PLAINTEXT", "unencrypted"},
		{"login", "https://:1", "plaintext", "has no SASL"},
	} {
		v, err := h.o.Live.Load().Set(map[string]string{
			"web.console": c.mode, "web.listener": c.address, "web.console.listener.name": c.listener,
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.newConsole(v); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestInsecureConsoleChecksNamesOnEveryAddress(t *testing.T) {
	h := newListener(t, map[string]string{
		"log.dirs": t.TempDir(), "listeners": "PLAINTEXT://127.0.0.1:0", "web.console": "insecure", "web.listener": "http://:1",
		"web.allowed.hosts": "ours.invalid",
	})
	c, err := h.newConsole(h.o.Live.Load())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for host, want := range map[string]int{"localhost": 200, "192.0.2.1": 200, "ours.invalid": 200, "rebound.invalid": 403} {
		w := httptest.NewRecorder()
		c.ServeHTTP(w, httptest.NewRequest("GET", "http://"+host+"/static/console.css", nil))
		if w.Code != want {
			t.Errorf("%s gets status %d, want %d", host, w.Code, want)
		}
	}
}
