package subjects

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The values of "keytype" in record keys. Never add a type that Confluent's registry does not know:
// that registry could no longer start on this topic.
const (
	kindSchema        = "SCHEMA"
	kindConfig        = "CONFIG"
	kindMode          = "MODE"
	kindContext       = "CONTEXT"
	kindDeleteSubject = "DELETE_SUBJECT"
	kindClearSubject  = "CLEAR_SUBJECT"
	kindNoop          = "NOOP"
)

const tenant = "default"

// entry is a decoded record key of the schemas topic. Different registry implementations may encode
// the same entry with different bytes. Compaction treats those encodings as different keys.
type entry struct {
	kind    string
	scope   string
	version int32
}

func (e entry) less(other entry) bool {
	if e.kind != other.kind {
		return e.kind < other.kind
	}
	return place{e.scope, e.version}.less(place{other.scope, other.version})
}

func (v *Version) entry() entry { return entry{kindSchema, v.Subject, v.Number} }

// keyFields are the fields of all key types.
type keyFields struct {
	Kind    string `json:"keytype"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	Magic   int    `json:"magic"`
	Context string `json:"context"`
	// Seq is written only by Redpanda's schema registry. It is the offset that the writer expected
	// this record to get.
	Seq *int64 `json:"seq"`
}

func (k *keyFields) entry() (entry, error) {
	e := entry{kind: k.Kind, scope: Canonical(k.Subject)}
	switch k.Kind {
	case kindConfig, kindMode, kindDeleteSubject, kindClearSubject, kindNoop:
	case kindSchema:
		e.version = k.Version
		if e.scope == "" || e.version < 1 {
			return e, errors.New("it lacks the subject or the version")
		}
		if k.Magic != 0 && k.Magic != 1 {
			return e, fmt.Errorf("magic %d is unknown", k.Magic)
		}
	case kindContext:
		context, ok := ContextNamed(k.Context)
		if !ok {
			return e, errors.New("the name of the context has a colon")
		}
		e.scope = context
	default:
		return e, fmt.Errorf("the type %.40q is unknown", k.Kind)
	}
	return e, nil
}

// appendKey appends the standard key of the entry, which is byte for byte the key that Confluent's
// registry writes.
func (e entry) appendKey(b []byte) []byte {
	b = appendAll(b, `{"keytype":"`, e.kind, `"`)
	switch {
	case e.kind == kindContext:
		b = appendAll(b, `,"tenant":"`, tenant, `","context":`)
		b = appendQuoted(b, ContextName(e.scope))
	case e.scope != DefaultContext:
		b = appendQuoted(append(b, `,"subject":`...), e.scope)
	}
	if e.kind != kindSchema {
		return append(b, `,"magic":0}`...)
	}
	b = strconv.AppendInt(append(b, `,"version":`...), int64(e.version), 10)
	return append(b, `,"magic":1}`...)
}

// appendQuoted appends text as a JSON string, with the same escapes as the UTF-8 generator of
// Java's Jackson library.
func appendQuoted(b []byte, text string) []byte {
	const special, letters = "\"\\\b\t\n\f\r", `"\btnfr`
	b = append(b, '"')
	for _, c := range text {
		switch {
		case c > 0xFFFF:
			high, low := utf16.EncodeRune(c)
			b = fmt.Appendf(b, `\u%04X\u%04X`, high, low)
		case c >= ' ' && c != '"' && c != '\\':
			b = utf8.AppendRune(b, c)
		case strings.ContainsRune(special, c):
			b = append(b, '\\', letters[strings.IndexRune(special, c)])
		default:
			b = fmt.Appendf(b, `\u%04X`, c)
		}
	}
	return append(b, '"')
}
