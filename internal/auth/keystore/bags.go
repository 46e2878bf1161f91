package keystore

import (
	"bytes"
	"cmp"
	"encoding/asn1"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/pemfile"
)

const (
	oidPlainKeyBag    = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertificateBag = "1.2.840.113549.1.12.10.1.3"
	oidSecretBag      = "1.2.840.113549.1.12.10.1.5"

	oidFriendlyName = "1.2.840.113549.1.9.20"
	oidLocalKeyID   = "1.2.840.113549.1.9.21"
	oidJavaTrust    = "2.16.840.1.113894.746875.1.1" // Java's mark of a trusted certificate
)

// maxKeys limits the number of private keys in a store, because each key is compared with all
// certificates.
const maxKeys = 1000

type safeBag struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0"`
	Attributes []struct {
		Type   asn1.ObjectIdentifier
		Values asn1.RawValue
	} `asn1:"set,optional"`
}

// labels are the PKCS12 bag attributes that Java uses.
type labels struct {
	alias   string
	keyID   []byte
	trusted bool
}

func (bag safeBag) labels() (l labels, err error) {
	for _, attribute := range bag.Attributes {
		switch attribute.Type.String() {
		case oidFriendlyName:
			err = unmarshalBER(attribute.Values.Bytes, &l.alias)
		case oidLocalKeyID:
			err = unmarshalBER(attribute.Values.Bytes, &l.keyID)
		case oidJavaTrust:
			l.trusted = true
		}
		if err != nil {
			return l, err
		}
	}
	l.alias = strings.ToLower(l.alias)
	return l, nil
}

// bagReader converts PKCS12 bags into store entries by Java's rules. These rules determine which
// certificate belongs to a key, and therefore which certificates a trust store trusts.
type bagReader struct {
	*reader
	named        aliases
	unnamed      int // number of entries without an alias, which are numbered instead
	shrouded     int // number of encrypted private keys read so far
	keys         []labeled[keyEntry]
	unmarked     []labeled[certificate]
	certificates []*certificate
}

type labeled[T any] struct {
	labels
	value *T
}

// implicitKeyID is the default for localKeyID, the PKCS12 attribute that pairs a key with its
// certificate. Two entries get the default if they have no id, and are thereby paired:
//   - the store's first key
//   - the first certificate in a later "safe", which is a container of entries
const implicitKeyID = "01"

func (b *bagReader) readSafe(data []byte) error {
	var bags []safeBag
	if err := unmarshalBER(data, &bags); err != nil {
		return err
	}
	for i, bag := range bags {
		l, err := bag.labels()
		if err != nil {
			return err
		}
		switch kind := bag.Type.String(); kind {
		case oidShroudedKeyBag, oidPlainKeyBag:
			err = b.addKey(bag.Value.Bytes, l, kind == oidPlainKeyBag)
		case oidCertificateBag:
			err = b.addCertificate(bag.Value.Bytes, l, i == 0)
		case oidSecretBag:
			b.named.put(b.reader, b.aliasOf(l), aliasEntry{})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bagReader) aliasOf(l labels) string {
	if l.alias != "" {
		return l.alias
	}
	b.unnamed++
	return strconv.Itoa(b.unnamed)
}

func (b *bagReader) addKey(data []byte, l labels, plain bool) error {
	if len(b.keys) == maxKeys {
		return fmt.Errorf("it holds more than %d private keys", maxKeys)
	}
	key := &keyEntry{alias: l.alias, key: pemfile.Block{Data: data}, unknownToJava: plain}
	if !plain {
		b.shrouded++
		if l.keyID == nil && b.shrouded > 1 {
			b.warn("a private key without a localKeyID is left out, as in Java")
			return nil
		}
		if l.keyID == nil {
			l.keyID = []byte(implicitKeyID)
		}
		key.alias = b.aliasOf(l)
		l.alias = key.alias
		b.named.put(b.reader, key.alias, aliasEntry{key: key})
	}
	b.keys = append(b.keys, labeled[keyEntry]{l, key})
	return nil
}

func (b *bagReader) addCertificate(data []byte, l labels, firstOfSafe bool) error {
	var bag struct {
		Type        asn1.ObjectIdentifier
		Certificate []byte `asn1:"explicit,tag:0"`
	}
	if err := unmarshalBER(data, &bag); err != nil {
		return err
	}
	c, _, err := readCertificate(bag.Certificate)
	if err != nil {
		return err
	}
	b.certificates = append(b.certificates, c)
	if l.trusted {
		b.named.put(b.reader, b.aliasOf(l), aliasEntry{trusted: c})
		return nil
	}
	if l.keyID == nil && firstOfSafe && b.shrouded == 1 {
		l.keyID = []byte(implicitKeyID)
	}
	b.unmarked = append(b.unmarked, labeled[certificate]{l, c})
	return nil
}

// ownCertificate returns the certificate that belongs to a key. It prefers a match of both id and
// alias, then the last match by id, and then the last match by alias.
func (b *bagReader) ownCertificate(key labels) *certificate {
	var byID, byAlias *certificate
	for _, c := range b.unmarked {
		sameID := key.keyID != nil && c.keyID != nil && bytes.Equal(key.keyID, c.keyID)
		sameAlias := key.alias != "" && key.alias == c.alias
		switch {
		case sameID && sameAlias:
			return c.value
		case sameID:
			byID = c.value
		case sameAlias:
			byAlias = c.value
		}
	}
	return cmp.Or(byID, byAlias)
}

func (b *bagReader) entries() *entries {
	var plain []keyEntry
	for _, key := range b.keys {
		key.value.own = b.ownCertificate(key.labels)
		key.value.certificates = b.certificates
		if key.value.unknownToJava {
			plain = append(plain, *key.value)
		}
	}
	all := b.named.entries()
	all.keys = append(all.keys, plain...)
	for _, c := range b.unmarked {
		all.unmarked = append(all.unmarked, c.value)
	}
	return all
}
