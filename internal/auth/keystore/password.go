package keystore

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gregor/internal/base/properties"
)

// spellings are the passwords that the text of a setting may stand for, the most likely first:
//
//   - without blanks and line ends around it, because Kafka trims every value;
//   - as it is, for a store whose password really has them;
//   - each with one letter for each byte of its UTF-8. Kafka reads a properties file as ISO 8859-1, and openssl 1.0 and some
//     libraries make the same of a password when they write a store;
//   - with only seven bits of each byte, which is what Java 25 gives to the old ciphers of PKCS12.
//
// An empty password has two forms in PKCS12, with and without a terminator. A zero byte stands for the second, as in Java.
func spellings(password string) []string {
	trimmed := strings.TrimFunc(password, func(r rune) bool { return r <= ' ' })
	var all []string
	latin1 := properties.DecodeLatin1[string]
	for _, p := range []string{trimmed, password, latin1(trimmed), latin1(password), sevenBits(trimmed)} {
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	if trimmed == "" {
		all = append(all, "\x00")
	}
	return all
}

// keyPasswords are the passwords to try for a private key.
func (r *reader) keyPasswords() []string {
	switch {
	case r.form == formPEM:
		return spellings(r.KeyPassword)
	case r.KeyPassword == "":
		return spellings(r.Password)
	case r.form == formPKCS12:
		// keytool ignores -keypass for PKCS12, so people set a key password that the key does not have.
		return append(spellings(r.KeyPassword), spellings(r.Password)...)
	}
	return spellings(r.KeyPassword)
}

func sevenBits(text string) string {
	out := []byte(text)
	for i := range out {
		out[i] &= 0x7f
	}
	return string(out)
}

// utf16Bytes is a password as Java has it, high bytes first. Text that is not UTF-8 is ISO 8859-1.
func utf16Bytes(password string) []byte {
	if !utf8.ValidString(password) {
		password = properties.DecodeLatin1(password)
	}
	var out []byte
	for _, unit := range utf16.Encode([]rune(password)) {
		out = binary.BigEndian.AppendUint16(out, unit)
	}
	return out
}

// pkcs12Bytes is a password as PKCS12 has it (RFC 7292, B.1).
func pkcs12Bytes(password string) []byte {
	if password == "\x00" {
		return nil
	}
	return append(utf16Bytes(password), 0, 0)
}
