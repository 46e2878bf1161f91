package cub

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/cli/tooltest"
)

func expect(t *testing.T, line string, wantCode int, wantText string) {
	t.Helper()
	words := strings.Fields(line)
	code, out, errs := tooltest.Run(t, Command(words[0]), "", words[1:]...)
	if code != wantCode || !strings.Contains(out+errs, wantText) {
		t.Errorf("%s: got the exit code %d and %q, want %d and %q", line, code, out+errs, wantCode, wantText)
	}
}

func TestLocalChecksAndWrongArgumentsSetTheExitCode(t *testing.T) {
	t.Setenv("FULL", "x")
	t.Setenv("EMPTY", "")
	t.Chdir(t.TempDir())
	expect(t, "dub ensure FULL", 0, "")
	expect(t, "dub ensure EMPTY", 1, "EMPTY is required")
	expect(t, "ub ensure EMPTY", 0, "")
	expect(t, "dub ensure-atleast-one EMPTY FULL", 0, "")
	expect(t, "dub path . writable", 0, "")
	expect(t, "ub path missing existence", 1, "missing fails")
	expect(t, "dub path . pretty", 2, "no mode pretty")
	expect(t, "dub path-wait . 0.5", 0, "")
	expect(t, "dub path-wait missing 0", 1, "not ready")
	expect(t, "dub path-wait . soon", 2, "no number of seconds")
	expect(t, "cub listeners A://kafka:1,B://[::1]:2,C://:3", 0, "A://0.0.0.0:1,B://0.0.0.0:2,C://0.0.0.0:3\n")
	expect(t, "dub template a b", 1, "not supported")
	expect(t, "cub kafka-ready 1 1", 2, "needs -b")
	expect(t, "cub kafka-ready 1 1 -b", 2, "needs a value")
	expect(t, "cub kafka-ready 1", 2, "takes BROKERS SECONDS")
	expect(t, "cub kafka-ready 1 1 -s TLS", 1, "security.protocol")
}

func TestAServiceIsReadyWhenItGivesItsAnswer(t *testing.T) {
	var requests atomic.Int32
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); requests.Add(1) < 3 || r.TLS != nil && password != "p" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{"compatibilityLevel":"FULL"}`)
	})
	plain, secured := httptest.NewServer(handler), httptest.NewTLSServer(handler)
	defer plain.Close()
	defer secured.Close()
	at := func(s *httptest.Server) string { return strings.ReplaceAll(s.Listener.Addr().String(), ":", " ") }
	expect(t, "cub sr-ready "+at(plain)+" 60", 0, "")
	if got := requests.Load(); got < 3 {
		t.Errorf("the wait has ended after %d requests, want 3", got)
	}
	expect(t, "cub ksql-server-ready "+at(plain)+" 0", 1, "not ready")
	expect(t, "dub http-ready "+plain.URL+" 60", 0, "")
	expect(t, "dub wait "+at(plain)+" 60", 0, "")
	expect(t, "cub sr-ready --secure --ignore_cert "+at(secured)+" --username u 60 --password=p", 0, "")
	expect(t, "cub sr-ready --secure --username u --password p "+at(secured)+" 0", 1, "not ready")
}
