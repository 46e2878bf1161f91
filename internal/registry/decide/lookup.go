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

// Match is the version that has the schema of a request.
type Match struct {
	*subjects.Version
	// Equivalent says that it is stored in another form.
	Equivalent bool
}

// Lookup finds the version that has a schema.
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
	return m, cmp.Or(d.checkFlaws(subject, s), d.CheckExists(subject, f), Errorf(SchemaNotFound, "Schema not found in subject '%s'.", subject))
}

// checkFlaws refuses what a search has overlooked in vain. As in Confluent's, flaws of Avro and deleted references are only not found.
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

// findInherited also tries the schema with the metadata and the rules that a registration would give it.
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

// find returns a Match without a version if the subject does not have the schema.
func (d Decider) find(subject string, s subjects.Schema, normalize bool, f subjects.Filter) (Match, error) {
	if isBlank(s.Text) {
		return Match{}, nil
	}
	if v := d.identical(subject, s, f); v != nil && !normalize {
		_, err := d.open(subject, s, asImported) // for the permissions on its references; nothing is parsed
		return Match{Version: v}, err
	}
	o, err := d.openForSearch(subject, s, normalize)
	if err != nil {
		return Match{}, err
	}
	m, err := d.findOpened(subject, o, f)
	if m.Version != nil && len(s.References) == 0 && len(m.References) > 0 {
		// The request may leave out only references that its text does not need.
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

// openForSearch opens a schema for a search, which must also find one with flaws. It tries the strict way first, which a registration needs next.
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

// equivalent finds a version that another registry or another client has written differently.
//
// Each version is parsed for this once, and then known by its fingerprint. If a subject has more unknown versions than half a budget pays
// for, the request fails with an error that clients retry, and the next one goes on from there.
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

// storedForm also notes the fingerprint. A text that cannot be parsed gets that of the empty form.
func (d Decider) storedForm(v *subjects.Version) (form string, err error) {
	o, err := d.open(v.Subject, v.Schema, asStored)
	if err != nil {
		return "", err // The missing reference may still be imported.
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

// form is equal for equivalent schemas. For Avro the order of properties does not count, nor whether a type is inline or referenced:
// generated classes have all their types inline.
func (d Decider) form(o opened) (string, error) {
	if o.Type != schema.Avro {
		return o.Text, nil
	}
	text, err := o.parsed.Formatted("comparable")
	if err != nil && !isInterruption(err) {
		return o.Text, nil // With its types inline it is above the limits, so no client can send it that way.
	}
	return text, err
}

func sameAttachments(s subjects.Schema, v *subjects.Version) bool {
	sameReferences := len(s.References) == 0 || slices.Equal(s.References, v.References)
	return s.Type == v.Type && sameReferences && reflect.DeepEqual(s.RuleSet, v.RuleSet) && sameMetadata(s.Metadata, v)
}

// sameMetadata overlooks versionProperty if only one side has it, and it is not wrong.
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
