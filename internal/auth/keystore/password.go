package keystore

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"gregor/internal/base/properties"
)

// spellings returns the variants of a configured password to try, the most likely first:
//   - trimmed of white space, because Kafka trims every value;
//   - unchanged, for a password that really begins or ends with white space;
//   - both of these with their UTF-8 bytes read as Latin-1. Kafka reads properties files that way,
//     and openssl 1.0 and some libraries treat passwords that way when they write a store;
//   - with the high bit of each byte cleared, as Java 25 does for the old PKCS12 ciphers.
//
// PKCS12 has two encodings of the empty password, with and without a terminator. As in Java, "\x00"
// stands for the second.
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
		// Also try the store's password. keytool ignores -keypass for PKCS12, so users often
		// configure a key password that was never applied.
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

// utf16Bytes encodes a password as big-endian UTF-16, as Java does. A password that is not valid
// UTF-8 is read as Latin-1.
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

// pkcs12Bytes encodes a password for the PKCS12 key derivation (RFC 7292, B.1).
func pkcs12Bytes(password string) []byte {
	if password == "\x00" {
		return nil
	}
	return append(utf16Bytes(password), 0, 0)
}
