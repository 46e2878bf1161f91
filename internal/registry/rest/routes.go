package rest

import (
	"net/http"
	"net/url"
	"strings"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

// These stand in the table for a permission.
const (
	// onlyLogin is for answers that say nothing about subjects.
	onlyLogin registry.Operation = -1
	// perResult is for handlers that show only what the caller may see.
	perResult registry.Operation = -2
)

// route is a method with a path. In a path, {subject} is replaced by the target of its alias and {scope} is not. A path without either is
// about its context.
type route struct {
	method string
	path   []string
	needs  registry.Operation // on the subject or the context
	handle func(*call) (any, error)
	action string // names a change in the audit log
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
		{"GET", path("/associations/resources/{namespace}/{name}"), onlyLogin, constant(`[]`), ""}, // New serializers ask this first.
		{"GET", path("/v1/metadata/deployment"), onlyLogin, constant(`{"attributes":[]}`), ""},
		{"GET", path("/v1/metadata/id"), onlyLogin, getClusterID, ""},
		{"GET", path("/v1/metadata/version"), onlyLogin, getServerVersion, ""},
	}
}

func isSlash(c rune) bool { return c == '/' }

// target is what a path names.
type target struct {
	scope     string // the subject, or else the context
	isSubject bool   // the path has {subject}
	inContext bool   // the path begins with /contexts/C
	id        string // or a guid
	version   string
}

// findRoute sets the route and the target. The route stays nil for OPTIONS.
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

// splitPath splits before it unescapes, and does not clean: a subject may have slashes, or be called "..".
func splitPath(u *url.URL) []string {
	if u.RawPath == "" {
		return strings.FieldsFunc(u.Path, isSlash)
	}
	segments := strings.FieldsFunc(u.RawPath, isSlash)
	for i, segment := range segments {
		segments[i], _ = url.PathUnescape(segment) // The server has refused a path with a wrong escape.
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
	if len(segments) != len(r.path) {
		return false
	}
	for i, part := range r.path {
		if part[0] != '{' && part != segments[i] {
			return false
		}
	}
	return true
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
