package sasl

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"gregor/internal/base/properties"
)

// DIGEST-MD5 (RFC 2831), as ZooKeeper uses it: only to log in, without encryption. Its messages are directives with commas between them:
//
//	realm="zk-sasl-md5",nonce="OA6MG9tEQGm2hh",charset=utf-8,algorithm=md5-sess
//
// The hash is weak by today's standards: anyone who sees a login can guess passwords. Use it over TLS.

// Java's ZooKeeper has these names fixed on both sides.
const (
	digestRealm = "zk-sasl-md5"
	digestURI   = "zookeeper/zk-sasl-md5"
)

// maxDigestBytes is the longest message of DIGEST-MD5.
const maxDigestBytes = 4096

var errDigest = errors.New("not a DIGEST-MD5 message")

// directives reads a message. No directive may be there twice, except realm in a server's challenge, of which the first counts.
func directives(message []byte) (map[string]string, error) {
	if len(message) > maxDigestBytes {
		return nil, fmt.Errorf("%w: it is longer than %d bytes", errDigest, maxDigestBytes)
	}
	values := map[string]string{}
	for rest := digestText(message); ; {
		rest = strings.TrimLeft(rest, ", \t\r\n")
		if rest == "" {
			return values, nil
		}
		name, after, ok := strings.Cut(rest, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		if !ok || name == "" || strings.ContainsAny(name, `", `) {
			return nil, fmt.Errorf("%w: a directive has no name or no value", errDigest)
		}
		value, after, err := directiveValue(strings.TrimLeft(after, " \t\r\n"))
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, name)
		}
		if _, twice := values[name]; !twice {
			values[name] = value
		} else if name != "realm" {
			return nil, fmt.Errorf("%w: %s is there twice", errDigest, name)
		}
		rest = after
	}
}

// directiveValue reads a word, or a text in quotes, and the end of the directive.
func directiveValue(text string) (value, rest string, err error) {
	if !strings.HasPrefix(text, `"`) {
		value, rest, _ = strings.Cut(text, ",")
		return strings.TrimSpace(value), rest, nil
	}
	var b strings.Builder
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			rest = strings.TrimLeft(text[i+1:], " \t\r\n")
			if rest != "" && rest[0] != ',' {
				return "", "", fmt.Errorf("%w: no comma after a directive", errDigest)
			}
			return b.String(), rest, nil
		case '\\':
			i++
			if i == len(text) {
				continue
			}
		}
		b.WriteByte(text[i])
	}
	return "", "", fmt.Errorf("%w: a quote is not closed", errDigest)
}

// digestText reads a message as UTF-8 or, from a client that does not know charset=utf-8, as Latin-1.
func digestText(message []byte) string {
	if utf8.Valid(message) {
		return string(message)
	}
	return properties.DecodeLatin1(message)
}

// latin1 is how names and passwords are hashed: as Latin-1 if that has all their characters, and else as UTF-8.
func latin1(text string) []byte {
	b := make([]byte, 0, len(text))
	for _, r := range text {
		if r > 0xff {
			return []byte(text)
		}
		b = append(b, byte(r))
	}
	return b
}

func quoted(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

// digestLogin has what both sides know after the client's message.
type digestLogin struct {
	user, realm, nonce, cnonce, uri string
	authzid                         string // who the client wants to act as; "" if it does not say
}

// response proves that one knows the password. The client's begins with AUTHENTICATE, the server's with nothing.
func (l digestLogin) response(method, password string) string {
	sum := func(parts ...[]byte) []byte {
		h := md5.New()
		for i, part := range parts {
			if i > 0 {
				h.Write([]byte{':'})
			}
			h.Write(part)
		}
		return h.Sum(nil)
	}
	hexSum := func(parts ...[]byte) []byte { return []byte(hex.EncodeToString(sum(parts...))) }
	session := [][]byte{sum(latin1(l.user), latin1(l.realm), latin1(password)), []byte(l.nonce), []byte(l.cnonce)}
	if l.authzid != "" {
		session = append(session, []byte(l.authzid))
	}
	return string(hexSum(hexSum(session...), []byte(l.nonce), []byte(firstUse), []byte(l.cnonce), []byte("auth"), hexSum([]byte(method), []byte(l.uri))))
}

const (
	digestMethod = "AUTHENTICATE"
	firstUse     = "00000001" // how often the nonce was used
)
