package service

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/network/web"
)

const hostsKey = "schema.registry.allowed.hosts"

// browserFilter prevents web pages from reaching the registry with their visitor's network access,
// password or certificate.
//
// A browser adds an Origin header to every request other than GET and HEAD, whatever its
// Content-Type, so checking Origin stops all changes. The registry serves no pages, so a request
// that seems to come from its own origin results from DNS rebinding, and is refused too. A GET
// changes nothing, and a page can read the response only through DNS rebinding, which the check of
// the Host header stops.
type browserFilter struct {
	hosts   []string // the names allowed in the Host header; nil allows all
	origins []string // hosts whose pages may send requests, such as a user interface with a proxy
}

// whyRefused returns the reason to refuse a request, or "" if the request is allowed.
func (b browserFilter) whyRefused(r *http.Request) string {
	switch {
	case b.hosts != nil && !web.AllowsHost(b.hosts, r):
		return "The schema registry does not answer under this name. Use localhost or its address, or add the name to " + hostsKey + "."
	case b.isFromOtherPage(r):
		return "Web pages may not use the schema registry, unless their host is in " + hostsKey + "."
	}
	return ""
}

func (b browserFilter) isFromOtherPage(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" {
		u, err := url.Parse(origin)
		return err != nil || u.Host == "" || !slices.ContainsFunc(b.origins, func(host string) bool {
			return strings.EqualFold(host, u.Hostname())
		})
	}
	// Of the requests from other sites, allow only following a link, which reveals nothing to the
	// linking page. A page that embeds a URL as a script would learn whether the resource exists.
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "cross-site" && site != "same-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}
