package subjects

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"gregor/internal/registry/schema"
)

type schemaValue struct {
	Subject string         `json:"subject"`
	Version int32          `json:"version"`
	ID      *int32         `json:"id"`
	Type    schema.Type    `json:"schemaType,omitempty"`
	Text    string         `json:"schema"`
	Deleted bool           `json:"deleted"`
	Others  jsontext.Value `json:",embed"`
}

type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
	Others jsontext.Value `json:",embed"`
}

type modeValue struct {
	Subject string         `json:"subject,omitempty"`
	Mode    Mode           `json:"mode"`
	Others  jsontext.Value `json:",embed"`
}

type contextValue struct {
	Tenant  string `json:"tenant"`
	Context string `json:"context"`
}

// deleteSubjectValue is the value of a DELETE_SUBJECT record. Normally the record soft-deletes a
// subject's versions up to Version.
//
// If Retired is set, the record means instead that a schema id must never be assigned again. gregor
// reuses this record type so that Confluent's registry can still read the topic. There the record
// has no effect: the Retired field is ignored, and the named subject is in the global context,
// which cannot have versions.
type deleteSubjectValue struct {
	Subject string        `json:"subject"`
	Version *int32        `json:"version"`
	Retired *retiredValue `json:"retired,omitzero"`
}

type retiredValue struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
	GUID    string `json:"guid"`
}

func decode(b []byte, into any) error {
	return json.Unmarshal(b, into, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// EncodeJSON encodes a record value or an API response deterministically. It tolerates the
// duplicate names and invalid UTF-8 that other registries may have stored, and panics on any other
// error.
func EncodeJSON(value any) []byte {
	b, err := json.Marshal(value, json.Deterministic(true), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic(fmt.Sprintf("a %T cannot be encoded: %v", value, err))
	}
	return b
}

func (d *schemaDecoder) decodeVersion(e entry, r Record) (*Version, error) {
	value, err := d.decode(r.Value)
	if err != nil {
		return nil, err
	}
	if value.ID == nil || *value.ID < 0 || value.Text == "" {
		return nil, errors.New("it lacks the id or the schema")
	}
	v := &Version{
		Subject:     e.scope,
		Number:      e.version,
		ID:          *value.ID,
		TimestampMs: r.TimestampMs,
		Deleted:     value.Deleted,
		others:      string(value.Others),
	}
	v.Type = cmp.Or(value.Type, schema.Avro)
	v.Text = value.Text
	if v.others != "" {
		var others struct {
			Attachments
			MD5 []byte `json:"md5"` // the guid, as computed before the metadata was encrypted
		}
		if err := decode(value.Others, &others); err != nil {
			return nil, err
		}
		others.Tidy()
		v.Attachments = others.Attachments
		copy(v.GUID[:], others.MD5)
	}
	if v.GUID == (GUID{}) {
		v.GUID = v.Sum()
	}
	return v, nil
}

func encodeVersion(v *Version) []byte {
	value := schemaValue{
		Subject: v.Subject,
		Version: v.Number,
		ID:      &v.ID,
		Text:    v.Text,
		Deleted: v.Deleted,
		Others:  jsontext.Value(v.others),
	}
	if v.Type != schema.Avro {
		value.Type = v.Type
	}
	if v.others == "" {
		value.Others = EncodeJSON(v.Attachments)
	}
	return EncodeJSON(value)
}

// salvageID extracts the schema id from a damaged record value, if the id precedes the damage.
func salvageID(b []byte) (id int32, ok bool) {
	var value struct {
		ID int32 `json:"id"`
	}
	_ = decode(b, &value) // fields decoded before an error stay set
	return value.ID, value.ID > 0
}

// setting is the value of a CONFIG, MODE or CONTEXT record.
type setting struct {
	raw    string
	others jsontext.Value // unknown JSON fields, preserved when the setting is rewritten
	config Config
	alias  string // the canonical form of config.Alias
	mode   Mode
}

func decodeSetting(e entry, b []byte) (*setting, error) {
	s := &setting{raw: string(b)}
	switch e.kind {
	case kindConfig:
		return s, s.decodeConfig(e.scope, b)
	case kindMode:
		return s, s.decodeMode(b)
	}
	return s, decode(b, &contextValue{})
}

func (s *setting) decodeConfig(scope string, b []byte) error {
	var value configValue
	if err := decode(b, &value); err != nil {
		return err
	}
	value.Tidy()
	if value.Level != "" && !value.Level.Valid() {
		return fmt.Errorf("the compatibility level %.40q is unknown", value.Level)
	}
	s.config = value.Config
	s.others = value.Others
	if value.Alias != "" && !IsContext(scope) {
		s.alias = Qualify(value.Alias, scope)
	}
	return nil
}

func (s *setting) decodeMode(b []byte) error {
	var value modeValue
	if err := decode(b, &value); err != nil {
		return err
	}
	if !value.Mode.Valid() {
		return fmt.Errorf("the mode %.40q is unknown", value.Mode)
	}
	s.mode = value.Mode
	s.others = value.Others
	return nil
}
