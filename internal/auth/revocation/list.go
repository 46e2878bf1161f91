package revocation

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash/maphash"
	"math/big"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/pemfile"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"
)

// maxListBytes limits the size of a CRL file or download. A million entries take about 50 MB as
// DER, and 70 MB as PEM.
const maxListBytes = 128 << 20

// The object identifiers of the supported CRL and CRL entry extensions, as DER without tag and
// length.
const (
	oidIssuerAltName     = "\x55\x1d\x12"
	oidNumber            = "\x55\x1d\x14"
	oidReason            = "\x55\x1d\x15"
	oidInvalidityDate    = "\x55\x1d\x18"
	oidDelta             = "\x55\x1d\x1b"
	oidScope             = "\x55\x1d\x1c"
	oidCertificateIssuer = "\x55\x1d\x1d"
	oidAuthorityKey      = "\x55\x1d\x23"
)

var (
	errNoList    = errors.New("it has no revocation list, as PEM or DER")
	errMalformed = errors.New("it is damaged, or is not a revocation list")
)

// list is a parsed CRL. Its signature is verified later, when a peer's chain provides the issuer's
// certificate.
type list struct {
	header *x509.RevocationList // the CRL without its entries
	source string               // the file path or URL
	issuer string               // the issuer's distinguished name, in lower case
	signed []byte
	scope  scope
	delta  bool
	// unsupported, if not empty, names an unsupported feature of this CRL. Such a CRL can prove
	// that a certificate is revoked, but not that it is good.
	unsupported string

	entries cryptobyte.String
	// offsets maps the hash of each serial number to its position in entries. Collisions are
	// resolved by linear probing. The map contains no pointers, so the garbage collector does not
	// scan it.
	offsets map[uint64]uint32
	seed    maphash.Seed

	mu       sync.Mutex
	verified map[string]error // the result of the signature check, by public key
}

// entry is one revoked certificate.
type entry struct {
	serial []byte // the DER integer without tag and length
	at     time.Time
	reason int

	issuer          []byte // in an indirect CRL, the issuer of this and the following entries
	unknownCritical bool
}

// parseLists parses the content of a file with one or more CRLs, as DER or as PEM.
func parseLists(data []byte, source string) ([]*list, error) {
	split := splitPEM
	if isDER(data) {
		split = splitDER
	}
	encoded, err := split(data)
	if err != nil {
		return nil, err
	}
	var lists []*list
	for _, one := range encoded {
		l, err := parseList(one)
		if err != nil {
			return nil, err
		}
		l.source = source
		lists = append(lists, l)
	}
	return lists, nil
}

// isDER reports whether data starts like a DER SEQUENCE: with a long-form length, or with a short
// length and a nested SEQUENCE. Text never starts that way.
func isDER(data []byte) bool {
	return len(data) > 4 && data[0] == 0x30 && (data[1] > 0x80 && data[1] <= 0x84 || data[2] == 0x30 && int(data[1]) == len(data)-2)
}

// isOtherDER reports whether data is DER but not a CRL, for example a certificate, a key or a
// PKCS12 store. A CRL is recognized by its thisUpdate field.
func isOtherDER(data cryptobyte.String) bool {
	var outer, fields cryptobyte.String
	if !data.ReadASN1(&outer, der.SEQUENCE) {
		return false
	}
	hasNames := outer.ReadASN1(&fields, der.SEQUENCE) && fields.SkipOptionalASN1(der.INTEGER) &&
		fields.SkipASN1(der.SEQUENCE) && fields.SkipASN1(der.SEQUENCE)
	return !hasNames || !startsWithTime(fields)
}

func startsWithTime(fields cryptobyte.String) bool {
	return fields.PeekASN1Tag(der.UTCTime) || fields.PeekASN1Tag(der.GeneralizedTime)
}

func splitDER(data []byte) (encoded [][]byte, err error) {
	if isOtherDER(data) {
		return nil, errNoList
	}
	for rest := cryptobyte.String(data); len(bytes.Trim(rest, "\r\n\x00")) > 0; {
		var one cryptobyte.String
		if !rest.ReadASN1Element(&one, der.SEQUENCE) {
			return nil, errMalformed
		}
		encoded = append(encoded, one)
	}
	return encoded, nil
}

// splitPEM decodes the CRL blocks of a file. A block that is commented out counts too, so that no
// certificate is let in by mistake.
func splitPEM(data []byte) (encoded [][]byte, err error) {
	const label = "X509 CRL"
	blocks, err := pemfile.Read(data)
	// A directory may hold other binary files, but a CRL among zero bytes must not be skipped.
	if err != nil && bytes.Contains(bytes.ReplaceAll(data, []byte{0}, nil), []byte(label)) {
		return nil, err
	}
	for _, b := range blocks {
		if b.Label != label {
			continue
		}
		if b.Err != nil {
			return nil, errMalformed
		}
		encoded = append(encoded, b.Data)
	}
	if len(encoded) == 0 {
		return nil, errNoList
	}
	return encoded, nil
}

// parseList parses a DER-encoded CRL. It passes a modified copy to crypto/x509:
//   - The copy has no entries, because crypto/x509 needs several hundred bytes for each. parseList
//     indexes the entries itself.
//   - The copy is labelled as version 2, because crypto/x509 rejects version 1, which openssl
//     writes by default.
func parseList(encoded cryptobyte.String) (*list, error) {
	var outer, signed, fields, algorithm, issuer cryptobyte.String
	if !encoded.ReadASN1(&outer, der.SEQUENCE) || !outer.ReadASN1Element(&signed, der.SEQUENCE) {
		return nil, errMalformed
	}
	l := &list{signed: signed, verified: map[string]error{}}
	var version int
	ok := signed.ReadASN1(&fields, der.SEQUENCE) &&
		(!fields.PeekASN1Tag(der.INTEGER) || fields.ReadASN1Integer(&version) && version <= 1) &&
		fields.ReadASN1Element(&algorithm, der.SEQUENCE) &&
		fields.ReadASN1Element(&issuer, der.SEQUENCE)
	var times []byte
	for ok && startsWithTime(fields) {
		var one cryptobyte.String
		ok = fields.ReadAnyASN1Element(&one, new(der.Tag))
		times = append(times, one...)
	}
	if !ok || !fields.ReadOptionalASN1(&l.entries, nil, der.SEQUENCE) {
		return nil, errMalformed
	}
	var b cryptobyte.Builder
	b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1Int64(1)
			b.AddBytes(bytes.Join([][]byte{algorithm, issuer, times, fields}, nil))
		})
		b.AddBytes(outer)
	})
	var err error
	l.header, err = x509.ParseRevocationList(b.BytesOrPanic())
	if err != nil {
		return nil, fmt.Errorf("%w (%v)", errMalformed, err)
	}
	l.issuer = nameKey(l.header.Issuer)
	if !l.readExtensions() || !l.indexEntries() {
		return nil, errMalformed
	}
	return l, nil
}

// nameKey normalizes a distinguished name for comparison, because a certificate and a CRL may
// encode the same name differently.
func nameKey(name pkix.Name) string { return strings.ToLower(name.String()) }

func (l *list) readExtensions() bool {
	l.scope = scope{reasons: allReasons}
	for _, e := range l.header.Extensions {
		id, err := asn1.Marshal(e.Id)
		if err != nil {
			return false
		}
		switch string(id[2:]) {
		case oidScope:
			if !l.scope.read(e.Value) {
				return false
			}
		case oidDelta:
			l.delta = true
			l.unsupported = "is a delta list, which has only the latest changes"
		case oidNumber, oidAuthorityKey, oidIssuerAltName:
		default:
			if e.Critical {
				l.unsupported = "has the unknown critical extension " + e.Id.String()
			}
		}
	}
	if l.scope.indirect {
		l.unsupported = "is an indirect list, which is not supported"
	}
	return true
}

func (l *list) indexEntries() bool {
	l.offsets, l.seed = map[uint64]uint32{}, maphash.MakeSeed()
	ofThisIssuer := true
	for rest := l.entries; !rest.Empty(); {
		offset := len(l.entries) - len(rest)
		e, ok := readEntry(&rest)
		if !ok {
			return false
		}
		if e.unknownCritical {
			l.unsupported = "has an entry with an unknown critical extension"
		}
		if e.issuer != nil {
			l.unsupported = "is an indirect list, which is not supported"
			ofThisIssuer = bytes.Contains(e.issuer, l.header.RawIssuer)
		}
		if !ofThisIssuer || e.reason == reasonRemoved && l.delta {
			continue
		}
		if slot, _, listed := l.probe(e.serial); !listed {
			l.offsets[slot] = uint32(offset)
		}
	}
	return true
}

// probe finds the entry of a serial number, or else the free slot for it.
func (l *list) probe(serial []byte) (slot uint64, e entry, listed bool) {
	for slot = maphash.Bytes(l.seed, serial); ; slot++ {
		offset, taken := l.offsets[slot]
		if !taken {
			return slot, entry{}, false
		}
		rest := l.entries[offset:]
		e, _ = readEntry(&rest)
		if bytes.Equal(e.serial, serial) {
			return slot, e, true
		}
	}
}

func (l *list) find(serial *big.Int) (e entry, listed bool) {
	var b cryptobyte.Builder
	b.AddASN1BigInt(serial)
	encoded := cryptobyte.String(b.BytesOrPanic())
	var content []byte
	encoded.ReadASN1Bytes(&content, der.INTEGER)
	_, e, listed = l.probe(content)
	return e, listed
}

func readEntry(entries *cryptobyte.String) (e entry, ok bool) {
	var fields, extensions cryptobyte.String
	if !entries.ReadASN1(&fields, der.SEQUENCE) || !fields.ReadASN1Bytes(&e.serial, der.INTEGER) {
		return e, false
	}
	// Some CAs pad serial numbers with leading zeros, although DER forbids it. Strip them, or a
	// lookup would miss the revoked certificate.
	for len(e.serial) > 1 && e.serial[0] == 0 && e.serial[1] < 0x80 {
		e.serial = e.serial[1:]
	}
	if fields.PeekASN1Tag(der.UTCTime) {
		ok = fields.ReadASN1UTCTime(&e.at)
	} else {
		ok = fields.ReadASN1GeneralizedTime(&e.at)
	}
	ok = ok && fields.ReadOptionalASN1(&extensions, nil, der.SEQUENCE)
	for ok && !extensions.Empty() {
		ok = e.readExtension(&extensions)
	}
	return e, ok
}

func (e *entry) readExtension(extensions *cryptobyte.String) bool {
	var fields, id, value cryptobyte.String
	critical := false
	ok := extensions.ReadASN1(&fields, der.SEQUENCE) &&
		fields.ReadASN1(&id, der.OBJECT_IDENTIFIER) &&
		(!fields.PeekASN1Tag(der.BOOLEAN) || fields.ReadASN1Boolean(&critical)) &&
		fields.ReadASN1(&value, der.OCTET_STRING)
	if !ok {
		return false
	}
	switch string(id) {
	case oidReason:
		return value.ReadASN1Enum(&e.reason)
	case oidCertificateIssuer:
		e.issuer = value
	case oidInvalidityDate:
	default:
		e.unknownCritical = e.unknownCritical || critical
	}
	return true
}

// checkSignature verifies the CRL's signature. It caches the result by public key, because
// verification hashes the whole CRL. The cache stays small: callers pass only verified CA
// certificates whose name matches the CRL's issuer.
func (l *list) checkSignature(issuer *x509.Certificate) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err, known := l.verified[string(issuer.RawSubjectPublicKeyInfo)]
	if !known {
		err = issuer.CheckSignature(l.header.SignatureAlgorithm, l.signed, l.header.Signature)
		l.verified[string(issuer.RawSubjectPublicKeyInfo)] = err
	}
	return err
}

// checkTime returns an error if the CRL is not valid at the given time.
func (l *list) checkTime(now time.Time) error {
	switch next := l.header.NextUpdate; {
	case l.postdated(now):
		return fmt.Errorf("is not valid before %s", formatTime(l.header.ThisUpdate))
	case next.IsZero():
		return errors.New("does not say until when it is valid")
	case now.After(next.Add(clockSkew)):
		return fmt.Errorf("has expired at %s", formatTime(next))
	}
	return nil
}

func (l *list) postdated(now time.Time) bool { return l.header.ThisUpdate.After(now.Add(clockSkew)) }

// sizeBytes estimates the memory that the CRL uses.
func (l *list) sizeBytes() int { return len(l.signed) + 2*len(l.header.Raw) + 32*len(l.offsets) }
