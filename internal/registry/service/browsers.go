package service

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/network/web"
)

const hostsKey = "schema.registry.allowed.hosts"

// browserFilter stops a malicious web page from reaching the registry through a visitor's browser,
// with the visitor's network access, password or certificate.
//
//   - Changes are stopped by checking the Origin header, which a browser adds to every request
//     except GET and HEAD. Even the registry's own origin is refused. The registry serves no pages,
//     so that origin can only result from DNS rebinding.
//   - Reads are stopped by checking the Host header. A page can see the response to a GET only
//     through DNS rebinding, and the header then names the page's host.
type browserFilter struct {
	// origins lists the hosts allowed in the Origin header, such as that of a web UI.
	hosts   []string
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
	// Allow a request from another site only if the user is following a link, which reveals nothing
	// to the linking page. In contrast, a page that loads one of the registry's URLs as a script
	// would learn whether the resource exists.
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "cross-site" && site != "same-site" {
		return false
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Dest") != "document"
}
