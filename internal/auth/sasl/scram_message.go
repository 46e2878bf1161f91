package sasl

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// A SCRAM message is a comma-separated list of attributes, such as "n=user,r=nonce". The standard
// attributes come in a fixed order, and extensions may follow.

var errMessage = errors.New("not a SCRAM message")

// attributes parses the leading attributes of a SCRAM message, one for each letter in names. more
// is the rest of the message.
func attributes(message, names string) (values []string, more string, err error) {
	for _, name := range names {
		var attribute string
		attribute, message, _ = strings.Cut(message, ",")
		value, ok := strings.CutPrefix(attribute, string(name)+"=")
		if !ok || value == "" {
			return nil, "", fmt.Errorf("%w: no attribute %q where there should be one", errMessage, string(name))
		}
		values = append(values, value)
	}
	return values, message, nil
}

// saslName escapes commas and equals signs in a user name.
func saslName(user string) string { return strings.NewReplacer("=", "=3D", ",", "=2C").Replace(user) }

// userName unescapes a user name from a SCRAM message: =2C becomes a comma, and =3D an equals sign.
func userName(name string) (string, error) {
	var b strings.Builder
	for rest := name; rest != ""; {
		plain, after, escaped := strings.Cut(rest, "=")
		b.WriteString(plain)
		if !escaped {
			break
		}
		switch {
		case strings.HasPrefix(after, "3D"):
			b.WriteByte('=')
		case strings.HasPrefix(after, "2C"):
			b.WriteByte(',')
		default:
			return "", fmt.Errorf("%w: an equals sign in a name is not written as =3D", errMessage)
		}
		rest = after[2:]
	}
	return b.String(), nil
}

func checkText(message []byte) error {
	if !utf8.Valid(message) || strings.IndexByte(string(message), 0) >= 0 {
		return fmt.Errorf("%w: it is not text", errMessage)
	}
	return nil
}

// isNonce reports whether a text may be a nonce: printable ASCII without commas.
func isNonce(s string) bool {
	for _, c := range []byte(s) {
		if c < '!' || c > '~' || c == ',' {
			return false
		}
	}
	return s != ""
}

func decode64(text string) ([]byte, error) {
	b, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || strings.ContainsAny(text, "\r\n") { // the decoder would silently skip line breaks
		return nil, fmt.Errorf("%w: an attribute is not base64", errMessage)
	}
	return b, nil
}

func encode64(b []byte) string { return base64.StdEncoding.EncodeToString(b) }
