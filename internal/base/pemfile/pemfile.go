// Package pemfile reads PEM as people save and paste it: with any line endings or none, indented,
// or with a byte-order mark. Unlike encoding/pem, it never skips a damaged block in silence.
package pemfile

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/base/charset"
)

// Read returns the blocks of a file. The text between them may be in any encoding of 8 bits, as for
// Java and openssl. A zero byte within the file is an error, because the blocks in a part that is
// UTF-16 would be missed.
func Read(data []byte) ([]Block, error) {
	text := bytes.TrimRight(charset.FollowMark(data), "\x00")
	if _, err := charset.Decode(text); errors.Is(err, charset.ErrZeroByte) {
		return nil, err
	}
	return Parse(string(text)), nil
}

// Contents returns the data of the blocks of a file whose label ends in suffix, except for those
// that are commented out. It fails if one of them is damaged.
func Contents(data []byte, suffix string) (contents [][]byte, err error) {
	blocks, err := Read(data)
	for _, b := range blocks {
		if b.IsCommented || !strings.HasSuffix(b.Label, suffix) {
			continue
		}
		if b.Err != nil {
			return nil, errors.New(b.Damage())
		}
		contents = append(contents, b.Data)
	}
	return contents, err
}

// Authorities returns the certificates of a file. It leaves out those that crypto/x509 cannot
// parse, which the bundles of systems contain, and fails if none is left.
func Authorities(data []byte) (*x509.CertPool, error) {
	contents, err := Contents(data, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, der := range contents {
		if certificate, err := x509.ParseCertificate(der); err == nil {
			pool.AddCert(certificate)
		}
	}
	if pool.Equal(x509.NewCertPool()) {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return pool, nil
}

// Damage says where the block is, and what is wrong with it.
func (b *Block) Damage() string {
	return fmt.Sprintf("the block %s in line %d is damaged: %v", b.Label, b.FirstLine, b.Err)
}
