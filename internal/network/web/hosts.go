package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// AllowsHost reports whether the Host header of a request is allowed. The check prevents DNS
// rebinding, in which a foreign website points its own name at this listener so that a browser lets
// it read the responses. IP addresses and localhost cannot be rebound, so they are always allowed.
func AllowsHost(allowed []string, r *http.Request) bool {
	host := strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), ".")
	is := func(name string) bool { return strings.EqualFold(name, host) }
	if host == "" || is("localhost") || slices.ContainsFunc(allowed, is) {
		return true
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// checkHost refuses the requests that AllowsHost does not allow.
func checkHost(allowed []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !AllowsHost(allowed, r) {
			text(w, http.StatusForbidden,
				"This listener does not answer under this name. Use localhost or its address, or add the name to web.allowed.hosts.")
			return
		}
		next.ServeHTTP(w, r)
	})
}
