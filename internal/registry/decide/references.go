package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

const stepsPerReference = 20

// resolver follows the references of one schema.
type resolver struct {
	d      Decider
	filter subjects.Filter
	// authorize requires the client to have Read permission on every directly or indirectly
	// referenced subject.
	authorize bool

	seen       map[string]bool // the reference names visited so far; this also stops cycles
	imports    []schema.Import
	sizeBytes  int
	usesHidden bool
}

// follow resolves references recursively, and appends the referenced schemas to r.imports. It
// returns a copy of references in which version -1 (latest) is replaced by the actual number.
func (r *resolver) follow(subject string, references []subjects.Reference, depth int) ([]subjects.Reference, error) {
	if len(references) > schema.MaxImports || depth > MaxReferenceDepth {
		return nil, tooManyReferences()
	}
	fixed := slices.Clone(references)
	for i, reference := range references {
		target, err := r.find(subject, reference)
		if err != nil {
			return nil, err
		}
		fixed[i].Version = target.Number
		if r.seen[reference.Name] {
			continue
		}
		r.seen[reference.Name] = true
		r.sizeBytes += len(target.Text)
		if len(r.seen) > schema.MaxImports || r.sizeBytes > schema.MaxTotalBytes {
			return nil, tooManyReferences()
		}
		if _, err := r.follow(target.Subject, target.References, depth+1); err != nil {
			return nil, err
		}
		r.imports = append(r.imports, schema.Import{Name: reference.Name, Text: target.Text})
	}
	return fixed, nil
}

func tooManyReferences() error {
	return fmt.Errorf("%w: it may refer to %d schemas with %d bytes in all, through at most %d levels",
		schema.ErrTooLarge, schema.MaxImports, schema.MaxTotalBytes, MaxReferenceDepth)
}

func (r *resolver) find(from string, reference subjects.Reference) (*subjects.Version, error) {
	if reference.Name == "" || reference.Subject == "" || reference.Version == 0 {
		return nil, fmt.Errorf("the reference %q needs a name, a subject and a version", reference.Name)
	}
	subject := subjects.Qualify(reference.Subject, from)
	// Check the permission before the lookup, so that the error does not reveal whether the version
	// exists.
	if r.authorize {
		if err := r.d.Authorize(registry.Read, subject); err != nil {
			return nil, err
		}
	} else if !r.d.Caller.May(registry.Read, subject) {
		r.usesHidden = true
	}
	target := r.d.State.Version(subject, reference.Version, r.filter)
	if target == nil {
		return nil, fmt.Errorf("the reference %q names version %d of subject '%s', which does not exist or is deleted",
			reference.Name, reference.Version, subject)
	}
	return target, r.d.Job().Spend(stepsPerReference)
}

// strictness selects the checks that apply when a schema is opened and parsed.
type strictness int

const (
	// asNew applies all checks, and refuses references to deleted versions.
	asNew strictness = iota
	// asImported tolerates defects that another registry may have accepted.
	asImported
	// asStored tolerates the same schema defects as asImported. In addition, it does not check the
	// client's permission to read referenced subjects. A caller that uses it must therefore not
	// send the referenced schemas to the client.
	asStored
)

// opened is a schema whose references are resolved.
type opened struct {
	subjects.Schema
	parsed *parsing.Schema
	// usesHidden is true if the schema refers to a subject that the client may not read.
	usesHidden bool
}

// open resolves the references of s. This counts toward the limit on work for one request. The
// schema is parsed only when it is first used.
func (d Decider) open(subject string, s subjects.Schema, how strictness) (o opened, err error) {
	r := resolver{d: d, filter: subjects.All, authorize: how != asStored, seen: map[string]bool{}}
	if how == asNew {
		r.filter = subjects.Live
	}
	o.Schema = s
	o.References, err = r.follow(subject, s.References, 0)
	o.usesHidden = r.usesHidden
	if err == nil {
		o.parsed, err = d.Job().Open(s.Type, schema.Source{Text: s.Text, Imports: r.imports, Stored: how != asNew})
	}
	return o, schemaError(err)
}

// canonical is like open, but replaces the text of the schema with the form that the registry would
// store.
func (d Decider) canonical(subject string, s subjects.Schema, how strictness, normalize bool) (opened, error) {
	o, err := d.open(subject, s, how)
	if err != nil {
		return o, err
	}
	o.Text, err = o.parsed.Text(normalize)
	switch {
	case err != nil:
		return o, schemaError(err)
	case isBlank(o.Text):
		// This happens for a Protobuf file that contains only comments.
		return o, emptySchema()
	case len(o.Text) > schema.MaxBytes && !d.hasText(subject, s) && !d.hasText(subject, o.Schema):
		// The parser does not check the size for imports and lookups. A text that another registry
		// has stored above the limit must still be found.
		return o, tooLargeToStore(o.Text)
	case !normalize:
		return o, nil
	}
	o.References = normalReferences(o.References)
	// Continue with the normalized text and references, so that searches and comparisons use
	// exactly the schema that would be stored.
	return d.open(subject, o.Schema, how)
}

// normalReferences returns the references sorted by subject and version, without duplicates.
func normalReferences(references []subjects.Reference) []subjects.Reference {
	return slices.Compact(slices.SortedStableFunc(slices.Values(references), func(a, b subjects.Reference) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	}))
}

// Formatted returns the text of a version in the given format. If the schema type does not support
// the format, it returns the stored text without parsing it.
func (d Decider) Formatted(v *subjects.Version, format string) (string, error) {
	var how strictness
	format = strings.ToLower(format)
	switch {
	case v.Type == schema.Avro && format == "resolved":
		// The resolved text includes the referenced schemas. So use asImported, which checks that
		// the client may read them.
		how = asImported
	case v.Type == schema.Protobuf && (format == "serialized" || format == "ignore_extensions"):
		how = asStored
	default:
		return v.Text, nil
	}
	o, err := d.open(v.Subject, v.Schema, how)
	if err != nil {
		return "", err
	}
	text, err := o.parsed.Formatted(format)
	return text, schemaError(err)
}
