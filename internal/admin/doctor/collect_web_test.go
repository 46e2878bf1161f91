package doctor

import (
	"math"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestWebAddressUsesTheAdvertisedHost(t *testing.T) {
	for setting, want := range map[string]string{
		"http://:81": "http://[::1]:81", "https://other.invalid:81/path": "https://[::1]:81", "ftp://h:81": "", "http://h": "", "": "",
	} {
		if got, _ := webAddress(&broker{Host: "::1", settings: settings{"web.listener": setting}}); got != want {
			t.Errorf("%q gives %q, want %q", setting, got, want)
		}
	}
}

func TestUnresponsiveHTTPListenerTimesOut(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := &site{base: "http://" + l.Addr().String(), timeout: 50 * time.Millisecond, transport: &http.Transport{}}
	if _, _, err := s.get(t.Context(), "/health"); err == nil || !strings.Contains(err.Error(), errTimeout.Error()) {
		t.Errorf("a silent HTTP listener gives %v", err)
	}
}

func FuzzMetric(f *testing.F) {
	for _, page := range []string{"m 1.5 1000\n", "m NaN", "m +Inf", "m ", "m -1"} {
		f.Add([]byte(page))
	}
	f.Fuzz(func(t *testing.T, page []byte) {
		if n, err := metric(page, "m"); err == nil && (n <= 0 || math.IsNaN(n) || math.IsInf(n, 0)) {
			t.Errorf("%q gives %v", page, n)
		}
	})
}
