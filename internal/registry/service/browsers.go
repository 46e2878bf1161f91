package service

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/network/web"
)

const hostsKey = "schema.registry.allowed.hosts"

// browsers keeps web pages from using the registry with the network, the password or the certificate of their visitor.
//
// A browser adds Origin to each request of a page that is not GET or HEAD, whatever its Content-Type. The registry has no pages, so it
// also refuses what seems to be its own origin: that is DNS rebinding. A GET changes nothing, and a page can read its answer only by
// rebinding, which the check of Host stops.
type browsers struct {
	hosts   []string // that the port answers under; nil: all
	origins []string // hosts whose pages may send requests, such as a user interface with a proxy
}

// whyRefused returns "" if a request may go on.
func (b browsers) whyRefused(r *http.Request) string {
	switch {
	case b.hosts != nil && !web.AllowsHost(b.hosts, r):
		return "The schema registry does not answer under this name. Use localhost or its address, or add the name to " + hostsKey + "."
	case b.isFromOtherPage(r):
		return "Web pages may not use the schema registry, unless their host is in " + hostsKey + "."
	}
	return ""
}

func (b browsers) isFromOtherPage(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" {
		u, err := url.Parse(origin)
		return err != nil || u.Host == "" || !slices.ContainsFunc(b.origins, func(host string) bool { return strings.EqualFold(host, u.Hostname()) })
	}
	// A page that embeds an address as a script learns whether it exists. A link tells it nothing.
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "cross-site" && site != "same-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}
