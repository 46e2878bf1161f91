package decide

import (
	"cmp"
	"hash/crc32"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/registry/parsing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// Match is a version whose schema matches the schema in a request.
type Match struct {
	*subjects.Version
	// Equivalent is true if the match was found by comparing parsed schemas, so that the stored
	// text may differ from the requested text.
	Equivalent bool
}

// Lookup returns the version of the subject whose schema matches s.
func (d Decider) Lookup(subject string, s subjects.Schema, normalize bool, f subjects.Filter) (Match, error) {
	normalize = normalize || isTrue(d.Config(subject).Normalize)
	m, err := d.findInherited(subject, s, normalize, f)
	if m.Version != nil || err != nil {
		return m, err
	}
	for _, other := range d.substitutes(subject) {
		m, err = d.findInherited(other, s, normalize, f)
		if m.Version != nil || isInterruption(err) {
			return m, err
		}
	}
	return m, cmp.Or(d.checkFlaws(subject, s), d.CheckExists(subject, f),
		Errorf(SchemaNotFound, "Schema not found in subject '%s'.", subject))
}

// checkFlaws returns an error if s is not a valid schema. It lets a failed lookup answer "invalid
// schema" instead of "not found". To match Confluent's registry, it returns nil for all Avro
// schemas, and for schemas that refer to deleted versions.
func (d Decider) checkFlaws(subject string, s subjects.Schema) error {
	if s.Type == schema.Avro || isBlank(s.Text) {
		return nil
	}
	o, err := d.open(subject, s, asNew)
	if err != nil {
		return nil
	}
	_, err = o.parsed.Text(false)
	return schemaError(err)
}

// findInherited searches the subject for the schema s. A registration adds inherited metadata and
// rules to a schema. So if s is not found as it is, findInherited adds them and searches again.
func (d Decider) findInherited(subject string, s subjects.Schema, normalize bool, f subjects.Filter) (Match, error) {
	m, err := d.find(subject, s, normalize, f)
	latest := d.State.Highest(subject, subjects.Live)
	if m.Version != nil || err != nil || latest == nil {
		return m, err
	}
	inherited := inherit(s, latest, d.Config(subject))
	if inherited.Metadata == s.Metadata && inherited.RuleSet == s.RuleSet {
		return m, nil
	}
	return d.find(subject, inherited, normalize, f)
}

// find searches the subject for a version that is identical or equivalent to s. If there is none,
// Match.Version is nil.
func (d Decider) find(subject string, s subjects.Schema, normalize bool, f subjects.Filter) (Match, error) {
	if isBlank(s.Text) {
		return Match{}, nil
	}
	if v := d.identical(subject, s, f); v != nil && !normalize {
		// d.open is called only to check that the client may read the referenced schemas. It does
		// not parse the schema.
		_, err := d.open(subject, s, asImported)
		return Match{Version: v}, err
	}
	o, err := d.openForSearch(subject, s, normalize)
	if err != nil {
		return Match{}, err
	}
	m, err := d.findOpened(subject, o, f)
	if m.Version != nil && len(s.References) == 0 && len(m.References) > 0 {
		// The stored version has references, but the request has none. Accept the match only if the
		// request's text is valid without them.
		if err := d.checkFlaws(subject, s); err != nil {
			return Match{}, err
		}
	}
	return m, err
}

func (d Decider) findOpened(subject string, o opened, f subjects.Filter) (Match, error) {
	if v := d.identical(subject, o.Schema, f); v != nil {
		return Match{Version: v}, nil
	}
	return d.equivalent(o, d.State.NewestFirst(subject, f))
}

// openForSearch parses the schema that a client searches for, and converts its text to the form
// that the registry would store. It tries strict parsing first, because a registration that follows
// can reuse the result. It falls back to lenient parsing, because some stored schemas are not
// strictly valid, and must still be found.
func (d Decider) openForSearch(subject string, s subjects.Schema, normalize bool) (opened, error) {
	o, err := d.canonical(subject, s, asNew, normalize)
	if CodeOf(err) == InvalidSchema {
		return d.canonical(subject, s, asImported, normalize)
	}
	return o, err
}

func (d Decider) identical(subject string, s subjects.Schema, f subjects.Filter) *subjects.Version {
	v := d.State.FirstUseOfGUID(subject, s.Sum())
	if v == nil || v.Subject != subject || !f.Admits(v) || !v.Is(&s) {
		return nil
	}
	return v
}

// equivalent searches versions for a schema that equals o except in formatting, since another
// registry or client may have stored the text differently.
//
// Each version is parsed once, and a hash of the result is cached as its fingerprint. Later
// searches skip the version unless the fingerprint matches. If parsing the versions takes more than
// half of the request's budget, equivalent returns parsing.ErrBusy. Clients retry on that error,
// and the retry benefits from the fingerprints computed so far.
func (d Decider) equivalent(o opened, versions iter.Seq[*subjects.Version]) (Match, error) {
	if first(versions) == nil {
		return Match{}, nil
	}
	form, err := d.form(o)
	if err != nil {
		return Match{}, schemaError(err)
	}
	want := fingerprint(form)
	hasAdvanced := false
	for v := range versions {
		known := v.Fingerprint.Load()
		if known != 0 && known != want || !sameAttachments(o.Schema, v) {
			continue
		}
		if known == 0 && hasAdvanced && d.Job().Spent() > schema.MaxSteps/2 {
			return Match{}, parsing.ErrBusy
		}
		hasAdvanced = hasAdvanced || known == 0
		other, err := d.storedForm(v)
		if isInterruption(err) {
			return Match{}, schemaError(err)
		}
		if err == nil && other == form {
			return Match{Version: v, Equivalent: true}, nil
		}
	}
	return Match{}, nil
}

func fingerprint(form string) uint32 { return max(1, crc32.ChecksumIEEE([]byte(form))) }

// storedForm returns the normalized text by which a stored version is compared with other schemas.
// It caches a hash of that text in v.Fingerprint. If the version cannot be parsed, it caches the
// hash of the empty string.
func (d Decider) storedForm(v *subjects.Version) (form string, err error) {
	o, err := d.open(v.Subject, v.Schema, asStored)
	if err != nil {
		// Do not cache this failure. The schema may refer to a missing schema that is imported
		// later.
		return "", err
	}
	o.Text, err = o.parsed.Text(false)
	if err == nil {
		form, err = d.form(o)
	}
	if !isInterruption(err) {
		v.Fingerprint.Store(fingerprint(form))
	}
	return form, err
}

// form returns a normalized text, which is the same for equivalent schemas. For Avro it sorts the
// properties, and inlines the referenced types. Clients that use generated Avro classes send their
// schemas with all types inlined.
func (d Decider) form(o opened) (string, error) {
	if o.Type != schema.Avro {
		return o.Text, nil
	}
	text, err := o.parsed.Formatted("comparable")
	if err != nil && !isInterruption(err) {
		// Avro schemas are compared with their references inlined, but this one would then exceed
		// the registry's limits. No client can have sent it in that form, so compare the original
		// text.
		return o.Text, nil
	}
	return text, err
}

func sameAttachments(s subjects.Schema, v *subjects.Version) bool {
	sameReferences := len(s.References) == 0 || slices.Equal(s.References, v.References)
	return s.Type == v.Type && sameReferences && reflect.DeepEqual(s.RuleSet, v.RuleSet) && sameMetadata(s.Metadata, v)
}

// sameMetadata reports whether m equals the metadata of v, except that either may lack
// versionProperty. If only m has that property, it must equal v.Number.
func sameMetadata(m *subjects.Metadata, v *subjects.Version) bool {
	asked, isAsked := m.Property(versionProperty)
	stored, isStored := v.Metadata.Property(versionProperty)
	switch {
	case isAsked && isStored && asked != stored:
		return false
	case isAsked && !isStored && asked != strconv.Itoa(int(v.Number)):
		return false
	case !isAsked && !isStored && (m == nil) != (v.Metadata == nil):
		return false
	}
	return m.EqualButFor(versionProperty, v.Metadata)
}

func isBlank(text string) bool { return strings.TrimSpace(text) == "" }
