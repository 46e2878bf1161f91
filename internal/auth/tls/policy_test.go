package tls

import (
	"crypto/elliptic"
	"crypto/mldsa"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"strings"
	"testing"

	"gregor/test/kit"
)

const (
	disabledInTLS = "jdk.tls.disabledAlgorithms"
	aes256        = "TLS_AES_256_GCM_SHA384"
	aes256In12    = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"

	defaultsOfJDK25 = "SSLv3, TLSv1, TLSv1.1, DTLSv1.0, RC4, DES, MD5withRSA, DH keySize < 1024, EC keySize < 224, 3DES_EDE_CBC, anon, NULL, ECDH, " +
		"TLS_RSA_*, rsa_pkcs1_sha1 usage HandshakeSignature, ecdsa_sha1 usage HandshakeSignature, dsa_sha1 usage HandshakeSignature"
	defaultsForChains = "MD2, MD5, SHA1 jdkCA & usage TLSServer, RSA keySize < 1024, DSA keySize < 1024, EC keySize < 224, SHA1 usage SignedJAR & denyAfter 2019-01-01"
	// strictPolicy imitates the strict crypto policies of Linux distributions.
	strictPolicy = "DH keySize < 3072, RSA keySize < 3072, include jdk.disabled.namedCurves, TLSv1.1, TLSv1, SSLv3, SSLv2, DHE_DSS, RSA_EXPORT, DH_anon, " +
		"ECDH, AES_256_CBC, AES_128_CBC, AES_128_GCM, AES_128_CCM, ChaCha20-Poly1305, 3DES_EDE_CBC, RC2, HmacSHA1, HmacMD5, SHA1withRSA, Ed25519"
)

func describe(state tls.ConnectionState) string {
	return tls.VersionName(state.Version) + " " + tls.CipherSuiteName(state.CipherSuite) + " " + state.CurveID.String()
}

func only12(suites ...uint16) func(*tls.Config) {
	return func(c *tls.Config) { c.MaxVersion, c.CipherSuites = tls.VersionTLS12, suites }
}

// A listener uses only the TLS versions, cipher suites and curves that its settings allow. It warns
// about configured names that it does not support.
func TestListenerUsesOnlyAllowedAlgorithms(t *testing.T) {
	own := newIdentity(nil, "server")
	usual := func(*tls.Config) {}
	for _, c := range []struct {
		settings              []string
		client                func(*tls.Config)
		gets, refused, warned string
	}{
		{[]string{"ssl.enabled.protocols", "TLSv1.2 , TLSv1.1,TLSv9"}, usual, "TLS 1.2",
			"", "TLSv1.1 is not supported, because it is not secure; TLSv9 is not known"},
		{[]string{"ssl.enabled.protocols", "TLSv1.3"}, only12(), "", "compare ssl.enabled.protocols", ""},
		{[]string{"ssl.protocol", "TLSv1.2"}, usual, "TLS 1.3", "", ""},
		{[]string{"ssl.protocol", "SSL", "ssl.client.auth", " None "}, usual, "TLS 1.3", "", ""},
		{[]string{"jdk.tls.server.protocols", `"TLSv1.3"`}, only12(), "", "no protocol", ""},
		{[]string{"jdk.tls.client.protocols", "TLSv1.3"}, only12(), "TLS 1.2", "", ""},
		{[]string{"jdk.tls.server.protocols", "TLSv1.3", "ssl.enabled.protocols", "TLSv1.2"}, usual, "TLS 1.2", "", "does not count where"},
		{[]string{disabledInTLS, "tlsv1.2", "ssl.enabled.protocols", "TLSv1.2,TLSv1.3"},
			only12(), "", "no protocol", "TLSv1.2 is disabled"},
		{[]string{"ssl.cipher.suites", "SSL_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_EMPTY_RENEGOTIATION_INFO_SCSV"},
			usual, aes256In12, "", ""},
		{[]string{"ssl.cipher.suites", aes256In12 + ",TLS_ECDHE_ECDSA_WITH_RC4_128_SHA"},
			only12(tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA), "", "compare ssl.cipher.suites", "RC4_128_SHA is not supported"},
		{[]string{"ssl.cipher.suites", aes256 + ",TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"},
			usual, aes256, "", "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384 is not known"},
		{[]string{"jdk.tls.server.cipherSuites", "TLS_CHACHA20_POLY1305_SHA256"}, usual, "TLS_CHACHA20", "", ""},
		// The client's first key shares lack this curve, so the handshake needs a second
		// ClientHello.
		{[]string{"ssl.cipher.suites", aes256, "jdk.tls.namedGroups", "secp384r1,ffdhe3072"},
			usual, aes256 + " CurveP384", "", "ffdhe3072"},
		{[]string{disabledInTLS, defaultsOfJDK25, "jdk.certpath.disabledAlgorithms", defaultsForChains}, usual, "TLS 1.3", "", ""},
		{[]string{disabledInTLS, defaultsOfJDK25}, only12(tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA), "AES_128_CBC", "", ""},
		{[]string{disabledInTLS, "TLS_*_CBC_*"}, only12(tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA), "", "no cipher suite", ""},
		{[]string{disabledInTLS, strictPolicy, "jdk.disabled.namedCurves", "x25519, X9.62 c2tnb191v1"},
			usual, aes256 + " SecP256r1MLKEM768", "", ""},
		{[]string{disabledInTLS, strictPolicy}, only12(), aes256In12, "", ""},
		{[]string{"jdk.tls.allowLegacyMasterSecret", "false"}, only12(), "TLS 1.2", "", ""},
	} {
		var log kit.Buffer
		server := mustServer(t, &log, settingsOf(own, nil, c.settings...))
		client := showing(nil)
		c.client(client)
		state, err := visit(t, server, client)
		what := strings.Join(c.settings, " ")
		wantError(t, what, err, c.refused)
		if got := describe(state); !strings.Contains(got, c.gets) {
			t.Errorf("%s: the client gets %s, want %s", what, got, c.gets)
		}
		if got := log.String(); (got == "") != (c.warned == "") || !strings.Contains(got, c.warned) {
			t.Errorf("%s: the log has %q, want %q", what, got, c.warned)
		}
	}
}

func TestNothingUsableIsRefused(t *testing.T) {
	own := newIdentity(nil, "server")
	for want, settings := range map[string][]string{
		"TLSv1.3 is disabled":                {disabledInTLS, "TLSv1.2, TLSv1.3"},
		"3DES_EDE_CBC_SHA is not supported":  {"ssl.cipher.suites", "SSL_RSA_WITH_3DES_EDE_CBC_SHA"},
		`has the entry "AES_256_GCM"`:        {"ssl.cipher.suites", aes256, disabledInTLS, "AES_256_GCM"},
		"jdk.tls.namedGroups has nothing":    {"jdk.tls.namedGroups", "x448"},
		"put commas between entries":         {disabledInTLS, "TLSv1.1 TLSv1.2"},
		"the key of CN=server is disabled":   {disabledInTLS, "EC keySize < 384"},
		"can make no signature":              {"jdk.tls.server.SignatureSchemes", "rsa_pss_rsae_sha256"},
		"ssl.protocol=DTLS is not supported": {"ssl.protocol", "DTLS"},
		"must be true or false":              {allowSHA1, "yes"},
	} {
		_, err := NewServer(Properties(settingsOf(own, nil, settings...)), slog.New(slog.DiscardHandler))
		wantError(t, strings.Join(settings, " "), err, want)
	}
}

// A warning is logged once, and not again when the stores are reloaded.
func TestWarningIsLoggedOnce(t *testing.T) {
	var log kit.Buffer
	settings := settingsOf(newIdentity(nil, "server"), nil, "ssl.enabled.protocols", "TLSv1,TLSv1.2")
	server := mustServer(t, &log, settings)
	settings["ssl.protocol"] = "TLS"
	server.Reload()
	if got := log.String(); strings.Count(got, "TLSv1 is not supported") != 1 || !strings.Contains(got, "reloaded") {
		t.Errorf("the log has %s, want one warning and a reload", got)
	}
}

func TestClientUsesOnlyAllowedAlgorithms(t *testing.T) {
	root := newAuthority(nil, "root")
	own := newIdentity(root, "server")
	for _, c := range []struct {
		settings []string
		gets     string
	}{
		{[]string{"ssl.protocol", "TLSv1.2"}, "TLS 1.2"},
		{[]string{"ssl.protocol", "TLSv1.2", "ssl.enabled.protocols", "TLSv1.3"}, "TLS 1.3"},
		{[]string{"jdk.tls.client.protocols", "TLSv1.2", "jdk.tls.allowLegacyMasterSecret", "false"}, "TLS 1.2"},
		{[]string{"jdk.tls.client.cipherSuites", aes256In12}, aes256In12},
		{[]string{"jdk.tls.namedGroups", "secp521r1"}, "CurveP521"},
	} {
		state, err := call(t, mustClient(t, settingsOf(nil, root, c.settings...)), showing(own), "localhost")
		if got := describe(state); err != nil || !strings.Contains(got, c.gets) {
			t.Errorf("%v: the client gets %s (%v), want %s", c.settings, got, err, c.gets)
		}
	}
}

// A client allows only one TLS 1.3 cipher suite. A gregor server must choose that suite. If another
// server chooses a different suite, the client must fail the handshake.
func TestClientEnforcesItsTLS13Suite(t *testing.T) {
	root := newAuthority(nil, "root")
	own := newIdentity(root, "server")
	client := mustClient(t, settingsOf(nil, root, "ssl.cipher.suites", aes256))
	if serverErr, clientErr := handshakeOverTCP(t, quietServer(t, settingsOf(own, nil)), client); serverErr != nil || clientErr != nil {
		t.Errorf("server: %v, client: %v", serverErr, clientErr)
	}
	_, err := call(t, client, showing(own), "localhost")
	wantError(t, "a server that prefers another suite", err, "set the same suites on both sides")
}

func TestSignatureSchemesAreEnforced(t *testing.T) {
	own := certify(nil, "both", shortRSAKey())
	schemes := func(side, list string) map[string]string {
		return settingsOf(own, own, "jdk.tls."+side+".SignatureSchemes", list)
	}
	// By default, Go's crypto/tls signs with rsa_pss_rsae_sha256.
	for list, want := range map[string]string{
		"rsa_pss_rsae_sha256": "", "rsa_pss_rsae_sha384": "does not allow here; set the same on both sides (rsa_pss_rsae_sha256)",
	} {
		_, err := visit(t, quietServer(t, schemes("server", list)), showing(own))
		wantError(t, "a server with "+list, err, want)
		_, err = call(t, mustClient(t, schemes("client", list)), showing(own), "localhost")
		wantError(t, "a client with "+list, err, want)
	}
	serverErr, clientErr := handshakeOverTCP(t, quietServer(t, schemes("server", "rsa_pss_rsae_sha384")),
		mustClient(t, schemes("client", "rsa_pss_rsae_sha384")))
	if serverErr != nil || clientErr != nil {
		t.Errorf("with the same list on both sides: server: %v, client: %v", serverErr, clientErr)
	}
}

// crypto/tls accepts ML-DSA, which the lists of allowed and disabled algorithms do not cover.
func TestAPeerWithAnUnknownTypeOfKeyIsRefused(t *testing.T) {
	root := newAuthority(nil, "root")
	key := kit.MustGet(mldsa.GenerateKey(mldsa.MLDSA44()))
	settings := settingsOf(newIdentity(root, "own"), root, "ssl.client.auth", "required", "jdk.tls.disabledAlgorithms", "ML-DSA")
	for whose, peer := range map[string]*tls.Config{
		"its own":        showing(certify(root, "peer", key)),
		"an authority's": showing(newIdentity(certify(root, "middle", key, asAuthority), "peer")),
	} {
		_, ofServer := visit(t, quietServer(t, settings), peer)
		_, ofClient := call(t, mustClient(t, settings), peer, "localhost")
		for side, err := range map[string]error{"server": ofServer, "client": ofClient} {
			if err == nil || !strings.Contains(err.Error(), "a type of key that is not supported") {
				t.Errorf("%s key: the error of the %s is %v", whose, side, err)
			}
		}
	}
}

func TestTicketsCanBeTurnedOff(t *testing.T) {
	own := newIdentity(nil, "server")
	for value, want := range map[string]bool{"true": true, "false": false} {
		server := quietServer(t, settingsOf(own, nil, "jdk.tls.server.enableSessionTicketExtension", value))
		client := showing(nil)
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		kit.MustGet(visit(t, server, client))
		if got := kit.MustGet(visit(t, server, client)).DidResume; got != want {
			t.Errorf("with %s resumed is %v", value, got)
		}
	}
}

// A TLS client or server with several key pairs must present a certificate that its peer can
// accept.
func TestEachSidePresentsAKeyThatThePeerCanUse(t *testing.T) {
	root, other := newAuthority(nil, "root"), newAuthority(nil, "other")
	forOutside := func(c *x509.Certificate) { c.DNSNames = []string{"outside.test"} }
	forClients := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }
	pairs := []tls.Certificate{
		newIdentity(other, "expired", expired).pair(),
		newIdentity(other, "for clients", forClients).pair(), newIdentity(root, "inside").pair(),
		certify(root, "outside", curveKey(elliptic.P384()), forOutside).pair(), certify(root, "rsa", shortRSAKey()).pair(),
	}
	server := quietServer(t, settingsOf(root, nil))
	config := server.current.Load().config
	config.Certificates = nil
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return serverKey(pairs, hello), nil }
	for want, change := range map[string]func(*tls.Config){
		"inside":  func(c *tls.Config) { c.ServerName = "" },
		"outside": func(c *tls.Config) { c.ServerName = "outside.test" },
		"rsa":     only12(tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256),
	} {
		client := showing(nil)
		change(client)
		if got := kit.MustGet(visit(t, server, client)).PeerCertificates[0].Subject.CommonName; got != want {
			t.Errorf("the server shows %s, want %s", got, want)
		}
	}
	for want, authority := range map[string]*identity{"inside": root, "for clients": other} {
		request := &tls.CertificateRequestInfo{
			AcceptableCAs: [][]byte{authority.cert.RawSubject}, Version: tls.VersionTLS13,
			SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
		}
		if got := clientKey(pairs, request).Leaf.Subject.CommonName; got != want {
			t.Errorf("the client shows %s, want %s", got, want)
		}
	}
}

// An HTTPS listener must honour ssl.cipher.suites in TLS 1.3, even if the handshake needs a second
// ClientHello.
func TestHTTPSChoosesAnAllowedTLS13Suite(t *testing.T) {
	server := quietServer(t, settingsOf(newIdentity(nil, "server"), nil, "ssl.cipher.suites", aes256, "jdk.tls.namedGroups", "secp384r1"))
	near, far := memoryPipe()
	go func() {
		defer far.closeWrite()
		_ = tls.Server(kit.MustGet(PortForHTTPS(oneConn{conn: far}).Accept()), server.HTTPS()).Handshake()
	}()
	conn := tls.Client(near, showing(nil))
	if err := conn.Handshake(); err != nil || conn.ConnectionState().CipherSuite != tls.TLS_AES_256_GCM_SHA384 {
		t.Errorf("the client gets %s (%v), want %s", describe(conn.ConnectionState()), err, aes256)
	}
}

// Go's client always offers the extended master secret, so the test takes it out of the
// ClientHello.
func TestLegacyMasterSecretCanBeRefused(t *testing.T) {
	own := newIdentity(nil, "server")
	for value, want := range map[string]string{"true": "", "false": "without the extended master secret"} {
		server := quietServer(t, settingsOf(own, nil, "jdk.tls.allowLegacyMasterSecret", value))
		server.outer = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			hello.Extensions = nil
			return server.current.Load().forClient(hello)
		}}
		client := showing(nil)
		client.MaxVersion = tls.VersionTLS12
		_, err := visit(t, server, client)
		wantError(t, value, err, want)
	}
}
