package keystore

import (
	"crypto/hmac"
	"crypto/x509/pkix"
	"fmt"
	"hash"
)

const oidPBMAC1 = "1.2.840.113549.1.5.14"

// These limit the size of a PBMAC1 key (RFC 9579). With a key below the minimum, a MAC could be
// forged without the password.
const (
	minMACKeyBytes = 20
	maxMACKeyBytes = 64
)

type macData struct {
	MAC struct {
		Algorithm pkix.AlgorithmIdentifier
		Sum       []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

// checkMAC checks that the content of a PKCS12 store was written by somebody who knew the password.
func (r *reader) checkMAC(der, content []byte) error {
	var data macData
	if err := unmarshalBER(der, &data); err != nil {
		return err
	}
	for _, password := range spellings(r.Password) {
		mac, err := r.newMAC(data, password)
		if err != nil {
			return err
		}
		if hmac.Equal(hashOf(mac, content), data.MAC.Sum) {
			return nil
		}
	}
	return ErrPassword
}

func (r *reader) newMAC(data macData, password string) (hash.Hash, error) {
	oid := data.MAC.Algorithm.Algorithm.String()
	if oid == oidPBMAC1 {
		return r.newPBMAC1(data.MAC.Algorithm.Parameters.FullBytes, password)
	}
	newHash := hashByOID(oid)
	if newHash == nil {
		return nil, unsupportedError(fmt.Sprintf("its MAC has the hash %s, which is not supported", oid))
	}
	if err := r.spend(data.Iterations); err != nil {
		return nil, err
	}
	return hmac.New(newHash, derivePKCS12(newHash, purposeMAC, password, data.Salt, data.Iterations, newHash().Size())), nil
}

func (r *reader) newPBMAC1(der []byte, password string) (hash.Hash, error) {
	var (
		parameters struct{ KDF, MAC pkix.AlgorithmIdentifier }
		kdf        pbkdf2Parameters
	)
	if err := unmarshalBER(der, &parameters); err != nil {
		return nil, err
	}
	newHash := hashOfHMAC(parameters.MAC.Algorithm.String())
	if newHash == nil || parameters.KDF.Algorithm.String() != oidPBKDF2 {
		return nil, unsupportedError(fmt.Sprintf("its MAC has the algorithms %s and %s, which are not supported",
			parameters.KDF.Algorithm, parameters.MAC.Algorithm))
	}
	if err := unmarshalBER(parameters.KDF.Parameters.FullBytes, &kdf); err != nil {
		return nil, err
	}
	if kdf.KeyBytes < minMACKeyBytes || kdf.KeyBytes > maxMACKeyBytes {
		return nil, fmt.Errorf("its MAC has a key of %d bytes, but must have %d to %d", kdf.KeyBytes, minMACKeyBytes, maxMACKeyBytes)
	}
	key, err := r.derivePBKDF2(kdf, password, kdf.KeyBytes)
	if err != nil {
		return nil, err
	}
	return hmac.New(newHash, key), nil
}
