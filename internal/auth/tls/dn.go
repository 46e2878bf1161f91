package tls

import (
	"bytes"
	"cmp"
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/base/properties"
)

// attribute is one part of a distinguished name.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// keywords maps attribute types to their RFC 2253 names. Other attributes are written as object
// identifiers.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// DN formats a DER-encoded distinguished name as Kafka does in principals: in RFC 2253 form, like
// Java's X500Principal.getName.
func DN(raw []byte) string {
	var sets []asn1.RawValue
	if _, err := asn1.Unmarshal(raw, &sets); err != nil {
		return ""
	}
	var b strings.Builder
	for i := len(sets) - 1; i >= 0; i-- {
		rest := sets[i].Bytes
		for first := true; len(rest) > 0; first = false {
			var a attribute
			var err error
			if rest, err = asn1.Unmarshal(rest, &a); err != nil {
				return ""
			}
			switch {
			case !first:
				b.WriteByte('+')
			case b.Len() > 0:
				b.WriteByte(',')
			}
			writeAttribute(&b, a)
		}
	}
	return b.String()
}

func writeAttribute(b *strings.Builder, a attribute) {
	id := a.Type.String()
	text, ok := textOf(a.Value)
	keyword := keywords[id]
	if keyword == "" || !ok {
		b.WriteString(cmp.Or(keyword, id) + "=#" + hex.EncodeToString(a.Value.FullBytes))
		return
	}
	b.WriteString(keyword + "=")
	escape(b, text)
}

func textOf(v asn1.RawValue) (text string, ok bool) {
	if v.Class != asn1.ClassUniversal {
		return "", false
	}
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagNumericString:
		return string(v.Bytes), utf8.Valid(v.Bytes)
	case asn1.TagT61String: // Latin-1, in practice
		return properties.DecodeLatin1(v.Bytes), true
	case asn1.TagBMPString:
		_, err := asn1.Unmarshal(v.FullBytes, &text)
		return text, err == nil
	}
	return "", false
}

// escape writes a value with a backslash before special characters, and before leading and trailing
// spaces.
func escape(b *strings.Builder, text string) {
	begin := len(text) - len(strings.TrimLeft(text, " \r"))
	end := len(strings.TrimRight(text, " \r"))
	for i, r := range text {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case strings.ContainsRune(",=+<>#;\"\\", r), (i < begin || i >= end) && (r == ' ' || r == '\r'):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
}

// canonicalName returns the components of a distinguished name, the most general first, normalized
// for comparison. String encoding, case and repeated spaces are ignored (RFC 5280, 7.1).
func canonicalName(raw []byte) (parts []string, ok bool) {
	var sets []asn1.RawValue
	if _, err := asn1.Unmarshal(raw, &sets); err != nil {
		return nil, false
	}
	for _, set := range sets {
		var attributes []string
		for rest := set.Bytes; len(rest) > 0; {
			var a attribute
			var err error
			if rest, err = asn1.Unmarshal(rest, &a); err != nil {
				return nil, false
			}
			value := hex.EncodeToString(a.Value.FullBytes)
			if text, ok := textOf(a.Value); ok {
				value = strconv.Quote(strings.ToLower(strings.Join(strings.Fields(text), " ")))
			}
			attributes = append(attributes, a.Type.String()+"="+value)
		}
		slices.Sort(attributes)
		parts = append(parts, strings.Join(attributes, "+"))
	}
	return parts, true
}

// maxNameBytes is the size of the longest distinguished name that is normalized or printed. Real
// names are far shorter, but an attacker can send a name of 250 KB, which takes milliseconds to
// parse each time.
const maxNameBytes = 4096

// nameKey returns a map key that is equal for equivalent distinguished names. Names longer than
// maxNameBytes are compared byte for byte.
func nameKey(raw []byte) string {
	if len(raw) > maxNameBytes {
		return string(raw)
	}
	parts, ok := canonicalName(raw)
	if !ok {
		return string(raw)
	}
	return strings.Join(parts, ",")
}

func sameName(a, b []byte) bool { return bytes.Equal(a, b) || nameKey(a) == nameKey(b) }
