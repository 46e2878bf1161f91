package security

import (
	"crypto/x509"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestToolWarnsThatItsSettingsOfTLSAreUnused(t *testing.T) {
	t.Parallel()
	b := setup{}.start(t)
	config := writeFile(t, "client.properties", "ssl.truststore.password=sesame\n")
	for option, listener := range map[string]string{"--bootstrap-server": "ADMIN", "--bootstrap-controller": "CONTROLLER"} {
		r := kit.Tool(kit.Context(t), t, "", "features", option, b.addr[listener], "--command-config", config, "describe")
		if r.Code != 0 || strings.Count(r.Stderr, "not encrypted in spite of ssl.truststore.password.") != 1 ||
			strings.Contains(r.Stderr, "sesame") {
			t.Errorf("%s: exit code %d, want 0 and one warning:\n%s", option, r.Code, r.Stderr)
		}
	}
}

func TestToolSaysWhyItsCertificateIsRefused(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	b := setup{listeners: []listener{{"CLIENTS", "SSL", mutualTLS(t, issue(t, authority, "kafka"), authority)}}}.start(t)
	sha1 := func(c *x509.Certificate) { c.SignatureAlgorithm = x509.ECDSAWithSHA1 }
	expired := func(c *x509.Certificate) { c.NotAfter = c.NotBefore }
	for want, own := range map[string]*identity{
		"set ssl.allow.sha1.signatures=true on the server": issue(t, authority, "app", sha1),
		"has expired":                 issue(t, authority, "app", expired),
		"may not trust its authority": issue(t, issue(t, nil, "another"), "app"),
	} {
		for _, protocol := range []string{"TLSv1.2", "TLSv1.3"} {
			settings := append(mutualTLS(t, own, authority), "security.protocol=SSL", "ssl.enabled.protocols="+protocol)
			config := writeFile(t, "client.properties", strings.Join(settings, "\n"))
			r := kit.Tool(kit.Context(t), t, "", "topics", "--list", "--bootstrap-server", b.addr["CLIENTS"], "--command-config", config)
			if r.Code != 1 || !strings.Contains(r.Stdout+r.Stderr, want) {
				t.Errorf("%s: exit code %d, want 1 and %q:\n%s%s", protocol, r.Code, want, r.Stdout, r.Stderr)
			}
		}
	}
}
