package search

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/filter"
	"gregor/internal/protocol/record"
)

// matcher tests records against a query. A search keeps no matcher between its runs, because a
// compiled filter refers to the last record, and thus to all records of that batch.
type matcher struct {
	*Query
	where *filter.Filter // where may be nil.
}

func (q *Query) matcher() (m matcher, err error) {
	m.Query = q
	if q.Where != "" {
		m.where, err = filter.Compile(q.Where, q.After.Now)
	}
	return m, err
}

// Check returns the mistake in Where, if there is one.
func (q *Query) Check() error {
	_, err := q.matcher()
	return err
}

func (m matcher) matches(d *Decoded) (bool, error) {
	if !m.isKey(&d.KeyPart) || !m.isIn(&d.ValuePart) && !m.isIn(&d.KeyPart) && !slices.ContainsFunc(d.Headers, m.isInHeader) {
		return false, nil
	}
	if m.where == nil {
		return true, nil
	}
	return m.where.Match(d.Record, d.KeyPart, d.ValuePart)
}

// missingSchema returns an error if the query looks into a key or value whose schema the console
// cannot get. The result of matches then says nothing about the record.
func (m matcher) missingSchema(d *Decoded) error {
	if err := d.KeyPart.MissingSchema(); err != nil && m.readsKey() {
		return err
	}
	if m.reads("value") {
		return d.ValuePart.MissingSchema()
	}
	return nil
}

// Guesses says which guesses of the decoder a query has seen.
type Guesses struct {
	UncertainType bool // of Protobuf
	MayHaveSchema bool // See codec.Part.
	NumberType    bool // Another type for a number or UUID would change whether the record matches.
}

// doubt says why the result of a query for a record may be wrong, and what the user can do. It is
// empty if no guess has decided.
func (g Guesses) doubt() string {
	switch {
	case g.MayHaveSchema:
		return "its key or value looks like a number or UUID, but may have a schema; " +
			"choose the decoder, or give the console a schema registry"
	case g.UncertainType:
		return "its Protobuf type is uncertain; export without a search"
	case g.NumberType:
		return "the type of its key or value is only guessed; choose the decoder"
	}
	return ""
}

// guesses returns the guesses in the parts of a record that the query looks into. isMatch is
// the result of matches.
func (m matcher) guesses(d *Decoded, isMatch bool) Guesses {
	withKey := func(other codec.Part) (bool, error) { return m.matches(&Decoded{d.Record, other, d.ValuePart}) }
	withValue := func(other codec.Part) (bool, error) { return m.matches(&Decoded{d.Record, d.KeyPart, other}) }
	return Guesses{
		NumberType: m.where.HasGuess("key", &d.KeyPart) && m.readsKey() && filter.ChangesResult(&d.KeyPart, withKey, isMatch) ||
			m.where.HasGuess("value", &d.ValuePart) && m.reads("value") && filter.ChangesResult(&d.ValuePart, withValue, isMatch),
		UncertainType: d.KeyPart.IsUncertain && m.readsKey() || d.ValuePart.IsUncertain && m.reads("value"),
		MayHaveSchema: d.KeyPart.MayHaveSchema && m.readsKey() || d.ValuePart.MayHaveSchema && m.reads("value"),
	}
}

func (m matcher) readsKey() bool { return len(m.Key) > 0 || m.reads("key") }

func (m matcher) reads(part string) bool { return len(m.Text) > 0 || m.where.Reads(part) }

// isKey reports whether key is the wanted key. A key that decodes to a JSON string also matches
// without its quotes.
func (m matcher) isKey(key *codec.Part) bool {
	if len(m.Key) == 0 || bytes.Equal(key.Text, m.Key) {
		return true
	}
	if key.Used == "" {
		return false
	}
	var unquoted string
	return json.Unmarshal(key.Text, &unquoted) == nil && unquoted == string(m.Key)
}

// isIn reports whether p contains the search text. Decoding escapes quotes and backslashes, so text
// containing them is also searched for in the raw bytes.
func (m matcher) isIn(p *codec.Part) bool {
	return bytes.Contains(p.Text, m.Text) || p.Used != "" && bytes.ContainsAny(m.Text, `"\`) && bytes.Contains(p.Raw, m.Text)
}

func (m matcher) isInHeader(h record.Header) bool {
	return strings.Contains(h.Key, string(m.Text)) || bytes.Contains(h.Value, m.Text)
}
