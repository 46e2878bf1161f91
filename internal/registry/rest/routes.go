package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

// Special values of route.needs, for routes whose permission is not checked in advance.
const (
	// onlyLogin marks routes that any admitted client may use, because they reveal nothing about
	// subjects.
	onlyLogin registry.Operation = -1
	// perResult marks routes whose handler checks the client's permission for each result.
	perResult registry.Operation = -2
)

// route maps an HTTP method and a path pattern to a handler. The pattern determines what the
// request applies to:
//   - {subject} matches a subject name, and resolves it if it is an alias.
//   - {scope} matches a subject name, and does not resolve aliases.
//   - Without either, the request applies to its whole schema context.
type route struct {
	method string
	path   []string
	needs  registry.Operation // the required permission on the subject or context
	handle func(*call) (any, error)
	action string // the name in the audit log; empty for reads
}

func routes() []route {
	path := func(pattern string) []string { return strings.FieldsFunc(pattern, isSlash) }
	return []route{
		{"GET", path("/schemas/ids/{id}"), perResult, getByID, ""},
		{"GET", path("/schemas/ids/{id}/schema"), perResult, getTextByID, ""},
		{"GET", path("/schemas/ids/{id}/subjects"), perResult, listSubjectsOfID, ""},
		{"GET", path("/schemas/ids/{id}/versions"), perResult, listVersionsOfID, ""},
		{"GET", path("/schemas/guids/{id}"), perResult, getByGUID, ""},
		{"GET", path("/schemas/guids/{id}/ids"), perResult, listIDsOfGUID, ""},
		{"GET", path("/schemas"), perResult, listSchemas, ""},

		{"GET", path("/subjects"), perResult, listSubjects, ""},
		{"POST", path("/subjects/{subject}"), registry.Read, lookUp, ""},
		{"DELETE", path("/subjects/{subject}"), registry.Delete, deleteSubject, "DeleteSubject"},
		{"GET", path("/subjects/{subject}/metadata"), registry.Read, getByMetadata, ""},
		{"GET", path("/subjects/{subject}/versions"), registry.Read, listVersions, ""},
		{"POST", path("/subjects/{subject}/versions"), registry.Write, register, "RegisterSchema"},
		{"GET", path("/subjects/{subject}/versions/{version}"), registry.Read, getVersion, ""},
		{"DELETE", path("/subjects/{subject}/versions/{version}"), registry.Delete, deleteVersion, "DeleteSchemaVersion"},
		{"GET", path("/subjects/{subject}/versions/{version}/schema"), registry.Read, getText, ""},
		{"GET", path("/subjects/{subject}/versions/{version}/referencedby"), registry.Read, listReferrers, ""},
		{"POST", path("/subjects/{subject}/versions/{version}/tags"), registry.Write, retag, "TagSchema"},
		{"POST", path("/compatibility/subjects/{subject}/versions"), registry.Read, checkCompatibility, ""},
		{"POST", path("/compatibility/subjects/{subject}/versions/{version}"), registry.Read, checkCompatibility, ""},

		{"GET", path("/config"), registry.DescribeConfigs, getConfig, ""},
		{"GET", path("/config/{scope}"), registry.DescribeConfigs, getConfig, ""},
		{"PUT", path("/config"), registry.AlterConfigs, putConfig, "AlterSchemaConfig"},
		{"PUT", path("/config/{scope}"), registry.AlterConfigs, putConfig, "AlterSchemaConfig"},
		{"DELETE", path("/config"), registry.AlterConfigs, deleteConfig, "DeleteSchemaConfig"},
		{"DELETE", path("/config/{scope}"), registry.AlterConfigs, deleteConfig, "DeleteSchemaConfig"},
		{"GET", path("/mode"), registry.DescribeConfigs, getMode, ""},
		{"GET", path("/mode/{scope}"), registry.DescribeConfigs, getMode, ""},
		{"PUT", path("/mode"), registry.AlterConfigs, putMode, "AlterSchemaMode"},
		{"PUT", path("/mode/{scope}"), registry.AlterConfigs, putMode, "AlterSchemaMode"},
		{"DELETE", path("/mode"), registry.AlterConfigs, deleteMode, "DeleteSchemaMode"},
		{"DELETE", path("/mode/{scope}"), registry.AlterConfigs, deleteMode, "DeleteSchemaMode"},
		{"GET", path("/contexts"), perResult, listContexts, ""},
		{"DELETE", path("/contexts/{context}"), registry.Delete, deleteContext, "DeleteSchemaContext"},

		{"GET", path("/"), onlyLogin, constant(`{}`), ""},
		{"POST", path("/"), onlyLogin, constant(`{}`), ""},
		{"GET", path("/schemas/types"), onlyLogin, constant(`["AVRO","JSON","PROTOBUF"]`), ""},
		// Newer serializers call this route before they look up a schema, so it must exist. It
		// always returns an empty list.
		{"GET", path("/associations/resources/{namespace}/{name}"), onlyLogin, constant(`[]`), ""},
		{"GET", path("/v1/metadata/deployment"), onlyLogin, constant(`{"attributes":[]}`), ""},
		{"GET", path("/v1/metadata/id"), onlyLogin, getClusterID, ""},
		{"GET", path("/v1/metadata/version"), onlyLogin, getServerVersion, ""},
	}
}

func isSlash(c rune) bool { return c == '/' }

// target contains the parameters extracted from a request path.
type target struct {
	scope     string // the subject, or the context if the path names no subject
	isSubject bool   // true if the route's pattern contains {subject}
	inContext bool   // the path begins with /contexts/C
	id        string // a schema id or guid
	version   string
}

// findRoute matches the request against the routes, and sets c.route and c.target. For an OPTIONS
// request, c.route stays nil.
func (c *call) findRoute() error {
	segments, err := c.cutContext(splitPath(c.r.URL))
	if err != nil {
		return err
	}
	var allowed []string
	for i := range c.api.routes {
		r := &c.api.routes[i]
		if !r.matches(segments) {
			continue
		}
		if r.method == c.r.Method || r.method == http.MethodGet && c.r.Method == http.MethodHead {
			c.route = r
			c.bind(r.path, segments)
			return nil
		}
		allowed = append(allowed, r.method)
	}
	if allowed == nil {
		return decide.Errorf(http.StatusNotFound, "The schema registry has no such path.")
	}
	c.w.Header().Set("Allow", strings.Join(allowed, ", "))
	if c.r.Method == http.MethodOptions {
		return nil
	}
	return decide.Errorf(http.StatusMethodNotAllowed, "This path takes only %s.", strings.Join(allowed, ", "))
}

// splitPath returns the unescaped segments of a URL's path. It splits before unescaping, and does
// not clean the path, because a subject may contain slashes or be named "..".
func splitPath(u *url.URL) []string {
	if u.RawPath == "" {
		return strings.FieldsFunc(u.Path, isSlash)
	}
	segments := strings.FieldsFunc(u.RawPath, isSlash)
	for i, segment := range segments {
		// This cannot fail, because net/http refuses paths with invalid escapes.
		segments[i], _ = url.PathUnescape(segment)
	}
	return segments
}

func (t *target) cutContext(segments []string) ([]string, error) {
	if len(segments) < 2 || segments[0] != "contexts" {
		return segments, nil
	}
	t.scope, t.inContext = subjects.ContextNamed(segments[1])
	switch {
	case !t.inContext:
		return nil, decide.Errorf(http.StatusBadRequest, "The name of a context must not have a colon.")
	case len(segments) == 2:
		return segments, nil
	}
	return t.cutContext(segments[2:])
}

func (r *route) matches(segments []string) bool {
	return slices.EqualFunc(r.path, segments, func(part, segment string) bool {
		return part[0] == '{' || part == segment
	})
}

func (t *target) bind(path, segments []string) {
	for i, part := range path {
		switch part {
		case "{subject}", "{scope}":
			t.scope = subjects.Qualify(segments[i], t.scope)
			t.isSubject = part == "{subject}"
		case "{id}":
			t.id = segments[i]
		case "{version}":
			t.version = segments[i]
		}
	}
}
