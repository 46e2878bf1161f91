package keystore

import (
	"encoding/asn1"
	"errors"
)

const (
	tagOctetString = 0x04
	tagSequence    = 0x30
	constructed    = 0x20 // the tag bit that marks a constructed value

	maxDepth    = 32
	maxElements = 500_000
)

var errBER = errors.New("its ASN.1 structure is damaged or cut off")

// unmarshalBER is like asn1.Unmarshal, but accepts BER. Like Java, it ignores trailing bytes.
func unmarshalBER(ber []byte, value any) error {
	der, _, err := toDER(ber)
	if err != nil {
		return err
	}
	if _, err := asn1.Unmarshal(der, value); err != nil {
		return errBER
	}
	return nil
}

// isOneSequence reports whether data is exactly one ASN.1 SEQUENCE. That distinguishes correctly
// decrypted data from the noise that a wrong password yields.
func isOneSequence(data []byte) bool {
	_, rest, err := toDER(data)
	return err == nil && len(rest) == 0 && data[0] == tagSequence
}

// toDER rewrites the first value of ber so that encoding/asn1 can parse it: lengths become definite
// and minimal, and chunked OCTET STRINGs are joined. Windows, NSS and Bouncy Castle write stores
// that need this.
func toDER(ber []byte) (der, rest []byte, err error) {
	d := berDecoder{elementsLeft: maxElements}
	tag, content, rest, err := d.element(ber, 0)
	if err != nil {
		return nil, nil, err
	}
	return appendElement(nil, tag, content), rest, nil
}

type berDecoder struct{ elementsLeft int }

// element returns the tag of the first value, and its content in DER.
func (d *berDecoder) element(ber []byte, depth int) (tag byte, content, rest []byte, err error) {
	d.elementsLeft--
	tag, length, rest, ok := berHeader(ber)
	if !ok || length > len(rest) || depth > maxDepth || d.elementsLeft < 0 {
		return 0, nil, nil, errBER
	}
	indefinite := length < 0
	inner := rest
	if !indefinite {
		inner, rest = rest[:length], rest[length:]
	}
	if tag&constructed == 0 {
		if indefinite {
			return 0, nil, nil, errBER
		}
		return tag, inner, rest, nil
	}
	inPieces := tag == tagOctetString|constructed
	for indefinite || len(inner) > 0 {
		if indefinite && len(inner) >= 2 && inner[0] == 0 && inner[1] == 0 {
			rest = inner[2:]
			break
		}
		childTag, child, next, err := d.element(inner, depth+1)
		switch {
		case err != nil:
			return 0, nil, nil, err
		case !inPieces:
			content = appendElement(content, childTag, child)
		case childTag == tagOctetString:
			content = append(content, child...)
		default:
			return 0, nil, nil, errBER
		}
		inner = next
	}
	if inPieces {
		tag = tagOctetString
	}
	return tag, content, rest, nil
}

// berHeader parses a tag and a length. An indefinite length is returned as -1. Multi-byte tags are
// rejected, because no store uses them.
func berHeader(ber []byte) (tag byte, length int, rest []byte, ok bool) {
	if len(ber) < 2 || ber[0] == 0 || ber[0]&0x1f == 0x1f {
		return 0, 0, nil, false
	}
	tag, first, rest := ber[0], int(ber[1]), ber[2:]
	switch {
	case first < 0x80:
		return tag, first, rest, true
	case first == 0x80:
		return tag, -1, rest, true
	case first-0x80 > len(rest):
		return 0, 0, nil, false
	}
	for _, b := range rest[:first-0x80] {
		length = length<<8 | int(b)
		if length >= MaxBytes {
			return 0, 0, nil, false
		}
	}
	return tag, length, rest[first-0x80:], true
}

func appendElement(der []byte, tag byte, content []byte) []byte {
	der = append(der, tag)
	switch n := len(content); {
	case n < 0x80:
		der = append(der, byte(n))
	case n < 1<<8:
		der = append(der, 0x81, byte(n))
	case n < 1<<16:
		der = append(der, 0x82, byte(n>>8), byte(n))
	default:
		der = append(der, 0x83, byte(n>>16), byte(n>>8), byte(n))
	}
	return append(der, content...)
}
