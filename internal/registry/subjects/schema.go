package subjects

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/go-json-experiment/json/jsontext"

	"gregor/internal/registry/schema"
)

// Latest stands for the highest version of a subject that is not deleted.
const Latest = -1

// Schema is all that an id stands for. Its JSON is that of the REST API.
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

// Reference names a version that a schema needs. Subject is as the user wrote it; see Qualify.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Version is a schema in a subject. Those of a State must not be changed.
type Version struct {
	Subject string
	Number  int32
	ID      int32
	GUID    GUID
	Schema
	TimestampMs int64
	Deleted     bool
	// deletedWithSubject says that its own record still calls it live.
	deletedWithSubject bool
	// Fingerprint is no part of the state. Whoever parses the text may note a hash of the result here, so that nobody has to again.
	Fingerprint atomic.Uint32

	others string // a JSON object with the attachments and unknown fields as they were read, or empty
}

// SoftDeleted returns a copy that is marked as deleted.
func (v *Version) SoftDeleted() *Version {
	return &Version{Subject: v.Subject, Number: v.Number, ID: v.ID, GUID: v.GUID, Schema: v.Schema, TimestampMs: v.TimestampMs, Deleted: true, others: v.others}
}

// GUID names a schema in all contexts and registries.
type GUID [16]byte

// ParseGUID reads a UUID, with or without its dashes.
func ParseGUID(text string) (GUID, bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != len(GUID{}) {
		return GUID{}, false
	}
	return GUID(b), true
}

func (g GUID) String() string {
	h := hex.EncodeToString(g[:])
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// Sum computes the guid. Different schemas can have the same one: it is an MD5, it leaves out the type, and nothing separates its parts.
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

// Is reports whether v, which has the guid of s, really is s.
func (v *Version) Is(s *Schema) bool {
	return v.Text == s.Text && v.equalButForText(s)
}

func (v *Version) equalButForText(s *Schema) bool {
	return v.Type == s.Type && slices.Equal(v.References, s.References) && reflect.DeepEqual(v.RuleSet, s.RuleSet) &&
		(v.Metadata.isEncrypted() || reflect.DeepEqual(v.Metadata, s.Metadata))
}

// mayShareID reports whether two versions have the same schema. Other registries may store one id in several layouts.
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

// Tidy brings freshly decoded attachments into the one form that is hashed and compared.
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
