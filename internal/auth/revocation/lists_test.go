package revocation_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"testing"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/test/kit"
)

// version1 returns a signed version 1 CRL, which has no version field and no extensions. `openssl
// ca -gencrl` writes such a CRL if no crlnumber is configured.
func (by *identity) version1(next time.Time, serials ...*big.Int) []byte {
	algorithm := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}}
	content := struct {
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     asn1.RawValue
		ThisUpdate time.Time
		NextUpdate time.Time                 `asn1:"optional"`
		Entries    []pkix.RevokedCertificate `asn1:"optional"`
	}{Algorithm: algorithm, Issuer: asn1.RawValue{FullBytes: by.cert.RawSubject}, ThisUpdate: time.Now().UTC(), NextUpdate: next}
	for _, serial := range serials {
		content.Entries = append(content.Entries, pkix.RevokedCertificate{SerialNumber: serial, RevocationTime: content.ThisUpdate})
	}
	signed := kit.MustGet(asn1.Marshal(content))
	digest := sha256.Sum256(signed)
	signature := kit.MustGet(by.key.Sign(rand.Reader, digest[:], nil))
	return kit.MustGet(asn1.Marshal([]any{
		asn1.RawValue{FullBytes: signed}, algorithm, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)},
	}))
}

func TestListDecidesBetweenGoodRevokedAndUnknown(t *testing.T) {
	ca, impostor := newAuthority("ca"), newAuthority("ca")
	ann, bob := ca.issue("ann"), ca.issue("bob")
	yes, tomorrow := []byte{0xff}, time.Now().Add(24*time.Hour).UTC()
	keyCompromise, otherReasons := element(0x83, []byte{6, 0x40}), element(0x83, []byte{7, 0x3f, 0x80})
	delta := withExtension(27, []byte{2, 1, 1})
	ofImpostor := critical(29, element(0x30, element(0xa4, newAuthority("other").cert.RawSubject)))
	sha384 := func(l *x509.RevocationList) { l.SignatureAlgorithm = x509.ECDSAWithSHA384 }
	entry := func(change func(*x509.RevocationListEntry)) listChange {
		return func(l *x509.RevocationList) { change(&l.RevokedCertificateEntries[0]) }
	}
	for name, c := range map[string]struct {
		lists [][]byte
		want  string
	}{
		"empty":      {[][]byte{ca.list()}, good},
		"of another": {[][]byte{ca.list(revoking(bob))}, good},
		"listed":     {[][]byte{ca.list(revoking(bob), revoking(ann))}, revoked + "(key compromise), says the list "},
		"on hold": {
			[][]byte{ca.list(revoking(ann), entry(func(e *x509.RevocationListEntry) { e.ReasonCode = 6 }))}, revoked + "on hold",
		},
		"listed for tomorrow": {
			[][]byte{ca.list(revoking(ann), entry(func(e *x509.RevocationListEntry) { e.RevocationTime = tomorrow }))}, good,
		},

		"version 1":            {[][]byte{ca.version1(tomorrow)}, good},
		"version 1 and listed": {[][]byte{ca.version1(tomorrow, ann.cert.SerialNumber)}, revoked},
		"without an end":       {[][]byte{ca.version1(time.Time{})}, unknown + "until when"},

		"expired":                 {[][]byte{ca.list(issuedIn(-25 * time.Hour))}, unknown + "has expired"},
		"expired and listed":      {[][]byte{ca.list(issuedIn(-25*time.Hour), revoking(ann))}, revoked},
		"expired within the skew": {[][]byte{ca.list(issuedIn(-24*time.Hour - time.Minute))}, good},
		"not valid yet":           {[][]byte{ca.list(issuedIn(time.Hour))}, unknown + "not valid before"},

		"of another authority":        {[][]byte{newAuthority("other").list()}, unknown + `has no list of "CN=ca"`},
		"forged":                      {[][]byte{impostor.list()}, unknown + "no valid signature"},
		"forged and listed":           {[][]byte{impostor.list(revoking(ann)), ca.list()}, good},
		"forged and newer":            {[][]byte{impostor.version1(tomorrow), ca.version1(tomorrow, ann.cert.SerialNumber)}, revoked},
		"a weak signature":            {[][]byte{ca.list(sha384)}, unknown + "forbids SHA-384"},
		"a weak signature and listed": {[][]byte{ca.list(sha384, revoking(ann))}, revoked},

		"an older and a newer": {[][]byte{ca.list(issuedIn(-time.Hour)), ca.list(revoking(ann))}, revoked},
		"taken back for later": {[][]byte{ca.list(revoking(ann)), ca.list(issuedIn(time.Hour))}, revoked},
		"taken back":           {[][]byte{ca.list(issuedIn(-time.Hour), revoking(ann)), ca.list()}, good},

		"a delta alone":           {[][]byte{ca.list(delta)}, unknown + "delta"},
		"listed in a delta":       {[][]byte{ca.list(issuedIn(-time.Hour)), ca.list(delta, revoking(ann))}, revoked},
		"listed before a delta":   {[][]byte{ca.list(issuedIn(-time.Hour), revoking(ann)), ca.list(delta)}, revoked},
		"indirect":                {[][]byte{ca.list(scoped(element(0x84, yes)))}, unknown + "indirect"},
		"indirect and listed":     {[][]byte{ca.list(scoped(element(0x84, yes)), revoking(ann))}, revoked},
		"indirect and of another": {[][]byte{ca.list(revoking(bob, ofImpostor), revoking(ann))}, unknown + "indirect"},
		"an unknown extension":    {[][]byte{ca.list(withExtension(99, []byte{5, 0}))}, unknown + "2.5.29.99"},
		"one in another's entry":  {[][]byte{ca.list(revoking(bob, critical(99, []byte{5, 0})))}, unknown + "unknown critical"},

		"its partition":      {[][]byte{ca.list(scoped(pointName(listURL)))}, good},
		"another partition":  {[][]byte{ca.list(scoped(pointName(otherURL)))}, unknown + "only for other"},
		"only users":         {[][]byte{ca.list(scoped(element(0x81, yes)))}, good},
		"only authorities":   {[][]byte{ca.list(scoped(element(0x82, yes)))}, unknown},
		"only attributes":    {[][]byte{ca.list(scoped(element(0x85, yes)))}, unknown},
		"some reasons":       {[][]byte{ca.list(scoped(keyCompromise))}, unknown + "some reasons"},
		"all reasons in two": {[][]byte{ca.list(scoped(keyCompromise)), ca.list(scoped(otherReasons))}, good},
	} {
		t.Run(name, func(t *testing.T) {
			newRig(t, at(tempFile(t, c.lists...))).expect(ann, c.want)
		})
	}
}

func TestALongListHasEveryEntry(t *testing.T) {
	ca := newAuthority("ca")
	var serials []*big.Int
	for n := range int64(5000) {
		serials = append(serials, big.NewInt(2*n))
	}
	r := newRig(t, at(tempFile(t, ca.version1(time.Now().Add(time.Hour).UTC(), serials...))))
	ann := ca.issue("ann")
	for n := range int64(10000) {
		ann.cert.SerialNumber = big.NewInt(n)
		r.expect(ann, []string{revoked, good}[n%2])
	}
}

func TestEveryCertificateBelowTheAnchorIsChecked(t *testing.T) {
	root := newAuthority("root")
	middle := root.issue("middle", asAuthority)
	ann := middle.issue("ann")
	newRig(t, at(tempFile(t, root.list(revoking(root)), middle.list()))).expect(ann, good)
	newRig(t, at(tempFile(t, root.list(revoking(middle)), middle.list()))).expect(ann, revoked+`"CN=middle"`)
	newRig(t, at(tempFile(t, root.list(scoped(element(0x81, []byte{0xff}))), middle.list()))).expect(ann, unknown+`"CN=middle"`)

	onlyMiddle := at(tempFile(t, middle.list()))
	newRig(t, onlyMiddle).expect(ann, unknown+"ssl.revocation.scope=leaf")
	newRig(t, onlyMiddle, "ssl.revocation.scope=leaf").expect(ann, good)
	newRig(t, onlyMiddle, "com.sun.security.onlyCheckRevocationOfEECert=true").expect(ann, good)
	newRig(t, onlyMiddle, "com.sun.security.onlyCheckRevocationOfEECert=true", "ssl.revocation.scope=chain").expect(ann, unknown)
	newRig(t, at(tempFile(t, middle.list(revoking(ann)))), "ssl.revocation.soft.fail=true").expect(ann, revoked+`"CN=ann"`)
}

func TestAnIntermediateNeedsTheUsageToSignLists(t *testing.T) {
	withoutUsage := func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCertSign }
	root := (*identity)(nil).issue("root", asAuthority, withoutUsage)
	middle := root.issue("middle", asAuthority, withoutUsage)
	r := newRig(t, at(tempFile(t, root.list(), middle.list())))
	r.expect(root.issue("ann"), good)
	r.expect(middle.issue("bob"), unknown+"cRLSign")
}

func TestOneGoodChainIsEnough(t *testing.T) {
	oldRoot, newRoot := newAuthority("old"), newAuthority("new")
	middle := oldRoot.issue("middle", asAuthority)
	ann := middle.issue("ann")
	crossSigned := append([]*x509.Certificate{ann.cert}, newRoot.certify(middle.key, "middle", asAuthority).chain...)
	both := revocation.Peer{Chains: [][]*x509.Certificate{ann.chain, crossSigned}}
	lists := bytes.Join([][]byte{oldRoot.list(revoking(middle)), middle.list()}, nil)

	chain, err := newRig(t, at(tempFile(t, lists, newRoot.list()))).Check(t.Context(), both)
	if err != nil || chain[2] != newRoot.cert {
		t.Errorf("got the error %v, or another chain than that of the new root", err)
	}
	soft := newRig(t, at(tempFile(t, lists)), "ssl.revocation.soft.fail=true")
	soft.expectPeer(both, revoked)
	soft.expectPeer(revocation.Peer{Chains: [][]*x509.Certificate{crossSigned, ann.chain}}, revoked)
}
