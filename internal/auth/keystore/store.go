package keystore

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/pemfile"
	"gregor/internal/base/userfile"
)

// MaxBytes limits the size of a store. For comparison, all public CAs together take less than half
// a megabyte.
const MaxBytes = 8 << 20

// ErrPassword is returned if the password of a store or private key is wrong.
var ErrPassword = errors.New("wrong password")

// Store is a key store or a trust store, as its settings describe it.
type Store struct {
	Type        string // JKS, JCEKS, PKCS12 or PEM (case-insensitive); "" accepts any format
	Path        string
	Password    string // the store's password, untrimmed; "" if there is none
	KeyPassword string // password of the private keys; "" means the same as Password

	// Certificates and PrivateKey are PEM text. They are used if Path is empty.
	Certificates string
	PrivateKey   string

	Names Names
}

// Names contains the setting names to use in error messages, such as ssl.keystore.type.
type Names struct {
	Type, Password, KeyPassword string
}

// The supported store formats.
const (
	formJKS    = "JKS"
	formJCEKS  = "JCEKS"
	formPKCS12 = "PKCS12"
	formPEM    = "PEM"
)

// entries is the parsed content of a store. The private keys are still encrypted.
type entries struct {
	keys    []keyEntry
	trusted []*certificate
	// unmarked are the certificates of a PKCS12 store that lack Java's trusted-certificate
	// attribute.
	unmarked []*certificate
	// locked says that a part of a PKCS12 store was skipped, because no password was given.
	locked bool
}

// keyEntry is a private key and its certificates.
type keyEntry struct {
	alias string
	key   pemfile.Block // from a JKS or PKCS12 store, only Data is set
	// own is the certificate that the store assigns to the key. It is nil if the store assigns
	// none.
	own *certificate
	// certificates are the certificates from which the key's certificate chain is built.
	certificates []*certificate
	// unknownToJava marks an unencrypted key in a PKCS12 store, which Java ignores.
	unknownToJava bool
}

// reader holds the state for reading a store once.
type reader struct {
	Store
	wantsKeys bool
	form      string
	warnings  []string
	// iterationsLeft limits the work of deriving keys from passwords.
	iterationsLeft int
	// needsLegacy says that the store has a cipher which openssl 3 reads only with -legacy.
	needsLegacy bool
}

func (s Store) reader(wantsKeys bool) *reader {
	return &reader{Store: s, wantsKeys: wantsKeys, iterationsLeft: maxIterationsOfStore}
}

func (r *reader) warn(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

// read parses the store's file, or the inline PEM text if there is no file.
func (r *reader) read() (*entries, error) {
	switch strings.ToUpper(r.Type) {
	case "BCFKS":
		return nil, r.refuseBCFKS()
	case "PKCS11":
		return nil, fmt.Errorf("%s=PKCS11 is not supported: keys in a hardware module cannot be used; use a file of the type PKCS12 or PEM",
			r.Names.Type)
	}
	if r.Path == "" {
		if len(r.Certificates)+len(r.PrivateKey) > MaxBytes {
			return nil, fmt.Errorf("the text is larger than %d bytes", MaxBytes)
		}
		r.form = formPEM
		return r.pemEntries(pemfile.Parse(r.Certificates), pemfile.Parse(r.PrivateKey))
	}
	data, err := userfile.ReadRegular(r.Path, MaxBytes)
	if err != nil {
		return nil, err
	}
	return r.parse(data)
}

// parse parses the content of a store file. It detects the format from the content, because Java
// opens both JKS and PKCS12 files under either type setting.
func (r *reader) parse(data []byte) (*entries, error) {
	var blocks []pemfile.Block
	switch {
	case len(data) == 0:
		return nil, errors.New("the file is empty")
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		r.form = formJKS
	case bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		r.form = formJCEKS
	case beginsAsPKCS12(data):
		r.form = formPKCS12
	default:
		r.form = formPEM
		var notText error
		blocks, notText = pemfile.Read(data)
		if len(blocks) == 0 {
			return nil, r.refuseUnknownForm(data, notText)
		}
	}
	kind := strings.ToUpper(r.Type)
	if kind != "" && (kind == formPEM) != (r.form == formPEM) {
		return nil, fmt.Errorf("it is a %s file, but %s is %s; set that to %s", r.form, r.Names.Type, r.Type, r.form)
	}
	if !slices.Contains([]string{"", formJKS, "CASEEXACTJKS", formJCEKS, formPKCS12, formPEM}, kind) {
		r.warn("the type %q is not known, so the format is detected from the content; set %s=%s", r.Type, r.Names.Type, r.form)
	}
	switch r.form {
	case formPEM:
		return r.pemEntries(blocks, blocks)
	case formPKCS12:
		return r.pkcs12Entries(data)
	}
	return r.jksEntries(data)
}

// refuseUnknownForm returns the error for a file that is not a store. It recognizes common
// mistakes, such as a DER certificate, and suggests a conversion.
func (r *reader) refuseUnknownForm(data []byte, notText error) error {
	if _, err := x509.ParseCertificate(data); err == nil {
		return r.convertToPEM("it is a certificate in DER form, not a store", "openssl x509 -inform DER -in %s -out %s")
	}
	if _, err := pkcs7Certificates(data); err == nil {
		return r.convertToPEM("it is a PKCS7 file in DER form, not a store", "openssl pkcs7 -inform DER -print_certs -in %s -out %s")
	}
	if isBCFKS(data) {
		return r.refuseBCFKS()
	}
	if bytes.HasPrefix(data, []byte("/u3+7Q")) || bytes.HasPrefix(data, []byte("MII")) {
		return r.convert("it is base64 text, as in a secret of Kubernetes", filepath.Ext(r.Path), "", "base64 -d <%s >%s")
	}
	if notText != nil {
		return fmt.Errorf("it is neither a JKS, a PKCS12 nor a PEM file (as PEM: %w)", notText)
	}
	return errors.New("it is neither a JKS, a PKCS12 nor a PEM file")
}
