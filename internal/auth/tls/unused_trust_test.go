package tls

import (
	"crypto/x509"
	"testing"
)

func TestStoreThatTrustsNobodyIsRefusedOnlyWherePeersAreVerified(t *testing.T) {
	for _, c := range []struct {
		usage      x509.ExtKeyUsage
		clientAuth string
		refused    bool
	}{
		{x509.ExtKeyUsageClientAuth, "none", false},
		{x509.ExtKeyUsageClientAuth, "requested", true},
		{x509.ExtKeyUsageServerAuth, "none", true},
	} {
		props := map[string]string{
			"ssl.truststore.location": "../keystore/testdata/corpus/openssl-no-keys.p12", "ssl.truststore.password": "secret",
			"ssl.client.auth": c.clientAuth,
		}
		v := &verifier{usage: c.usage}
		err := v.readTrust(func(key string) (string, bool) { return props[key], props[key] != "" }, new(warnings))
		if (err != nil) != c.refused || err == nil && !v.roots.Equal(x509.NewCertPool()) {
			t.Errorf("%+v: got %v and the roots %v, want a refusal or empty roots", c, err, v.roots)
		}
	}
}
