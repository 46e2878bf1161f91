package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"gregor/internal/auth/revocation"
	"gregor/internal/base/neterr"
	"gregor/internal/base/words"
)

// maxDetail limits the text that a peer can put into an error through its certificate.
const maxDetail = 500

// refusal is an error that explains why a handshake with a peer was refused.
type refusal struct {
	reason string // the cause and advice; contains no text that the peer controls
	detail string
	cause  error
}

func refuse(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, detail: words.Printable(fmt.Sprintf(format, args...), maxDetail)}
}

func refuseCertificate(c *x509.Certificate, reason string) *refusal {
	return refuse(reason, "%s", shortName(c.RawSubject))
}

// errDates marks a refusal of a certificate that has expired or is not valid yet.
var errDates = errors.New("a certificate is not valid now")

func refuseDates(c *x509.Certificate, what string) *refusal {
	const layout = "2006-01-02 15:04"
	return refuse(what+" has expired or is not valid yet", "%s: it is valid from %s to %s, but not now",
		shortName(c.RawSubject), c.NotBefore.Format(layout), c.NotAfter.Format(layout)).because(errDates)
}

func (r *refusal) because(cause error) *refusal {
	r.cause = cause
	return r
}

func (r *refusal) Error() string { return r.reason + " (" + r.detail + ")" }

// Is and As delegate to r.cause. There is no Unwrap method, because some callers print only the
// innermost error, and would then omit the advice in r.
func (r *refusal) Is(target error) bool { return errors.Is(r.cause, target) }

func (r *refusal) As(target any) bool { return errors.As(r.cause, target) }

// shortName formats a peer's distinguished name for a message, with a bounded length.
func shortName(raw []byte) string {
	if len(raw) > maxNameBytes {
		return fmt.Sprintf("a name of %d bytes", len(raw))
	}
	return words.Printable(DN(raw), maxDetail)
}

// HandshakeError says why a TLS connection to a server was not made.
type HandshakeError struct {
	Host string
	Err  error
}

func (e *HandshakeError) Unwrap() error { return e.Err }

func (e *HandshakeError) Error() string {
	return fmt.Sprintf("TLS handshake with %s failed: %s", e.Host, explain(e.Err))
}

// explain describes a client's handshake error, with advice on how to fix it.
func explain(err error) string {
	switch {
	case errors.As(err, new(*refusal)):
		return err.Error()
	case errors.As(err, new(tls.RecordHeaderError)):
		return "it does not speak TLS at this port; use security.protocol=PLAINTEXT or another port"
	case errors.Is(err, io.EOF), neterr.IsReset(err):
		return "it closed the connection; probably this port does not use TLS: use security.protocol=PLAINTEXT (SASL_PLAINTEXT with a login) or another port"
	case neterr.TLSAlert(err) != nil:
		alert := strings.TrimPrefix(neterr.TLSAlert(err).Error(), "tls: ")
		if strings.Contains(alert, "protocol version") {
			return "it refuses the connection: " + alert + "; compare ssl.enabled.protocols and ssl.protocol with its own"
		}
		return "it refuses the connection: " + alert +
			"; it may want a certificate from ssl.keystore that it trusts, or other ssl.cipher.suites; its log has the cause"
	}
	return err.Error()
}

// IsAlert reports whether the first bytes from a server are a TLS alert, with which it may answer a
// request in plaintext.
func IsAlert(first []byte) bool { return len(first) >= 2 && first[0] == 21 && first[1] == 3 }

// explainAlert adds the likely cause to a server's alert about the client's certificate. An alert
// carries no details, so the cause is inferred from the client's own keys. Other errors are
// returned unchanged.
func explainAlert(err error, keys []tls.Certificate) error {
	if alert := neterr.TLSAlert(err); alert == nil || !strings.Contains(alert.Error(), "certificate") {
		return err
	}
	reason := "the server refuses the client's certificate; it may not trust its authority, and its log has the cause"
	switch {
	case len(keys) == 0:
		reason = "the server requires a certificate; set ssl.keystore.location to one that it trusts"
	case !slices.ContainsFunc(keys, func(pair tls.Certificate) bool { return isValidNow(&pair) }):
		reason = "the server refuses the client's certificate, which has expired or is not valid yet; issue a new one"
	case !slices.ContainsFunc(keys, func(pair tls.Certificate) bool { return !signedWithSHA1(pair) }):
		reason = "the server refuses the client's certificate, probably because it or an intermediate authority is signed with SHA-1, which is " +
			"not secure; issue a new one, or set " + allowSHA1 + "=true on the server"
	}
	return refuse(reason, "%v", err).because(err)
}

// signedWithSHA1 reports whether a chain contains a SHA-1 signature. A root's self-signature is
// ignored, because peers do not verify it.
func signedWithSHA1(pair tls.Certificate) bool {
	return slices.ContainsFunc(pair.Certificate, func(raw []byte) bool {
		c, err := x509.ParseCertificate(raw)
		return err == nil && usesSHA1(c) && nameKey(c.RawIssuer) != nameKey(c.RawSubject)
	})
}

// clientError is the server-side error for a failed handshake with a client.
type clientError struct {
	subject string
	err     error
}

func (e *clientError) Error() string { return e.err.Error() }

func (e *clientError) Unwrap() error { return e.err }

// Subject returns the unverified subject of the client's certificate, or "" if the client sent no
// certificate.
func (e *clientError) Subject() string { return e.subject }

// clientCauses maps substrings of untyped crypto/tls errors to explanations.
var clientCauses = [][2]string{
	{"didn't provide a certificate",
		"it has shown no certificate, but ssl.client.auth is required; give it an ssl.keystore with one of an authority that this listener trusts"},
	{"unsupported versions", "it offers no protocol that this listener allows; compare ssl.enabled.protocols on both sides"},
	{"no cipher suite supported",
		"it offers no cipher suite that this listener allows and has a key for; compare ssl.cipher.suites on both sides"},
	{"no key exchanges", "it offers no key exchange that this listener allows; compare jdk.tls.namedGroups on both sides"},
	{"signature algorithms", "it accepts no signature that the key of this listener may make; add a key of another kind to ssl.keystore"},
	{"failed to parse client certificate", "its certificate cannot be read; issue one that follows RFC 5280"},
	{"unsupported public key", "its certificate has a kind of key that is not supported; issue one with RSA, ECDSA or Ed25519"},
}

// Explanation returns the cause of the failure and advice, as one of a few fixed texts. It returns
// "" if the cause is unknown, for example after a disconnect.
func (e *clientError) Explanation() string {
	const prefix = "TLS handshake with the client failed: "
	if r, ok := errors.AsType[*refusal](e.err); ok {
		return prefix + r.reason
	}
	if errors.As(e.err, new(*revocation.RevokedError)) {
		return prefix + "its certificate is revoked"
	}
	if errors.As(e.err, new(*revocation.UnknownError)) {
		return prefix + "it is not known whether its certificate is revoked"
	}
	for _, cause := range clientCauses {
		if strings.Contains(e.err.Error(), cause[0]) {
			return prefix + cause[1]
		}
	}
	return ""
}
