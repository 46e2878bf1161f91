package proxy

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Keys returns the settings that New reads.
func Keys() []string {
	return []string{
		"http.proxyHost", "http.proxyPort", "https.proxyHost", "https.proxyPort", "proxyHost", "proxyPort", "http.nonProxyHosts",
		"socksProxyHost", "socksProxyPort", "socksProxyVersion", "java.net.socks.username", "java.net.socks.password",
		"java.net.useSystemProxies",
	}
}

// loopbackHosts are reached directly, unless http.nonProxyHosts is set and empty.
const loopbackHosts = "localhost|127.*|[::1]|0.0.0.0|[::0]"

// Routes selects the proxy for each host. The zero value connects directly to every host.
type Routes struct {
	proxies map[string]*url.URL // keyed by request scheme; each proxy is http, socks4 or socks5
	direct  []string            // lower-case patterns of the hosts that bypass the proxy
	system  func(*http.Request) (*url.URL, error)
}

type settings func(key string) (string, bool)

func (s settings) text(key string) string {
	value, _ := s(key)
	return strings.TrimSpace(value)
}

// New reads Java's proxy properties. Environment variables such as https_proxy apply only with
// java.net.useSystemProxies=true.
func New(lookup func(key string) (value string, ok bool)) (*Routes, error) {
	s := settings(lookup)
	r := &Routes{proxies: map[string]*url.URL{}}
	for _, scheme := range []string{"http", "https"} {
		proxy, err := s.proxyFor(scheme)
		if err != nil {
			return nil, err
		}
		r.proxies[scheme] = proxy
	}
	hosts, set := s("http.nonProxyHosts")
	if !set || hosts != "" {
		// The list is often quoted to protect its | characters from a shell. Strip the quotes, in
		// case no shell has removed them.
		for pattern := range strings.SplitSeq(strings.Trim(hosts, `"' `)+"|"+loopbackHosts, "|") {
			r.direct = append(r.direct, strings.ToLower(strings.TrimSpace(pattern)))
		}
	}
	if strings.EqualFold(s.text("java.net.useSystemProxies"), "true") {
		r.system = http.ProxyFromEnvironment
	}
	return r, nil
}

// proxyFor returns the proxy from SCHEME.proxyHost, proxyHost or socksProxyHost, whichever is set
// first. SCHEME.proxyPort and proxyPort are fallbacks for each other.
func (s settings) proxyFor(scheme string) (*url.URL, error) {
	own, common := scheme+".proxy", "proxy"
	defaultPort := 80
	if scheme == "https" {
		defaultPort = 443
	}
	switch {
	case s.text(own+"Host") != "":
		return s.address("http", defaultPort, own, common)
	case s.text(common+"Host") != "":
		return s.address("http", defaultPort, common, own)
	case s.text("socksProxyHost") != "":
		return s.socksProxy()
	}
	return nil, nil
}

func (s settings) socksProxy() (*url.URL, error) {
	version := cmp.Or(s.text("socksProxyVersion"), "5")
	if version != "4" && version != "5" {
		return nil, fmt.Errorf("socksProxyVersion is %q, but must be 4 or 5", version)
	}
	proxy, err := s.address("socks"+version, 1080, "socksProxy")
	if err != nil {
		return nil, err
	}
	if user := s.text("java.net.socks.username"); user != "" {
		password, _ := s("java.net.socks.password")
		proxy.User = url.UserPassword(user, password)
	}
	return proxy, nil
}

// address builds a proxy URL from Java properties such as http.proxyHost and http.proxyPort, whose
// prefix is "http.proxy". The host comes from the first of the prefixes. The port comes from the
// first prefix for which a port is set.
func (s settings) address(scheme string, defaultPort int, prefixes ...string) (*url.URL, error) {
	host := strings.Trim(s.text(prefixes[0]+"Host"), "[]")
	if strings.ContainsAny(host, "/@ ") || strings.Contains(host, ":") && net.ParseIP(host) == nil {
		// The value is not shown, because a URL may have a password.
		return nil, fmt.Errorf("%sHost must be a host name or an address alone, such as proxy.example.com; the port goes into %[1]sPort",
			prefixes[0])
	}
	port := 0
	for _, prefix := range prefixes {
		text := s.text(prefix + "Port")
		n, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 16)
		if err != nil {
			return nil, fmt.Errorf("%sPort is %q, but must be a port, such as 3128", prefix, text)
		}
		port = cmp.Or(port, int(n))
	}
	return &url.URL{Scheme: scheme, Host: net.JoinHostPort(host, strconv.Itoa(cmp.Or(port, defaultPort)))}, nil
}

// proxyTo returns the proxy for a URL, or nil if its host is reached directly.
func (r *Routes) proxyTo(target *url.URL) (*url.URL, error) {
	proxy := r.proxies[target.Scheme]
	if proxy == nil {
		return r.systemProxyTo(target)
	}
	host := strings.ToLower(target.Hostname())
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if slices.ContainsFunc(r.direct, func(pattern string) bool { return matches(pattern, host) }) {
		return nil, nil
	}
	return proxy, nil
}

func (r *Routes) systemProxyTo(target *url.URL) (*url.URL, error) {
	if r.system == nil {
		return nil, nil
	}
	found, err := r.system(&http.Request{URL: target})
	if err != nil {
		// Omit the original error, because it quotes the environment variable, which may contain a
		// password.
		return nil, fmt.Errorf("the variable %s_proxy cannot be used; it must be a URL such as http://proxy.example.com:3128",
			target.Scheme)
	}
	if found == nil {
		return nil, nil
	}
	switch found.Scheme {
	case "http":
		return &url.URL{Scheme: "http", User: found.User, Host: net.JoinHostPort(found.Hostname(), cmp.Or(found.Port(), "80"))}, nil
	case "socks5", "socks5h":
		return &url.URL{Scheme: "socks5", User: found.User, Host: net.JoinHostPort(found.Hostname(), cmp.Or(found.Port(), "1080"))}, nil
	}
	return nil, fmt.Errorf("the variable %s_proxy names a proxy with %s://; use http:// or socks5://", target.Scheme, found.Scheme)
}

// matches reports whether host matches pattern, in which a leading or trailing * is a wildcard.
func matches(pattern, host string) bool {
	rest, anyStart := strings.CutPrefix(pattern, "*")
	rest, anyEnd := strings.CutSuffix(rest, "*")
	switch {
	case anyStart && anyEnd:
		return strings.Contains(host, rest)
	case anyStart:
		return strings.HasSuffix(host, rest)
	case anyEnd:
		return strings.HasPrefix(host, rest)
	}
	return host == rest
}
