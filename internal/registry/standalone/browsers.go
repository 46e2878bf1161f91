package standalone

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/network/web"
	"gregor/internal/registry/access"
)

const (
	originsKey = "access.control.allow.origin"
	hostsKey   = "schema.registry.allowed.hosts"
)

// browsers says what web pages may do with the registry (CORS). The defaults are Confluent's.
type browsers struct {
	origins                   []*regexp.Regexp
	methods, headers, exposed []string
	hosts                     []string // the names in the Host header; nil allows all
}

func readBrowsers(p *reader) browsers {
	b := browsers{
		methods: p.list("access.control.allow.methods", "GET", "POST", "HEAD"),
		headers: p.list("access.control.allow.headers", "X-Requested-With", "Content-Type", "Accept", "Origin"),
		exposed: p.list("access.control.expose.headers"),
		hosts:   p.list(hostsKey),
	}
	for _, origin := range p.list(originsKey) {
		pattern, err := regexp.Compile("^" + strings.ReplaceAll(regexp.QuoteMeta(origin), `\*`, ".*") + "$")
		if err != nil {
			p.refuse(originsKey, err.Error())
		}
		b.origins = append(b.origins, pattern)
	}
	return b
}

// admit adds the CORS headers, and reports whether the request goes on to the login and the API.
// If it returns false, it has sent the response.
//
// An unknown Origin alone does not refuse a request, because the proxy of a user interface passes
// that header on. The request is refused if the browser says that it comes from another site.
func (b browsers) admit(w http.ResponseWriter, r *http.Request) bool {
	if b.hosts != nil && !web.AllowsHost(b.hosts, r) {
		access.Refuse(w, http.StatusForbidden, "The schema registry does not answer under this name. Add the name to "+hostsKey+".")
		return false
	}
	if len(b.origins) > 0 {
		w.Header().Set("Vary", "Origin")
	}
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	switch {
	case origin == "":
	case slices.ContainsFunc(b.origins, func(allowed *regexp.Regexp) bool { return allowed.MatchString(origin) }):
		return b.allow(w.Header(), r)
	case site == "cross-site" || site == "same-site":
		access.Refuse(w, http.StatusForbidden, "Web pages may not use the schema registry, unless their origin is in "+originsKey+".")
		return false
	}
	return true
}

// allow answers a page with an allowed origin. It returns false for a preflight request, whose
// whole answer are the headers. The browser enforces the lists in those headers.
func (b browsers) allow(answer http.Header, r *http.Request) bool {
	answer.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
	answer.Set("Access-Control-Allow-Credentials", "true")
	if len(b.exposed) > 0 {
		answer.Set("Access-Control-Expose-Headers", strings.Join(b.exposed, ","))
	}
	method := r.Header.Get("Access-Control-Request-Method")
	if r.Method != http.MethodOptions || method == "" {
		return true
	}
	// A browser would send GET and POST even if the list of methods lacks them.
	if !slices.Contains(b.methods, method) && !slices.Contains(b.methods, "*") {
		clear(answer)
		return false
	}
	answer.Set("Access-Control-Max-Age", "1800")
	answer.Set("Access-Control-Allow-Methods", allowedOf(b.methods, method))
	answer.Set("Access-Control-Allow-Headers", allowedOf(b.headers, r.Header.Get("Access-Control-Request-Headers")))
	return false
}

func allowedOf(allowed []string, requested string) string {
	if slices.Contains(allowed, "*") {
		return requested
	}
	return strings.Join(allowed, ",")
}
