package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// checkHost refuses requests whose Host header is a name that is not allowed. With DNS rebinding the name of another site leads to this
// listener, and a browser lets that site read the answers. Addresses and localhost cannot be rebound, so they always work.
func checkHost(allowed []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), ".")
		_, notAddress := netip.ParseAddr(host)
		is := func(name string) bool { return strings.EqualFold(name, host) }
		if notAddress != nil && host != "" && !is("localhost") && !slices.ContainsFunc(allowed, is) {
			text(w, http.StatusForbidden, "This listener does not answer under this name. Use localhost or its address, or add the name to web.allowed.hosts.")
			return
		}
		next.ServeHTTP(w, r)
	})
}
