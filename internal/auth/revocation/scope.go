package revocation

import (
	"crypto/x509"
	"encoding/asn1"
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"
)

// reasons is a set of reasons for a revocation. Bit n is flag n of RFC 5280's ReasonFlags, whose
// flag 0 is unused.
type reasons uint16

const allReasons reasons = 0x1fe

// The GeneralName tags that need special handling.
const (
	tagDirectoryName = der.Tag(0xa4)
	tagURI           = der.Tag(0x86)
)

// name is a GeneralName, such as a URL, that identifies a CRL distribution point.
type name struct {
	kind  der.Tag
	value string
}

func (n name) equal(other name) bool {
	return n == other || n.kind == tagURI && other.kind == tagURI && strings.EqualFold(n.value, other.value)
}

// point is a CRL distribution point that a certificate lists.
type point struct {
	names   []name
	reasons reasons
}

// scope is the issuing distribution point extension of a CRL, with which a CA divides its
// revocations among several CRLs.
type scope struct {
	encoded  string // the raw extension; "" if the CRL covers everything
	names    []name
	reasons  reasons
	indirect bool

	onlyUsers, onlyAuthorities, onlyAttributes bool
}

func (s *scope) read(value cryptobyte.String) bool {
	s.encoded = string(value)
	var fields cryptobyte.String
	return value.ReadASN1(&fields, der.SEQUENCE) &&
		readNames(&fields, &s.names) &&
		readFlag(&fields, 1, &s.onlyUsers) &&
		readFlag(&fields, 2, &s.onlyAuthorities) &&
		readReasons(&fields, 3, &s.reasons) &&
		readFlag(&fields, 4, &s.indirect) &&
		readFlag(&fields, 5, &s.onlyAttributes) &&
		fields.Empty()
}

// covers returns the revocation reasons for which a CRL with this scope would list the certificate.
func (s *scope) covers(c *x509.Certificate) (covered reasons) {
	if s.onlyAttributes || s.onlyUsers && c.IsCA || s.onlyAuthorities && !c.IsCA {
		return 0
	}
	if s.names == nil {
		return s.reasons
	}
	ofIssuer := point{[]name{{tagDirectoryName, string(c.RawIssuer)}}, allReasons}
	for _, p := range append(pointsOf(c), ofIssuer) {
		if slices.ContainsFunc(p.names, func(n name) bool { return slices.ContainsFunc(s.names, n.equal) }) {
			covered |= p.reasons & s.reasons
		}
	}
	return covered
}

// pointsOf returns the CRL distribution points of a certificate. It parses them itself, because
// crypto/x509 omits their reasons and non-URI names.
func pointsOf(c *x509.Certificate) []point {
	for _, e := range c.Extensions {
		if e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 31}) {
			return parsePoints(e.Value)
		}
	}
	return nil
}

// parsePoints parses the cRLDistributionPoints extension. It skips malformed points, so they cannot
// make any CRL apply.
func parsePoints(value cryptobyte.String) (points []point) {
	var all, fields cryptobyte.String
	if !value.ReadASN1(&all, der.SEQUENCE) {
		return nil
	}
	for all.ReadASN1(&fields, der.SEQUENCE) {
		p := point{reasons: allReasons}
		if readNames(&fields, &p.names) && readReasons(&fields, 1, &p.reasons) {
			points = append(points, p)
		}
	}
	return points
}

// readNames parses an optional DistributionPointName (RFC 5280), appends its names to *names, and
// reports whether it was well-formed. A name that is relative to the CRL's issuer is appended as it
// is, without being resolved.
func readNames(fields *cryptobyte.String, names *[]name) bool {
	first := der.Tag(0).Constructed().ContextSpecific()
	if !fields.PeekASN1Tag(first) {
		return true
	}
	var choice cryptobyte.String
	if !fields.ReadASN1(&choice, first) || choice.PeekASN1Tag(first) && !choice.ReadASN1(&choice, first) {
		return false
	}
	for !choice.Empty() {
		var value cryptobyte.String
		var kind der.Tag
		if !choice.ReadAnyASN1(&value, &kind) {
			return false
		}
		*names = append(*names, name{kind, string(value)})
	}
	return len(*names) > 0
}

func readFlag(fields *cryptobyte.String, tag der.Tag, flag *bool) bool {
	var value cryptobyte.String
	var present bool
	if !fields.ReadOptionalASN1(&value, &present, tag.ContextSpecific()) || present && len(value) != 1 {
		return false
	}
	*flag = present && value[0] != 0
	return true
}

func readReasons(fields *cryptobyte.String, tag der.Tag, set *reasons) bool {
	if !fields.PeekASN1Tag(tag.ContextSpecific()) {
		return true
	}
	var value cryptobyte.String
	var unusedBits uint8
	if !fields.ReadASN1(&value, tag.ContextSpecific()) || !value.ReadUint8(&unusedBits) {
		return false
	}
	flags := asn1.BitString{Bytes: value, BitLength: 8*len(value) - int(unusedBits)}
	*set = 0
	for flag := 1; flag <= 8; flag++ {
		*set |= reasons(flags.At(flag)) << flag
	}
	return true
}
