package tls

import (
	"crypto/x509"
	"net"
	"slices"
	"strings"
)

// verifyHost checks that a certificate is valid for host. If the certificate has no DNS SANs, its
// common name may match a host name, but never an IP address.
func verifyHost(c *x509.Certificate, host string) error {
	err := c.VerifyHostname(host)
	if err == nil {
		return nil
	}
	isAddress := net.ParseIP(host) != nil
	names := c.DNSNames
	if len(names) == 0 {
		names = []string{c.Subject.CommonName}
	}
	if !isAddress && slices.ContainsFunc(names, func(name string) bool { return matchesHost(name, host) }) {
		return nil
	}
	r := refuse("its certificate is for another host; connect to a name that is in the certificate", "%v", err)
	switch {
	case isAddress && len(c.IPAddresses) == 0:
		r = refuse(
			"its certificate has no IP address as a subject alternative name (SAN), and an address never counts in the common name; "+
				"connect to a name that is in the certificate, or issue one with the address as a SAN",
			"it is for %s, not for %s", strings.Join(names, ", "), host)
	case !isAddress && len(c.DNSNames) == 0:
		r = refuse("its certificate has no host as a subject alternative name (SAN), and its common name is another host; "+
			"connect to a name that is in the certificate, or issue one with the host as a SAN", "it is for %s, not for %s", names[0], host)
	}
	return r.because(err)
}

// matchesHost compares a name with a host. The name's first label may have one *, as in
// *.example.com and broker-*.example.com.
func matchesHost(name, host string) bool {
	name, host = strings.ToLower(name), strings.ToLower(strings.TrimSuffix(host, "."))
	pattern, domain, _ := strings.Cut(name, ".")
	before, after, isWildcard := strings.Cut(pattern, "*")
	if !isWildcard {
		return name != "" && name == host
	}
	label, parent, _ := strings.Cut(host, ".")
	rest, ok := strings.CutPrefix(label, before)
	return ok && strings.HasSuffix(rest, after) && domain == parent && strings.Contains(domain, ".")
}
