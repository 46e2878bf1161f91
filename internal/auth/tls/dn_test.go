package tls

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

// The expected strings come from Java 17's X500Principal.getName.
func TestDNIsFormattedAsInJava(t *testing.T) {
	for _, c := range []struct {
		name pkix.Name
		want string
	}{
		{pkix.Name{CommonName: "alice", Organization: []string{"Example"}, Country: []string{"DE"}}, "CN=alice,O=Example,C=DE"},
		{pkix.Name{CommonName: `a,b+c"d\e<f>g;h=i#j`}, `CN=a\,b\+c\"d\\e\<f\>g\;h\=i\#j`},
		{pkix.Name{CommonName: " a  b "}, `CN=\ a  b\ `},
		{pkix.Name{CommonName: "\u00fcn\u00ef\u4e16"}, "CN=\u00fcn\u00ef\u4e16"},
		{pkix.Name{CommonName: "x", SerialNumber: "42"}, "2.5.4.5=#13023432,CN=x"},
		{pkix.Name{OrganizationalUnit: []string{"a", "b"}}, "OU=a+OU=b"},
	} {
		raw, err := asn1.Marshal(c.name.ToRDNSequence())
		if err != nil {
			t.Fatal(err)
		}
		if got := DN(raw); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
	for _, bad := range [][]byte{nil, {0x30, 5}, {0x30, 2, 0x31, 5}} {
		if got := DN(bad); got != "" {
			t.Errorf("%x is no name: %q", bad, got)
		}
	}
	if got := DN([]byte{0x30, 0}); got != "" {
		t.Errorf("an empty name: %q", got)
	}
}
