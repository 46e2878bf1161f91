package proxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func routes(settings string) (*Routes, error) {
	props := map[string]string{}
	for _, line := range strings.Fields(settings) {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	return New(func(key string) (string, bool) {
		value, ok := props[key]
		return value, ok
	})
}

func route(t *testing.T, r *Routes, target string) string {
	t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	proxy, err := r.proxyTo(u)
	switch {
	case err != nil:
		return err.Error()
	case proxy == nil:
		return "direct"
	}
	return proxy.String()
}

// The proxy settings must select the same proxy for a URL as in Java. The test opens no
// connections, so the host names need not exist.
func TestAHostIsReachedAsInJava(t *testing.T) {
	for _, c := range []struct{ settings, target, want string }{
		{"", "https://idp", "direct"},
		{"http.proxyHost=p", "http://idp", "http://p:80"},
		{"http.proxyHost=p", "https://idp", "direct"},
		{"https.proxyHost=p http.proxyPort=1", "https://idp", "http://p:443"},
		{"https.proxyHost=::1 proxyPort=2", "https://idp", "http://[::1]:2"},
		{"proxyHost=p https.proxyPort=3 https.proxyHost=", "https://idp", "http://p:3"},
		{"proxyHost=p proxyPort=2 https.proxyHost=q https.proxyPort=3 socksProxyHost=s", "https://idp", "http://q:3"},
		{"socksProxyHost=s proxyPort=2", "https://idp", "socks5://s:1080"},
		{"socksProxyHost=s socksProxyPort=9 socksProxyVersion=4", "http://idp", "socks4://s:9"},
		{"proxyHost=p", "http://LocalHost:1", "direct"},
		{"proxyHost=p", "http://[::1]:1", "direct"},
		{"proxyHost=p http.nonProxyHosts=idp", "http://127.0.0.2", "direct"},
		{"proxyHost=p http.nonProxyHosts=", "http://127.0.0.2", "http://p:80"},
		{"proxyHost=p http.nonProxyHosts=a||*.Example", "https://idp.example", "direct"},
		{"proxyHost=p http.nonProxyHosts=*.example|idp", "https://idp.example.org", "http://p:443"},
		{"proxyHost=p http.nonProxyHosts=*exam*", "https://idp.example.org", "direct"},
		{"proxyHost=p http.nonProxyHosts=i*p", "https://idp", "http://p:443"},
		{`socksProxyHost=s http.nonProxyHosts="a|10.*"`, "https://10.1.2.3", "direct"},
	} {
		r, err := routes(c.settings)
		if err != nil {
			t.Fatal(err)
		}
		if got := route(t, r, c.target); got != c.want {
			t.Errorf("%s with %s: got %s, want %s", c.target, c.settings, got, c.want)
		}
	}
}

func TestTheVariablesCountOnlyWhenAskedFor(t *testing.T) {
	without, _ := routes("")
	r, _ := routes("java.net.useSystemProxies=true http.proxyHost=p")
	if without.system != nil || r.system == nil {
		t.Fatal("java.net.useSystemProxies does not decide whether the variables are read")
	}
	for variable, want := range map[string]string{
		"http://u:x@q": "http://u:x@q:80", "socks5h://q": "socks5://q:1080", "https://q": "use http://",
	} {
		r.system = func(*http.Request) (*url.URL, error) { return url.Parse(variable) }
		if got := route(t, r, "https://idp"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", variable, got, want)
		}
		if got := route(t, r, "http://idp"); got != "http://p:80" {
			t.Errorf("%s: got %s for http, want the proxy of the property", variable, got)
		}
	}
}

func TestWrongPropertiesAreRefusedByName(t *testing.T) {
	for _, settings := range []string{
		"https.proxyHost=http://u:secret@p", "http.proxyHost=p:3128", "proxyPort=70000 proxyHost=p", "socksProxyVersion=6 socksProxyHost=s",
	} {
		key, _, _ := strings.Cut(settings, "=")
		if _, err := routes(settings); err == nil || !strings.Contains(err.Error(), key) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error that names %s", settings, err, key)
		}
	}
}

// step is one exchange in a fake proxy's handshake: the bytes that it expects, and its reply. If it
// expects an HTTP request, the proxy reads the whole request.
type step struct{ expect, answer string }

// scriptedProxy starts a fake proxy for one connection. It performs the given handshake steps, and
// then forwards all traffic to the target.
func scriptedProxy(t *testing.T, target net.Addr, steps []step) (port int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	t.Cleanup(func() {
		_ = l.Close()
		if err := <-done; err != nil {
			t.Errorf("the proxy: %v", err)
		}
	})
	go func() { done <- followScript(l, target, steps) }()
	return l.Addr().(*net.TCPAddr).Port
}

func followScript(l net.Listener, target net.Addr, steps []step) error {
	conn, err := l.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for _, s := range steps {
		got := make([]byte, len(s.expect))
		if _, err := io.ReadFull(in, got); err != nil || string(got) != s.expect {
			return fmt.Errorf("got %q (%v), want %q", got, err, s.expect)
		}
		for strings.HasPrefix(s.answer, "HTTP/") && err == nil && !bytes.Equal(got, []byte("\r\n")) {
			got, err = in.ReadBytes('\n')
		}
		_, _ = io.WriteString(conn, s.answer)
	}
	server, err := net.Dial("tcp", target.String())
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(server, in)
		_ = server.Close()
	}()
	_, _ = io.Copy(conn, server)
	return nil
}

func TestRequestsGoThroughTheProxyAndOurHandshake(t *testing.T) {
	hello := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") })
	plain, secure := httptest.NewServer(hello), httptest.NewTLSServer(hello)
	defer plain.Close()
	defer secure.Close()
	handshake := func(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
		config := secure.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
		config.ServerName = host
		secured := tls.Client(conn, config)
		return secured, secured.HandshakeContext(ctx)
	}
	port := func(s *httptest.Server) string {
		n := s.Listener.Addr().(*net.TCPAddr).Port
		return string([]byte{byte(n >> 8), byte(n)})
	}
	const loopback = "\x7f\x00\x00\x01"
	connect := "CONNECT " + secure.Listener.Addr().String() + " HTTP/1.1\r\n"
	for name, c := range map[string]struct {
		server   *httptest.Server
		settings string
		steps    []step
		want     string
	}{
		"http":    {plain, "", []step{{"GET " + plain.URL + "/ HTTP/1.1\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"}}, "hi"},
		"https":   {secure, "", []step{{connect, "HTTP/1.1 200 OK\r\n\r\n"}}, "hello"},
		"refused": {secure, "", []step{{connect, "HTTP/1.1 407 No\r\n\r\n"}}, "407 Proxy Authentication Required"},
		"SOCKS 5": {secure, "java.net.socks.username=u java.net.socks.password=p", []step{
			{"\x05\x02\x00\x02", "\x05\x02"}, {"\x01\x01u\x01p", "\x01\x00"},
			{"\x05\x01\x00\x01" + loopback + port(secure), "\x05\x00\x00\x01\x00\x00\x00\x00\x00\x00"},
		}, "hello"},
		"SOCKS 4": {
			plain, "socksProxyVersion=4", []step{{"\x04\x01" + port(plain) + loopback + "\x00", "\x00\x5a000000"}}, "hello",
		},
		"SOCKS 4 refuses": {
			plain, "socksProxyVersion=4", []step{{"\x04\x01" + port(plain) + loopback + "\x00", "\x00\x5b000000"}}, "code 91",
		},
	} {
		t.Run(name, func(t *testing.T) {
			prefix := "proxy"
			if strings.HasPrefix(name, "SOCKS") {
				prefix = "socksProxy"
			}
			port := scriptedProxy(t, c.server.Listener.Addr(), c.steps)
			r, err := routes(fmt.Sprintf("%s http.nonProxyHosts= %sHost=127.0.0.1 %[2]sPort=%d", c.settings, prefix, port))
			if err != nil {
				t.Fatal(err)
			}
			client := http.Client{Transport: r.Transport(&net.Dialer{}, handshake)}
			if got := get(&client, c.server.URL); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// get fetches url, and returns the response body or the text of the error.
func get(client *http.Client, url string) string {
	resp, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err.Error()
	}
	return string(body)
}
