package rest

import (
	"cmp"
	"net/http"
	"slices"

	"gregor/internal/registry/decide"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

type schemaRequest struct {
	subjects.Schema
	ID            *int32   `json:"id"`
	Version       int32    `json:"version"`
	AddTags       []tagged `json:"schemaTagsToAdd"`
	RemoveTags    []tagged `json:"schemaTagsToRemove"`
	PropagateTags bool     `json:"propagateSchemaTags"`
}

func (c *call) decodeSchema() (r schemaRequest, err error) {
	err = c.decodeBody(&r)
	r.Type = cmp.Or(r.Type, schema.Avro)
	r.Tidy()
	if r.ID != nil && *r.ID < 0 {
		r.ID = nil
	}
	return r, err
}

// schemaAnswer is the union of the fields of all responses that contain a schema. Each route omits
// the same fields as Confluent's registry, because old clients fail on unknown fields.
type schemaAnswer struct {
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitzero"`
	ID      *int32 `json:"id,omitzero"`
	GUID    string `json:"guid"`
	subjects.Schema
	Tags        []tagged `json:"schemaTags,omitempty"`
	MaxID       int32    `json:"maxId,omitzero"`
	TimestampMs *int64   `json:"ts,omitzero"`
	Deleted     *bool    `json:"deleted,omitzero"`
	Aliases     []string `json:"aliases,omitempty"`
}

func answerOf(v *subjects.Version) schemaAnswer {
	return schemaAnswer{
		Subject:     v.Subject,
		Version:     v.Number,
		ID:          &v.ID,
		GUID:        v.GUID.String(),
		Schema:      v.Schema,
		TimestampMs: &v.TimestampMs,
		Deleted:     &v.Deleted,
	}
}

// present builds the response for a version, applying the query parameters "format",
// "referenceFormat" and "findTags".
func (c *call) present(d decide.Decider, v *subjects.Version) (a schemaAnswer, err error) {
	a = answerOf(v)
	if c.query.Get("referenceFormat") == "qualified" {
		a.References = slices.Clone(a.References)
		for i, r := range a.References {
			a.References[i].Subject = subjects.Qualify(r.Subject, v.Subject)
		}
	}
	a.Text, err = d.Formatted(v, c.query.Get("format"))
	if err == nil && c.query.Has("findTags") {
		a.Tags, err = findTags(d, v, c.query["findTags"])
	}
	return a, err
}

func (c *call) presentMatch(d decide.Decider, m decide.Match) (schemaAnswer, error) {
	a, err := c.present(d, m.Version)
	if !m.Equivalent {
		a.TimestampMs = nil
		a.Deleted = nil
	}
	return a, err
}

func (c *call) presentText(d decide.Decider, v *subjects.Version) (any, error) {
	text, err := d.Formatted(v, c.query.Get("format"))
	return verbatim(text), err
}

// The values of the JSON field "entityType".
const (
	entityRecord = "sr_record"
	entityField  = "sr_field"
)

type tagged struct {
	Entity entity   `json:"schemaEntity"`
	Tags   []string `json:"tags"`
}

type entity struct {
	Path string `json:"entityPath"`
	Type string `json:"entityType"`
}

func findTags(d decide.Decider, v *subjects.Version, wanted []string) (found []tagged, err error) {
	isWanted := map[string]bool{}
	for _, tag := range wanted {
		isWanted[tag] = true
	}
	all, err := d.Tags(v)
	for _, t := range all {
		if !isWanted["*"] && !slices.ContainsFunc(t.Tags, func(tag string) bool { return isWanted[tag] }) {
			continue
		}
		e := entity{t.Path, entityRecord}
		if t.IsField {
			e.Type = entityField
		}
		found = append(found, tagged{e, t.Tags})
	}
	return found, err
}

func convertTags(toAdd, toRemove []tagged) (add, remove []schema.Tagged, err error) {
	var all []schema.Tagged
	for _, t := range slices.Concat(toAdd, toRemove) {
		if t.Entity.Type != entityRecord && t.Entity.Type != entityField {
			return nil, nil, decide.Errorf(http.StatusBadRequest, "The entityType of %.200q must be %s or %s.",
				t.Entity.Path, entityRecord, entityField)
		}
		all = append(all, schema.Tagged{Path: t.Entity.Path, IsField: t.Entity.Type == entityField, Tags: t.Tags})
	}
	return slices.Clip(all[:len(toAdd)]), all[len(toAdd):], nil
}
