package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// AllowsHost reports whether the Host header of a request has a name that is allowed. With DNS rebinding the name of another site leads to
// this listener, and a browser lets that site read the answers. Addresses and localhost cannot be rebound, so they always work.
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
			text(w, http.StatusForbidden, "This listener does not answer under this name. Use localhost or its address, or add the name to web.allowed.hosts.")
			return
		}
		next.ServeHTTP(w, r)
	})
}
