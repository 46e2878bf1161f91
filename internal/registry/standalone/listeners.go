package standalone

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// listener is one entry of the setting listeners.
type listener struct {
	address string
	tls     map[string]string // the ssl.* settings under Kafka's names; nil for http
}

func readListeners(p *reader, java map[string]string) (all []listener) {
	schemes := map[string]string{"http": "http", "https": "https"}
	for _, pair := range p.list("listener.protocol.map") {
		name, scheme, _ := strings.Cut(strings.ToLower(pair), ":")
		if known := schemes[name]; known != "" && known != scheme {
			p.refuse("listener.protocol.map", "listener "+name+" already has the protocol "+known)
		}
		schemes[name] = scheme
	}
	urls := p.list("listeners")
	if len(urls) == 0 {
		urls = []string{fmt.Sprint("http://0.0.0.0:", p.number("port", 8081, 0, math.MaxUint16))}
	}
	for _, url := range urls {
		name, address, _ := strings.Cut(strings.TrimSuffix(strings.ToLower(url), "/"), "://")
		_, port, _ := net.SplitHostPort(address)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil || schemes[name] != "http" && schemes[name] != "https" {
			p.refuse("listeners", "write each listener as http://HOST:PORT or https://HOST:PORT, such as http://0.0.0.0:8081")
		}
		l := listener{address: address}
		if schemes[name] == "https" {
			l.tls = readTLS(p, name, java)
		}
		all = append(all, l)
	}
	return all
}

// readTLS returns the TLS settings of a listener. Those with the listener's prefix override the
// general ones.
func readTLS(p *reader, listener string, java map[string]string) map[string]string {
	ssl := maps.Clone(java)
	var clientAuth, deprecated string
	for _, prefix := range []string{"", config.ListenerPrefix(listener)} {
		for key := range p.values {
			name, ok := strings.CutPrefix(key, prefix)
			// Empty values are Confluent's defaults. But an empty trust store usually comes from an
			// unset variable, and without the setting Java's trust store would count.
			isSet := p.values[key] != "" || name == "ssl.truststore.location" || name == "ssl.truststore.certificates"
			if ok && isSet && strings.HasPrefix(name, "ssl.") && config.Lookup(config.ScopeBroker, name) != nil {
				ssl[name] = p.text(key)
				p.fail(cmp.Or(config.CheckPlaceholder(ssl, name), config.CheckImplementation(name, ssl[name])))
				if k := config.Lookup(config.ScopeBroker, name); k.Status == config.Refused && !k.IsBuiltIn(ssl[name]) {
					p.refuse(key, k.Why)
				}
			}
		}
		p.used[prefix+"ssl.keystore.reload"] = true // A changed key store is always loaded.
		deprecated = cmp.Or(p.choice(prefix+"ssl.client.auth", "TRUE", "FALSE"), deprecated)
		clientAuth = cmp.Or(p.choice(prefix+"ssl.client.authentication", "NONE", "REQUESTED", "REQUIRED"), clientAuth)
	}
	// The newer setting wins, as in Confluent's registry, unless only this listener asks for
	// certificates with the older one.
	own := config.ListenerPrefix(listener)
	asksAlone := p.values[own+"ssl.client.auth"] != "" && p.values[own+"ssl.client.authentication"] == ""
	if deprecated == "TRUE" && (clientAuth == "" || asksAlone) {
		clientAuth = "REQUIRED"
	}
	ssl["ssl.client.auth"] = strings.ToLower(cmp.Or(clientAuth, "NONE"))
	return ssl
}
