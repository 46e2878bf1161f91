package tls

import (
	"crypto/tls"
	"fmt"
	"slices"
)

// Go has no setting for the suites of TLS 1.3: its client offers all three, and its server takes the first that it likes. The promise
// that only allowed suites are used rests on checkSuite alone, which ends every other handshake. The rest of this file helps
// handshakes to end well.

var allSuites13 = []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256}

// reservedSuite is a number that no suite will ever have (RFC 8701).
const reservedSuite = 0x0a0a

// checkSuite refuses a connection whose suite of TLS 1.3 is not allowed.
func (p *policy) checkSuite(state *tls.ConnectionState) error {
	if p.suites13 == nil || state.Version != tls.VersionTLS13 || slices.Contains(p.suites13, state.CipherSuite) {
		return nil
	}
	return refuse("it has chosen a cipher suite that ssl.cipher.suites or jdk.tls.disabledAlgorithms does not allow here; set the same suites on both sides",
		"%s", tls.CipherSuiteName(state.CipherSuite))
}

// suiteHints returns the names of application protocols by which a client tells a server of this package which of the suites that it
// must offer it does not want. Kafka and ZooKeeper ignore such names. HTTP servers might not, so they get none.
func (p *policy) suiteHints() (names []string) {
	if p.suites13 == nil || p.role != asClient || p.config.MaxVersion < tls.VersionTLS13 {
		return nil
	}
	for _, id := range allSuites13 {
		if !slices.Contains(p.suites13, id) {
			names = append(names, hintAgainst(id))
		}
	}
	return names
}

func hintAgainst(suite uint16) string { return fmt.Sprintf("gregor-not-%04x", suite) }

// hideSuites overwrites the suites in a ClientHello that either side does not allow. The slice is the one from which Go's server then
// chooses. The handshake is still authenticated as the client sent it, because its hash is made from the bytes of the message.
//
// If the server asks for a second ClientHello, Go compares it with the first. So restore, unless it is nil, should be called when the
// server has chosen. Without that such a handshake fails.
func (p *policy) hideSuites(hello *tls.ClientHelloInfo) (restore func()) {
	if p.suites13 == nil && len(hello.SupportedProtos) == 0 {
		return nil
	}
	offered := hello.CipherSuites
	for _, id := range allSuites13 {
		allowed := p.suites13 == nil || slices.Contains(p.suites13, id)
		at := slices.Index(offered, id)
		if at < 0 || allowed && !slices.Contains(hello.SupportedProtos, hintAgainst(id)) {
			continue
		}
		if restore == nil {
			original := slices.Clone(offered)
			restore = func() { copy(offered, original) }
		}
		offered[at] = reservedSuite
	}
	return restore
}
