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

// DIGEST-MD5 (RFC 2831), as ZooKeeper uses it: only to log in, without encryption. Its messages are
// directives with commas between them:
//
//	realm="zk-sasl-md5",nonce="OA6MG9tEQGm2hh",charset=utf-8,algorithm=md5-sess
//
// The hash is weak by today's standards: anyone who sees a login can guess passwords. Use it over
// TLS.

// The realm and URI that Apache ZooKeeper hard-codes in both client and server.
const (
	digestRealm = "zk-sasl-md5"
	digestURI   = "zookeeper/zk-sasl-md5"
)

// maxDigestBytes is the longest message of DIGEST-MD5.
const maxDigestBytes = 4096

var errDigest = errors.New("not a DIGEST-MD5 message")

// directives parses a DIGEST-MD5 message. Duplicate directives are an error, except for realm,
// whose first value is used.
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

// directiveValue parses a quoted or unquoted value, and returns the rest of the message.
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

// digestText reads a message as UTF-8 or, from a client that does not know charset=utf-8, as
// Latin-1.
func digestText(message []byte) string {
	if utf8.Valid(message) {
		return string(message)
	}
	return properties.DecodeLatin1(message)
}

// latin1 encodes a name or password for hashing: as Latin-1 if all its characters fit, and
// otherwise as UTF-8.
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

// digestLogin contains the values from which both sides compute their proofs.
type digestLogin struct {
	user, realm, nonce, cnonce, uri string
	authzid                         string // the authorization id that the client requests, or ""
}

// response computes the proof of the password. method is "AUTHENTICATE" for the client's proof, and
// "" for the server's proof.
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
	return string(hexSum(hexSum(session...), []byte(l.nonce), []byte(firstUse),
		[]byte(l.cnonce), []byte("auth"), hexSum([]byte(method), []byte(l.uri))))
}

const (
	digestMethod = "AUTHENTICATE"
	firstUse     = "00000001" // the nonce count; each nonce is used only once
)
