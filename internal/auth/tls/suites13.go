package tls

import (
	"crypto/tls"
	"fmt"
	"slices"
)

// crypto/tls cannot restrict the TLS 1.3 cipher suites: its client offers all three, and its server
// picks by its own preference. Only checkSuite enforces the restriction, by failing a handshake
// that has chosen a forbidden suite. The rest of this file steers handshakes towards an allowed
// suite.

var allSuites13 = []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256}

// reservedSuite is a GREASE value, which is never assigned to a real cipher suite (RFC 8701).
const reservedSuite = 0x0a0a

// checkSuite refuses a connection whose suite of TLS 1.3 is not allowed.
func (p *policy) checkSuite(state *tls.ConnectionState) error {
	if p.suites13 == nil || state.Version != tls.VersionTLS13 || slices.Contains(p.suites13, state.CipherSuite) {
		return nil
	}
	return refuse(
		"it has chosen a cipher suite that ssl.cipher.suites or jdk.tls.disabledAlgorithms does not allow here; set the same suites on both sides",
		"%s", tls.CipherSuiteName(state.CipherSuite))
}

// suiteHints returns ALPN protocol names that tell a gregor server which TLS 1.3 suites this client
// forbids, although crypto/tls offers them. Kafka and ZooKeeper ignore unknown ALPN names. HTTP
// servers might not, so they get no hints.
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

// hideSuites overwrites the TLS 1.3 suites in hello that either side forbids. crypto/tls then
// chooses from the same slice. The handshake stays valid, because the transcript hash is computed
// from the original message bytes.
//
// If restore is not nil, call it once the server has chosen a suite. Otherwise a handshake with a
// HelloRetryRequest fails, because crypto/tls compares the second ClientHello with the first.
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
