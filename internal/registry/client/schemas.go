package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// Special version numbers.
const (
	Latest      = -1
	AllVersions = 0 // accepted only by Check and Delete
)

// Schema is the definition of a schema, without its id, subject or version.
type Schema struct {
	Type       schema.Type     `json:"schemaType,omitempty"` // always set in a schema that the Client returns
	Text       string          `json:"schema"`
	References []Reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
}

// Reference maps a name that a schema imports to the subject and version of the imported schema.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Version is a registered schema. Older registries omit some fields, such as the guid.
type Version struct {
	Subject     string `json:"subject,omitempty"`
	Version     int    `json:"version,omitempty"`
	ID          int32  `json:"id"`
	GUID        string `json:"guid,omitempty"`
	TimestampMs int64  `json:"ts,omitempty"`
	Deleted     bool   `json:"deleted,omitempty"`
	Schema
}

// Verdict is the result of a compatibility check. Messages lists the incompatibilities.
type Verdict struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitempty"`
}

// Subjects lists the subjects that begin with prefix. If deleted is true, it includes soft-deleted
// subjects.
func (c *Client) Subjects(ctx context.Context, prefix string, deleted bool) ([]string, error) {
	query := flag("deleted", deleted)
	if prefix != "" {
		query.Set("subjectPrefix", prefix)
	}
	return ask[[]string](ctx, c, get(query, "subjects"))
}

// AllSubjects lists the subjects of all contexts, sorted, also if the registry limits the length of
// a list. Such limits are round numbers, so only a list of that kind costs another request.
func (c *Client) AllSubjects(ctx context.Context, deleted bool) ([]string, error) {
	var all []string
	query := flag("deleted", deleted)
	for {
		page, err := ask[[]string](ctx, c, get(query, "subjects"))
		if err != nil {
			return nil, err
		}
		before := len(all)
		all = slices.Compact(slices.Sorted(slices.Values(append(all, page...))))
		if len(all) == before || len(page)%1000 != 0 {
			return all, nil
		}
		query.Set("offset", strconv.Itoa(len(all)))
	}
}

// Versions lists the version numbers of a subject. If deleted is true, it includes soft-deleted
// versions.
func (c *Client) Versions(ctx context.Context, subject string, deleted bool) ([]int, error) {
	return ask[[]int](ctx, c, get(flag("deleted", deleted), "subjects", subject, "versions"))
}

// Version returns a version of a subject. The number may be Latest. If deleted is true, it also
// finds a soft-deleted version.
func (c *Client) Version(ctx context.Context, subject string, version int, deleted bool) (Version, error) {
	return c.askVersion(ctx, get(flag("deleted", deleted), "subjects", subject, "versions", segment(version)))
}

// ReferencedBy lists the ids of the schemas that refer to a version.
func (c *Client) ReferencedBy(ctx context.Context, subject string, version int) ([]int32, error) {
	return ask[[]int32](ctx, c, get(nil, "subjects", subject, "versions", segment(version), "referencedby"))
}

// Named returns the schema with the given id or guid. Ids are unique only within a context, so the
// registry uses subject, which may be empty, to choose the context.
func (c *Client) Named(ctx context.Context, name framing.Name, subject string) (Version, error) {
	if name.IsGUID {
		return c.byGUID(ctx, name.String())
	}
	query := url.Values{}
	if subject != "" {
		query.Set("subject", subject)
	}
	v, err := c.askVersion(ctx, get(query, "schemas", "ids", name.String()))
	v.ID = name.ID
	return v, err
}

// Place is a version of a subject.
type Place struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Places lists the versions that have the schema with an id, including soft-deleted versions. The
// subject chooses the context, as in Named.
func (c *Client) Places(ctx context.Context, id int32, subject string) ([]Place, error) {
	query := flag("deleted", true)
	if prefix, _ := SplitContext(subject); prefix != "" {
		query.Set("subject", prefix)
	}
	return ask[[]Place](ctx, c, get(query, "schemas", "ids", strconv.Itoa(int(id)), "versions"))
}

// byGUID returns the schema with the given guid. It first looks up the schema's id and context, and
// fetches the schema by id. Only if that fetch fails does it fetch by guid. A fetch by guid returns
// neither the id nor the context, and the context is needed to resolve references.
func (c *Client) byGUID(ctx context.Context, guid string) (Version, error) {
	type place struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
	places, err := ask[[]place](ctx, c, get(nil, "schemas", "guids", guid, "ids"))
	if err != nil {
		return Version{}, err
	}
	for _, p := range places {
		v, err := c.Named(ctx, framing.Name{ID: p.ID}, ":"+p.Context+":")
		// Make sure that this is the right schema. If the client's base URL names a context, the
		// registry may have looked the id up in that context, where it means another schema.
		if err == nil && v.GUID == guid {
			return v, nil
		}
	}
	return c.askVersion(ctx, get(nil, "schemas", "guids", guid))
}

// Register adds s as a new version of the subject, unless the subject already contains it. The
// result includes the metadata and rules that the registry has added.
func (c *Client) Register(ctx context.Context, subject string, s Schema, normalize bool) (Version, error) {
	v, err := c.askVersion(ctx, request{http.MethodPost, []string{"subjects", subject, "versions"}, flag("normalize", normalize), s})
	if err == nil && v.Text == "" { // older registries answer only with the id
		v, err = c.Named(ctx, framing.Name{ID: v.ID}, subject)
	}
	v.Subject = subject
	return v, err
}

// Lookup finds s among the versions of the subject.
func (c *Client) Lookup(ctx context.Context, subject string, s Schema, normalize bool) (Version, error) {
	return c.askVersion(ctx, request{http.MethodPost, []string{"subjects", subject}, flag("normalize", normalize), s})
}

// Check tests whether s is compatible with one version of the subject. With AllVersions, it makes
// the same check as a registration.
func (c *Client) Check(ctx context.Context, subject string, version int, s Schema, normalize bool) (Verdict, error) {
	path := []string{"compatibility", "subjects", subject, "versions"}
	if version != AllVersions {
		path = append(path, segment(version))
	}
	query := flag("normalize", normalize)
	query.Set("verbose", "true")
	return ask[Verdict](ctx, c, request{http.MethodPost, path, query, s})
}

// Delete deletes one version or AllVersions, and returns the deleted version numbers. A version
// must be soft-deleted before it can be deleted permanently.
func (c *Client) Delete(ctx context.Context, subject string, version int, permanent bool) ([]int, error) {
	r := request{method: http.MethodDelete, path: []string{"subjects", subject}, query: flag("permanent", permanent)}
	if version == AllVersions {
		return ask[[]int](ctx, c, r)
	}
	r.path = append(r.path, "versions", segment(version))
	deleted, err := ask[int](ctx, c, r)
	if err != nil {
		return nil, err
	}
	return []int{deleted}, nil
}

func (c *Client) askVersion(ctx context.Context, r request) (Version, error) {
	v, err := ask[Version](ctx, c, r)
	v.Type = cmp.Or(v.Type, schema.Avro)
	return v, err
}

func ask[T any](ctx context.Context, c *Client, r request) (answer T, err error) {
	err = c.do(ctx, r, &answer)
	return answer, err
}

func get(query url.Values, path ...string) request {
	return request{method: http.MethodGet, path: path, query: query}
}

// flag returns a URL query with one boolean parameter. A false parameter is omitted, so that the
// registry applies its default, which may come from the subject's config.
func flag(name string, on bool) url.Values {
	if on {
		return url.Values{name: {"true"}}
	}
	return url.Values{}
}

func segment(version int) string {
	if version == Latest {
		return "latest"
	}
	return strconv.Itoa(version)
}

// ParseVersion parses a version number or "latest". It never returns AllVersions.
func ParseVersion(text string) (int, error) {
	if text == "latest" {
		return Latest, nil
	}
	version, err := strconv.Atoi(text)
	if err != nil || version < 1 && version != Latest {
		return 0, fmt.Errorf("%q is not a version; give a number from 1 on, or latest", text)
	}
	return version, nil
}
