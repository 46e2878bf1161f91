package keystore

import (
	"bytes"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
)

const (
	oidData          = "1.2.840.113549.1.7.1"
	oidSignedData    = "1.2.840.113549.1.7.2"
	oidEncryptedData = "1.2.840.113549.1.7.6"
)

// pfx is a PKCS12 file (RFC 7292).
type pfx struct {
	Version int
	Content contentInfo
	MAC     asn1.RawValue `asn1:"optional"`
}

type contentInfo struct {
	Type    asn1.ObjectIdentifier
	Content asn1.RawValue `asn1:"tag:0"`
}

type encryptedData struct {
	Version int
	Content struct {
		Type      asn1.ObjectIdentifier
		Algorithm pkix.AlgorithmIdentifier
		Data      asn1.RawValue `asn1:"tag:0"`
	}
}

// beginsAsPKCS12 reports whether data starts like a PKCS12 file: with an ASN.1 SEQUENCE whose first
// element is the version, 3.
func beginsAsPKCS12(data []byte) bool {
	tag, _, rest, ok := berHeader(data)
	return ok && tag == tagSequence && bytes.HasPrefix(rest, []byte{2, 1, 3})
}

// isBCFKS reports whether data has the structure of a Bouncy Castle BCFKS store: encrypted entries,
// followed by a MAC with its parameters.
func isBCFKS(data []byte) bool {
	var store struct {
		Entries encryptedKey
		Check   struct{ MAC, KDF pkix.AlgorithmIdentifier }
	}
	return unmarshalBER(data, &store) == nil
}

func (r *reader) pkcs12Entries(data []byte) (*entries, error) {
	all, err := r.readPKCS12(data)
	switch {
	case errors.Is(err, errBER), errors.Is(err, errNoCertificate):
		return nil, errDamagedStore
	case errors.Is(err, ErrPassword):
		return nil, r.wrongStorePassword()
	}
	return all, r.withConversion(err)
}

func (r *reader) readPKCS12(data []byte) (*entries, error) {
	var file pfx
	if err := unmarshalBER(data, &file); err != nil {
		return nil, err
	}
	if file.Content.Type.String() != oidData {
		return nil, errors.New("it is protected by a public key instead of a password, which Java does not read either")
	}
	var content []byte
	if err := unmarshalBER(file.Content.Content.Bytes, &content); err != nil {
		return nil, err
	}
	// Like Java, skip the integrity check if no password is set.
	if file.MAC.FullBytes != nil && r.Password != "" {
		if err := r.checkMAC(file.MAC.FullBytes, content); err != nil {
			return nil, err
		}
	}
	var safes []contentInfo
	if err := unmarshalBER(content, &safes); err != nil {
		return nil, err
	}
	bags := bagReader{reader: r}
	locked := false
	for _, safe := range safes {
		plain, err := r.openSafe(safe)
		if errors.Is(err, ErrPassword) && r.Password == "" {
			locked = true
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := bags.readSafe(plain); err != nil {
			return nil, err
		}
	}
	all := bags.entries()
	all.locked = locked
	return all, nil
}

// openSafe returns the encoded bags of one safe of a PKCS12 store, and decrypts them if necessary.
func (r *reader) openSafe(safe contentInfo) (plain []byte, err error) {
	if safe.Type.String() == oidData {
		err = unmarshalBER(safe.Content.Bytes, &plain)
		return plain, err
	}
	if safe.Type.String() != oidEncryptedData {
		return nil, errors.New("a part of it is protected by a public key instead of a password, which Java does not read either")
	}
	var encrypted encryptedData
	if err := unmarshalBER(safe.Content.Bytes, &encrypted); err != nil {
		return nil, err
	}
	data := encrypted.Content.Data.Bytes
	// The data may be a chunked OCTET STRING with an implicit tag. Join the chunks.
	if encrypted.Content.Data.IsCompound {
		if err := unmarshalBER(appendElement(nil, tagOctetString|constructed, data), &data); err != nil {
			return nil, err
		}
	}
	return r.decrypt(encrypted.Content.Algorithm, data, spellings(r.Password))
}
