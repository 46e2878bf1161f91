package decide

import (
	"cmp"
	"iter"

	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

// sameNameInOtherContexts returns the readable subjects in other contexts that have the same name
// as a subject of the default context. Lookups of an unqualified subject fall back to these
// subjects.
func (d Decider) sameNameInOtherContexts(subject string) (found []string) {
	if subject == "" || subjects.ContextOf(subject) != subjects.DefaultContext {
		return nil
	}
	for _, context := range d.State.Contexts()[1:] {
		other := context + subject
		if d.State.Has(other, subjects.All) && d.Caller.May(registry.Read, other) {
			found = append(found, other)
		}
	}
	return found
}

// substitutes returns the subjects to search if the given subject lacks a requested version. These
// are the subjects of the same name in other contexts.
//
// It returns nil if ACLs are enabled. Otherwise user A's producer could get a schema, and its id,
// from user B's context. A's consumers would look that id up in the default context, and find a
// different schema.
func (d Decider) substitutes(subject string) []string {
	if d.HasACLs {
		return nil
	}
	return d.sameNameInOtherContexts(subject)
}

// isProtected reports whether a schema id may be looked up only in the default context. That is so
// if ACLs are enabled, and the default context has ever used or reserved the id. A fallback to
// other contexts could then decode old records with another user's schema.
func (d Decider) isProtected(id int32) bool {
	_, isRetired := d.State.Retired(subjects.DefaultContext, id)
	return d.HasACLs && (isRetired || d.State.FirstUse(subjects.DefaultContext, id) != nil)
}

// Version returns the version of a subject with the given number, which may be subjects.Latest.
func (d Decider) Version(subject string, number int32, f subjects.Filter) (*subjects.Version, error) {
	if v := d.State.Version(subject, number, f); v != nil {
		return v, nil
	}
	for _, other := range d.substitutes(subject) {
		if v := d.State.Version(other, number, f); v != nil {
			return v, nil
		}
	}
	return nil, cmp.Or(d.CheckExists(subject, f), versionNotFound(number))
}

// LatestWith finds the newest version whose metadata has all the properties.
func (d Decider) LatestWith(subject string, properties map[string]string, f subjects.Filter) (*subjects.Version, error) {
	for v := range d.State.NewestFirst(subject, f) {
		if hasProperties(v.Metadata, properties) {
			return v, nil
		}
	}
	return nil, cmp.Or(d.CheckExists(subject, f), Errorf(SchemaNotFound, "No version of subject '%s' has this metadata.", subject))
}

func hasProperties(m *subjects.Metadata, properties map[string]string) bool {
	for name, want := range properties {
		if value, ok := m.Property(name); !ok || value != want {
			return false
		}
	}
	return m != nil
}

// Readable filters out the versions that the client may not read.
func (d Decider) Readable(versions iter.Seq[*subjects.Version]) iter.Seq[*subjects.Version] {
	return func(yield func(*subjects.Version) bool) {
		for v := range versions {
			if d.Caller.May(registry.Read, v.Subject) && !yield(v) {
				return
			}
		}
	}
}

func first(versions iter.Seq[*subjects.Version]) *subjects.Version {
	for v := range versions {
		return v
	}
	return nil
}

// ExactlyByID looks up a schema id in one subject or context, without the fallbacks of
// [Decider.ByID]. It returns a version that the client may read, or nil. A non-nil result is
// correct even if d.State is not up to date.
func (d Decider) ExactlyByID(scope string, id int32) *subjects.Version {
	v := d.State.FirstUse(scope, id)
	if v == nil || d.Caller.May(registry.Read, v.Subject) {
		return v
	}
	return first(d.Readable(d.State.Uses(scope, id)))
}

// ByID returns a version that has the given schema id and that the client may read, or an error if
// there is none. It searches scope, which is a subject or a context.
//
// For a subject without a context prefix, it also searches the subjects of the same name in other
// contexts, and then the whole default context.
func (d Decider) ByID(scope string, id int32) (*subjects.Version, error) {
	scopes := []string{scope}
	if d.State.FirstUse(scope, id) == nil && !d.isProtected(id) {
		scopes = d.sameNameInOtherContexts(scope)
	}
	if subjects.ContextOf(scope) == subjects.DefaultContext {
		scopes = append(scopes, subjects.DefaultContext)
	}
	var hidden *subjects.Version
	for _, scope := range scopes {
		if v := d.ExactlyByID(scope, id); v != nil {
			return v, nil
		}
		hidden = cmp.Or(hidden, d.State.FirstUse(scope, id))
	}
	return nil, d.schemaNotFound(id, hidden)
}

// InEachContext looks up a schema GUID in every schema context. From each, it yields at most one
// version, which the client may read.
func (d Decider) InEachContext(guid subjects.GUID) iter.Seq[*subjects.Version] {
	return func(yield func(*subjects.Version) bool) {
		for context := range d.State.ContextsOfGUID(guid) {
			v := first(d.Readable(d.State.UsesOfGUID(context, guid)))
			if v != nil && !yield(v) {
				return
			}
		}
	}
}

// ExactlyByGUID is like [Decider.ByGUID], but returns nil instead of an error.
func (d Decider) ExactlyByGUID(guid subjects.GUID) *subjects.Version {
	return first(d.InEachContext(guid))
}

// ByGUID looks up a schema by its GUID. It returns one of the schema's versions that the client may
// read, or an error if there is none.
func (d Decider) ByGUID(guid subjects.GUID) (*subjects.Version, error) {
	if v := d.ExactlyByGUID(guid); v != nil {
		return v, nil
	}
	var hidden *subjects.Version
	for context := range d.State.ContextsOfGUID(guid) {
		hidden = cmp.Or(hidden, d.State.FirstUseOfGUID(context, guid))
	}
	return nil, d.schemaNotFound(guid, hidden)
}

// schemaNotFound returns the error for a failed lookup by schema id or guid. If the schema exists
// but the client may not read it, the hidden argument is one of its versions. Otherwise that
// argument is nil.
//
// Only a client that may read the whole registry is told that a schema does not exist. All others
// get a denial that names no subject, so they cannot probe which schemas exist.
func (d Decider) schemaNotFound(name any, hidden *subjects.Version) error {
	scope := registry.Whole
	if hidden != nil {
		scope = hidden.Subject
	}
	if d.Authorize(registry.Read, scope) != nil {
		return Errorf(Denied, "Schema %v is in no subject that you may read. You need the operation Read on one of its subjects.", name)
	}
	return Errorf(SchemaNotFound, "Schema %v not found", name)
}
