package subjects

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// Latest is the version number that selects a subject's highest non-deleted version.
const Latest = -1

// Schema is the content that a schema id identifies. Its JSON encoding is the form used in the REST
// API.
type Schema struct {
	Type schema.Type `json:"schemaType"`
	Attachments
	Text string `json:"schema"`
}

// Attachments are the optional parts of a Schema.
type Attachments struct {
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitzero"`
	RuleSet    *RuleSet    `json:"ruleSet,omitzero"`
}

// Reference identifies a schema that another schema imports. Subject is stored as the user wrote
// it, and may lack its context prefix. Pass it to [Qualify] before a lookup.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Version is a schema registered under a subject. A Version that belongs to a State must not be
// modified.
type Version struct {
	Subject string
	Number  int32
	ID      int32
	GUID    GUID
	Schema
	TimestampMs int64
	Deleted     bool
	// deletedWithSubject is true if a DELETE_SUBJECT record deleted this version, and the version's
	// own record still has deleted=false.
	deletedWithSubject bool
	// Fingerprint caches a hash of the parsed schema, so that searches need not parse it again. It
	// is 0 until package decide sets it, and is not part of the replicated state.
	Fingerprint atomic.Uint32

	// others preserves the remaining JSON fields of this version's record, for when the record is
	// rewritten: references, metadata, rules and any unknown fields. It is a JSON object, or empty.
	others string
}

// SoftDeleted returns a copy that is marked as deleted.
func (v *Version) SoftDeleted() *Version {
	return &Version{
		Subject:     v.Subject,
		Number:      v.Number,
		ID:          v.ID,
		GUID:        v.GUID,
		Schema:      v.Schema,
		TimestampMs: v.TimestampMs,
		Deleted:     true,
		others:      v.others,
	}
}

// GUID is a hash of a schema's content. Unlike an id, it is the same in all contexts and
// registries.
type GUID [16]byte

// ParseGUID reads a UUID, with or without its dashes.
func ParseGUID(text string) (GUID, bool) {
	name, err := framing.ParseName(text)
	return name.GUID, err == nil && name.IsGUID
}

func (g GUID) String() string { return framing.Name{GUID: g, IsGUID: true}.String() }

// Sum computes the guid of the schema as Confluent's registry does. Different schemas can have the
// same guid, because it is an MD5 hash that omits the schema type and concatenates the parts
// without separators.
func (s *Schema) Sum() GUID {
	var room [2048]byte
	b := append(room[:0], s.Text...)
	for _, r := range s.References {
		b = appendAll(b, r.Name, r.Subject)
		b = binary.BigEndian.AppendUint32(b, uint32(r.Version))
	}
	if s.Metadata != nil {
		b = s.Metadata.appendIdentity(append(b, 1))
	}
	if s.RuleSet != nil {
		b = s.RuleSet.appendIdentity(append(b, 1))
	}
	return md5.Sum(b)
}

// Is reports whether v contains the schema s. Callers use it after a lookup by guid, to rule out a
// hash collision.
func (v *Version) Is(s *Schema) bool {
	return v.Text == s.Text && v.equalButForText(s)
}

func (v *Version) equalButForText(s *Schema) bool {
	return v.Type == s.Type && slices.Equal(v.References, s.References) && reflect.DeepEqual(v.RuleSet, s.RuleSet) &&
		(v.Metadata.isEncrypted() || reflect.DeepEqual(v.Metadata, s.Metadata))
}

// mayShareID reports whether two versions have the same schema apart from formatting. Other
// registries may store differently formatted texts under one id.
func (v *Version) mayShareID(other *Version) bool {
	return v.equalButForText(&other.Schema) && (v.Text == other.Text || withoutLayout(v.Text) == withoutLayout(other.Text))
}

func withoutLayout(text string) string {
	value := jsontext.Value(text)
	if value.Canonicalize(jsontext.CanonicalizeRawInts(false)) == nil {
		return string(value)
	}
	return strings.Join(strings.Fields(text), " ")
}

// Tidy converts freshly decoded attachments to the canonical form that is hashed and compared.
func (a *Attachments) Tidy() {
	a.Metadata.Tidy()
	a.RuleSet.Tidy()
}

func appendAll(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = append(b, text...)
	}
	return b
}
