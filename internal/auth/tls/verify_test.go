package tls

import (
	"crypto"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

// trustCase describes a handshake: the certificate that the peer presents, the trust anchor, and
// the expected error. It applies to the verification of both clients and servers.
type trustCase struct {
	name          string
	shown, anchor *identity
	settings      []string
	want          string
}

func checkTrust(t *testing.T, cases []trustCase) {
	own := newIdentity(nil, "own")
	for _, c := range cases {
		_, err := visit(t, quietServer(t, settingsOf(own, c.anchor, c.settings...)), showing(c.shown))
		wantError(t, "of a client: "+c.name, err, c.want)
		_, err = call(t, mustClient(t, settingsOf(nil, c.anchor, c.settings...)), showing(c.shown), "localhost")
		wantError(t, "of a server: "+c.name, err, c.want)
	}
}

func withExtension(id asn1.ObjectIdentifier, critical bool, value []byte) change {
	return func(c *x509.Certificate) {
		c.ExtraExtensions = append(c.ExtraExtensions, pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

func inOrganization(name string) change {
	return func(c *x509.Certificate) { c.Subject.Organization = []string{name} }
}

// constrainedTo adds a name constraint on the subject's organization to a CA certificate. The
// organization is permitted if the list argument is 0, and excluded if it is 1.
func constrainedTo(list int, organization string, critical bool) change {
	wrap := func(class, tag int, content []byte) []byte {
		return kit.MustGet(asn1.Marshal(asn1.RawValue{Class: class, Tag: tag, IsCompound: true, Bytes: content}))
	}
	name := kit.MustGet(asn1.Marshal(pkix.Name{Organization: []string{organization}}.ToRDNSequence()))
	subtree := wrap(asn1.ClassUniversal, asn1.TagSequence, wrap(asn1.ClassContextSpecific, tagDirectory, name))
	return withExtension(oidNameConstraints, critical,
		wrap(asn1.ClassUniversal, asn1.TagSequence, wrap(asn1.ClassContextSpecific, list, subtree)))
}

// inVersion1 re-encodes a root as an X.509 version 1 certificate, without extensions.
func inVersion1(root *identity) *identity {
	var fields []asn1.RawValue
	kit.MustGet(asn1.Unmarshal(root.cert.RawTBSCertificate, &fields))
	fields = fields[1 : len(fields)-1]
	signed := kit.MustGet(asn1.Marshal(fields))
	sum := sha256.Sum256(signed)
	signature := kit.MustGet(root.key.Sign(rand.Reader, sum[:], crypto.SHA256))
	raw := kit.MustGet(asn1.Marshal([]any{
		asn1.RawValue{FullBytes: signed}, fields[1], asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)},
	}))
	return &identity{cert: kit.MustGet(x509.ParseCertificate(raw)), key: root.key}
}

// SHA-1 signatures are accepted only with ssl.allow.sha1.signatures=true. Even then, Java's
// disabledAlgorithms properties can forbid them.
func TestSHA1NeedsItsSetting(t *testing.T) {
	root, oldRoot := newAuthority(nil, "root"), newAuthority(nil, "old root", withSHA1)
	old, belowOld := newIdentity(root, "ann", withSHA1), newIdentity(newAuthority(root, "middle", withSHA1), "ann")
	pinned := newIdentity(nil, "ann", withSHA1)
	allow := []string{allowSHA1, "TRUE"}
	const named = "signed with SHA-1, which is not secure; issue a new one, or set ssl.allow.sha1.signatures=true"
	checkTrust(t, []trustCase{
		{"the leaf", old, root, nil, named},
		{"an intermediate", belowOld, root, nil, named},
		{"the root", newIdentity(oldRoot, "ann"), oldRoot, nil, ""},
		{"a certificate that is trusted itself", pinned, pinned, nil, ""},
		{"the leaf, allowed", old, root, allow, ""},
		{"an intermediate, allowed", belowOld, root, allow, ""},
		{"disabled in chains", old, root, append(allow, "jdk.certpath.disabledAlgorithms", "MD5, SHA1"), `has the entry "SHA1"`},
		{"disabled in TLS", belowOld, root, append(allow, "jdk.tls.disabledAlgorithms", "SHA1withECDSA"), `has the entry "SHA1withECDSA"`},
		{"disabled for public authorities", old, root, append(allow, "jdk.certpath.disabledAlgorithms", "SHA1 jdkCA"), ""},
	})
}

// Go's crypto/x509 verifies most chains, but this package verifies those with SHA-1 signatures
// itself. Both paths must reject the same invalid chains.
func TestNoCheckOfAChainIsLost(t *testing.T) {
	root := newAuthority(nil, "root")
	forMail := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageEmailProtection} }
	unknown := withExtension(asn1.ObjectIdentifier{1, 2, 3}, true, asn1.NullBytes)
	onlyExample := func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} }
	noneBelow := func(c *x509.Certificate) { c.MaxPathLenZero = true }
	withoutNames := func(c *x509.Certificate) { c.DNSNames = nil }
	below := func(changes ...change) *identity { return newAuthority(root, "middle", changes...) }
	for _, signature := range []change{func(*x509.Certificate) {}, withSHA1} {
		var cases []trustCase
		add := func(name string, by *identity, want string, changes ...change) {
			cases = append(cases, trustCase{
				name, newIdentity(by, "ann", append(changes, signature)...), root, []string{allowSHA1, "true"}, want,
			})
		}
		add("right", below(), "")
		add("another authority", newAuthority(nil, "other"), "an authority that ssl.truststore does not have")
		add("another authority of the same name", newAuthority(nil, "root"), "one of the same name")
		add("a forged intermediate", newAuthority(newAuthority(nil, "root"), "middle"), "one of the same name")
		add("expired", root, "its certificate has expired", expired)
		add("an expired intermediate", below(expired), "intermediate authority has expired")
		add("signed by a leaf", newIdentity(root, "bob"), "no authority")
		add("signed without keyCertSign", below(func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCRLSign }), "no authority")
		add("too long a path", newAuthority(below(noneBelow), "lower"), "too many intermediates")
		add("for mail", root, "is not for a TLS", forMail)
		add("of an authority for mail", below(forMail), "usage of its authority")
		add("a key only for encryption", root, "digitalSignature", func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageKeyEncipherment })
		add("Netscape's type for mail", root, "nsCertType", withExtension(oidNetscapeType, false, []byte{3, 2, 5, 0x20}))
		add("Netscape's type for TLS, critical", root, "", withExtension(oidNetscapeType, true, []byte{3, 2, 6, 0xc0}))
		add("a critical extension", root, "unhandled critical extension", unknown)
		add("a critical extension of an intermediate", below(unknown), "unhandled critical extension")
		add("a host that is not permitted", below(onlyExample), "not permitted")
		add("a common name that is not permitted", below(onlyExample), "name constraints", withoutNames)
		add("a subject that is not permitted", below(constrainedTo(0, "sales", false)), "name constraints", inOrganization("admins"))
		add("a subject that is excluded", below(constrainedTo(1, "admins", true)), "name constraints", inOrganization("Admins"))
		add("a subject that is permitted", below(constrainedTo(0, "sales", true)), "", inOrganization("sales"))
		// This name constraint permits one registeredID. The verifier does not support that name
		// type.
		ofOtherKind := withExtension(oidNameConstraints, true, []byte{0x30, 7, 0xa0, 5, 0x30, 3, 0x88, 1, 0x2a})
		add("a critical constraint of another kind", below(ofOtherKind), "unhandled critical extension")
		lastRoot := newAuthority(nil, "root", noneBelow)
		tooLong := newIdentity(newAuthority(lastRoot, "middle"), "ann", signature)
		cases = append(cases, trustCase{
			"too long a path for the root", tooLong, lastRoot, []string{allowSHA1, "true"}, "too many intermediates",
		})
		checkTrust(t, cases)
	}
}

// The cases are unusual certificate chains. If Java accepts a chain, gregor must accept it too,
// unless that is unsafe. Each rejection must state its cause.
func TestCertificatesThatJavaAcceptsAreAcceptedIfSafe(t *testing.T) {
	root := newAuthority(nil, "root")
	middle := newAuthority(root, "middle")
	leaf, plain, oldRoot := newIdentity(middle, "ann"), newIdentity(nil, "plain root"), newAuthority(nil, "old root", expired)
	shuffled := newIdentity(newAuthority(middle, "lower"), "ann")
	shuffled.sent = append(shuffled.sent, plain.cert, root.cert)
	slices.Reverse(shuffled.sent)
	respelled := certify(nil, "ROOT", root.key, asAuthority)
	forServers := newIdentity(nil, "ann", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} })
	oldLeaf := newIdentity(nil, "ann", expired)
	checkTrust(t, []trustCase{
		{"a root of version 1", leaf, inVersion1(root), nil, ""},
		{"an intermediate in the trust store", leaf, middle, nil, ""},
		{"a leaf in the trust store", leaf, leaf, nil, ""},
		{"a leaf in the trust store, with any usage", forServers, forServers, nil, ""},
		{"an expired leaf in the trust store", oldLeaf, oldLeaf, nil, "has expired"},
		{"another order", shuffled, root, nil, ""},
		{"too many certificates", shuffled, root, []string{"jdk.tls.maxCertificateChainLength", "4"}, "5, and the limit is 4"},
		{"an expired root", newIdentity(oldRoot, "ann"), oldRoot, nil, ""},
		{"the issuer in another case", newIdentity(respelled, "ann"), root, nil, ""},
		{"a root that is no authority", newIdentity(plain, "ann"), plain, nil, "jdk.security.allowNonCaAnchor=true"},
		{"the same with Java's property", newIdentity(plain, "ann"), plain, []string{"jdk.security.allowNonCaAnchor", ""}, ""},
	})
}

func TestDisabledAlgorithmsInCertificatesAreRefused(t *testing.T) {
	const inChains = "jdk.certpath.disabledAlgorithms"
	root, rsaRoot := newAuthority(nil, "root"), certify(nil, "root", shortRSAKey(), asAuthority)
	leaf, belowRSA, p384 := newIdentity(root, "ann"), newIdentity(rsaRoot, "ann"), certify(root, "ann", curveKey(elliptic.P384()))
	checkTrust(t, []trustCase{
		{"the key of a leaf", certify(root, "ann", rsaRoot.key), root, []string{inChains, "RSA keySize < 2048"}, "RSA keySize < 2048"},
		{"the key of a root", belowRSA, rsaRoot, []string{"jdk.tls.disabledAlgorithms", "RSA keySize < 2048"}, "RSA keySize < 2048"},
		{"a key that is long enough", belowRSA, rsaRoot, []string{inChains, "RSA keySize < 1024"}, ""},
		{"a curve", p384, root,
			[]string{inChains, "include jdk.disabled.namedCurves", "jdk.disabled.namedCurves", "NIST P-384"}, "NIST P-384"},
		{"a signature", leaf, root, []string{inChains, "SHA-256 usage TLSClient TLSServer"}, "SHA-256"},
		{"a signature for another use", leaf, root, []string{inChains, "SHA256 usage SignedJAR"}, ""},
		{"a scheme", belowRSA, rsaRoot,
			[]string{"jdk.tls.disabledAlgorithms", "rsa_pkcs1_sha256 usage CertificateSignature"}, "rsa_pkcs1_sha256"},
		{"a scheme that is not listed", belowRSA, rsaRoot, []string{
			"jdk.tls.client.SignatureSchemes", "ecdsa_secp256r1_sha256", "jdk.tls.server.SignatureSchemes",
			"ecdsa_secp256r1_sha256"}, "does not have rsa_pkcs1_sha256"},
	})
}

func TestServerCertificateMustMatchTheHost(t *testing.T) {
	for _, c := range []struct {
		commonName string
		names      []string
		host, want string
	}{
		{"kafka1", nil, "KAFKA1", ""},
		{"*.example.com", nil, "a.example.com", ""},
		{"x", []string{"kafka-*.example.com"}, "kafka-1.example.com", ""},
		{"x", []string{"kafka-*.example.com"}, "web-1.example.com", "for another host"},
		{"*.com", nil, "example.com", "its common name is another host"},
		{"kafka1", []string{"kafka2"}, "kafka1", "for another host"},
		{"10.0.0.1", nil, "10.0.0.1", "issue one with the address as a SAN"},
	} {
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: c.commonName}, DNSNames: c.names}
		wantError(t, c.commonName+" at "+c.host, verifyHost(cert, c.host), c.want)
	}
}

// If no ssl.truststore setting is given, javax.net.ssl.trustStore applies. If that store is
// unusable, the system's root certificates must not be used instead.
func TestJavaTrustStoreIsTheFallback(t *testing.T) {
	root, other := newAuthority(nil, "root"), newAuthority(nil, "other")
	path := filepath.Join(t.TempDir(), "ca.pem")
	writeStore(t, path, certificatesPEM(root))
	java := []string{"javax.net.ssl.trustStore", path, "ssl.client.auth", "required"}
	checkTrust(t, []trustCase{
		{"its authority", newIdentity(root, "ann"), nil, java, ""},
		{"another one", newIdentity(other, "ann"), nil, java, "that javax.net.ssl.trustStore does not have"},
		{"Kafka's store wins", newIdentity(root, "ann"), other, java, "that ssl.truststore does not have"},
		{"NONE", newIdentity(root, "ann"), nil, append(java, "javax.net.ssl.trustStore", "NONE"),
			"that javax.net.ssl.trustStore does not have"},
	})
	for want, settings := range map[string][]string{
		kit.NotFound:              {"javax.net.ssl.trustStore", path + ".missing"},
		"PKCS11 is not supported": {"javax.net.ssl.trustStore", "NONE", "javax.net.ssl.trustStoreType", "PKCS11"},
		"trustStorePassword":      {"javax.net.ssl.trustStore", file("trust.p12"), "javax.net.ssl.trustStorePassword", "wrong"},
	} {
		_, err := NewClient(Properties(props(settings...)))
		wantError(t, "a wrong store", err, want)
	}
}

// The key in javax.net.ssl.keyStore is used only by HTTPS clients, and not by Kafka clients or
// listeners.
func TestOnlyHTTPSClientsUseJavasKeyStore(t *testing.T) {
	root := newAuthority(nil, "root")
	path := filepath.Join(t.TempDir(), "own.pem")
	writeStore(t, path, newIdentity(root, "ann").storePEM())
	settings := Properties(settingsOf(nil, root, "javax.net.ssl.keyStore", path))
	server := showing(newIdentity(root, "server"))
	server.ClientAuth = tls.RequestClientCert
	for want, client := range []*Client{kit.MustGet(NewClient(settings)), kit.MustGet(NewHTTPSClient(settings))} {
		if state, err := call(t, client, server, "localhost"); err != nil || len(state.PeerCertificates) != want {
			t.Errorf("the client shows %d certificates (%v), want %d", len(state.PeerCertificates), err, want)
		}
	}
	_, err := NewServer(settings, nil)
	wantError(t, "a listener", err, "does not use javax.net.ssl.keyStore")
}

// writeStore writes a file. If the file exists, it advances the modification time by a second, so
// that even an immediate rewrite is detected.
func writeStore(t *testing.T, path, text string) {
	t.Helper()
	modified := time.Now()
	if before, err := os.Stat(path); err == nil {
		modified = before.ModTime().Add(time.Second)
	}
	if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, modified, modified)); err != nil {
		t.Fatal(err)
	}
}

// A TLS session must not be resumed if a full handshake would now reject the client's certificate.
func TestTicketLetsNobodyInWhoIsRefusedNow(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		synctest.Test(t, func(t *testing.T) {
			root := newAuthority(nil, "root")
			middle := newAuthority(root, "middle", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(time.Minute) })
			settings := settingsOf(newIdentity(root, "server"), root, "jdk.certpath.disabledAlgorithms", "SHA512 denyAfter 2000-01-02")
			server := quietServer(t, settings)
			withTicket := func(id *identity) *tls.Config {
				config := showing(id)
				config.MaxVersion, config.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
				for i := range 3 {
					if state, err := visit(t, server, config); err != nil || state.DidResume != (i > 0) {
						t.Fatalf("connection %d: resumed is %v, the error %v", i, state.DidResume, err)
					}
				}
				return config
			}
			long := func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(1, 0, 0) }
			soonExpired, removed := withTicket(newIdentity(middle, "ann")), withTicket(newIdentity(root, "bob", long))
			soonDenied := withTicket(newIdentity(root, "eve", long, func(c *x509.Certificate) {
				c.SignatureAlgorithm = x509.ECDSAWithSHA512
			}))

			time.Sleep(2 * time.Minute)
			_, err := visit(t, server, soonExpired)
			wantError(t, "the intermediate has expired", err, "has expired")
			time.Sleep(24 * time.Hour)
			_, err = visit(t, server, soonDenied)
			wantError(t, "the algorithm is disabled from today", err, "denyAfter")
			settings["ssl.truststore.certificates"] = certificatesPEM(newAuthority(nil, "other"))
			server.Reload()
			_, err = visit(t, server, removed)
			wantError(t, "the authority is removed", err, "does not have")
		})
	}
}

// When a client certificate is rejected, the error must provide the certificate's subject. The
// error's Explanation must not contain any text that the client controls.
func TestRefusedClientIsNamed(t *testing.T) {
	root := newAuthority(nil, "root")
	server := quietServer(t, settingsOf(newIdentity(root, "server"), root))
	_, err := visit(t, server, showing(newIdentity(nil, "eve\n"+strings.Repeat("x", 3000))))
	failed, ok := errors.AsType[*clientError](err)
	if !ok || !strings.HasPrefix(failed.Subject(), "CN=eve") || strings.Contains(failed.Explanation(), "eve") {
		t.Fatalf("the error is %#v, want one with the subject", err)
	}
	if text := failed.Error() + failed.Subject(); len(text) > 2000 || strings.Contains(text, "\n") {
		t.Errorf("the client has put %q into the log", text)
	}
	_, err = visit(t, server, showing(nil))
	wantError(t, "no certificate", err, "it has shown no certificate")
}

// A client certificate matches none of ssl.principal.mapping.rules. It must be rejected if the
// principal comes from the certificate, but accepted if the principal comes from a SASL login.
func TestMappingRulesCountOnlyWithoutLogin(t *testing.T) {
	root := newAuthority(nil, "root")
	server := quietServer(t, settingsOf(newIdentity(root, "server"), root, "ssl.principal.mapping.rules", "RULE:^CN=(.*),OU=nodes$/$1/"))
	for login, want := range map[bool]string{false: "names no user", true: ""} {
		near, far := memoryPipe()
		go tls.Client(near, showing(newIdentity(root, "ann"))).Handshake()
		l := NewListener(oneConn{conn: far}, server)
		l.UserFromLogin = login
		principal, err := kit.MustGet(l.Accept()).(*Conn).Authenticate(t.Context())
		wantError(t, "a certificate without a rule", err, want)
		if principal != "" {
			t.Errorf("the principal is %q, want none", principal)
		}
	}
}

type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l oneConn) Accept() (net.Conn, error) { return l.conn, nil }

func FuzzNameConstraints(f *testing.F) {
	authority := newAuthority(nil, "root", constrainedTo(0, "sales", true)).cert
	f.Add(extension(authority, oidNameConstraints).Value, authority.RawSubject)
	f.Fuzz(func(t *testing.T, value, subject []byte) {
		constraints, _ := parseSubjectConstraints(value)
		if _, readable := canonicalName(subject); constraints.allow(subject) && !readable {
			t.Error("a subject that cannot be read is allowed")
		}
	})
}

// A host outside the CA's name constraints must be rejected, even if the certificate matches it
// through a wildcard or the common name.
func TestNameConstraintsHoldForTheHost(t *testing.T) {
	root := newAuthority(nil, "root", func(c *x509.Certificate) {
		c.PermittedDNSDomains, c.ExcludedDNSDomains = []string{"example.com"}, []string{"kafka.example.com"}
	})
	client := mustClient(t, settingsOf(nil, root))
	for _, c := range []struct {
		commonName string
		names      []string
		host, want string
	}{
		{"x", []string{"k*.example.com"}, "kafka.example.com", "name constraints"},
		{"x", []string{"k*.example.com"}, "KAFKA.example.com.", "name constraints"},
		{"x", []string{"k*.example.com"}, "k1.example.com", ""},
		{"*.example.com", nil, "kafka.example.com", "name constraints"},
		{"kafka.example.org", nil, "kafka.example.org", "name constraints"},
		{"web.example.com", nil, "web.example.com", ""},
		{"broker1", nil, "127.0.0.1", ""},
	} {
		server := newIdentity(root, c.commonName, func(cert *x509.Certificate) {
			cert.DNSNames, cert.IPAddresses = c.names, []net.IP{net.IPv4(127, 0, 0, 1)}
		})
		_, err := call(t, client, showing(server), c.host)
		wantError(t, c.commonName+" at "+c.host, err, c.want)
	}
}

// As in Java, name constraints do not apply to an empty subject, or to a common name that is not a
// valid host name.
func TestNameConstraintsLeaveOtherNamesAlone(t *testing.T) {
	root := newAuthority(nil, "root")
	ofHosts := newAuthority(root, "middle", func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} })
	server := quietServer(t, settingsOf(newIdentity(root, "server"), root))
	for name, want := range map[string]string{
		"svc_orders": "", "system:node:a": "", "Jörg": "", "Ann Lee": "", "orders-1": "name constraints",
	} {
		_, err := visit(t, server, showing(newIdentity(ofHosts, name, func(c *x509.Certificate) { c.DNSNames = nil })))
		wantError(t, name, err, want)
	}
	ofSales := newAuthority(root, "middle", constrainedTo(0, "sales", false))
	checkTrust(t, []trustCase{{"an empty subject", newIdentity(ofSales, ""), root, nil, ""}})
}

// An untrusted certificate has a subject with thousands of attributes. Rejecting it must be cheap:
// neither the chain search nor the error messages may parse the whole subject.
func TestHugeNameCostsLittle(t *testing.T) {
	root := newAuthority(nil, "root")
	v := quietServer(t, settingsOf(newIdentity(root, "server"), root)).current.Load().verifier
	stranger := newIdentity(newAuthority(nil, "root"), "eve", func(c *x509.Certificate) {
		c.Subject.ExtraNames = slices.Repeat([]pkix.AttributeTypeAndValue{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: "a"}}, 2000)
	})
	allocations := testing.AllocsPerRun(1, func() {
		_, err := v.verify(t.Context(), peer{certs: []*x509.Certificate{stranger.cert}})
		wantError(t, "a stranger", err, "not trusted")
	})
	if allocations > 2000 {
		t.Errorf("the refusal takes %v allocations, want fewer than the name has parts", allocations)
	}
}

// If the peer's certificates all sign each other, every permutation of them is a possible chain.
// The search must give up after a fixed number of signature checks.
func TestSearchIsLimited(t *testing.T) {
	root, loop := newAuthority(nil, "root"), newAuthority(nil, "loop")
	var sent []*x509.Certificate
	for range 5 {
		sent = append(sent, certify(loop, "loop", loop.key, asAuthority).cert)
	}
	v := quietServer(t, settingsOf(newIdentity(root, "server"), root)).current.Load().verifier
	s := &pathSearch{verifier: v, sent: bySubject(sent)}
	if chain := s.extend([]*x509.Certificate{newIdentity(loop, "eve").cert}); chain != nil || s.checks != maxSignatureChecks {
		t.Errorf("the search finds %d certificates with %d checks, want none with %d", len(chain), s.checks, maxSignatureChecks)
	}
}

// net/http performs the TLS handshake itself, using only a tls.Config. Client certificates must
// still be verified.
func TestHTTPSVerifiesClients(t *testing.T) {
	root := newAuthority(nil, "root")
	for _, auth := range []string{"requested", "required"} {
		server := quietServer(t, settingsOf(newIdentity(root, "server"), root, "ssl.client.auth", auth))
		for id, want := range map[*identity]string{newIdentity(root, "ann"): "", newIdentity(nil, "eve"): "does not have"} {
			near, far := memoryPipe()
			go tls.Client(near, showing(id)).Handshake()
			wantError(t, auth, tls.Server(far, server.HTTPS()).Handshake(), want)
		}
	}
}

// The server masks forbidden TLS 1.3 cipher suites in the ClientHello, so that crypto/tls does not
// choose them. If crypto/tls chooses one anyway, the handshake must fail.
func TestServerRefusesHiddenSuite(t *testing.T) {
	server := quietServer(t, settingsOf(newIdentity(nil, "server"), nil, "ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"))
	h := &serverHandshake{server: server.current.Load()}
	err := h.verify(tls.ConnectionState{Version: tls.VersionTLS13, CipherSuite: tls.TLS_AES_128_GCM_SHA256})
	wantError(t, "a suite that is not listed", err, "TLS_AES_128_GCM_SHA256")
}
