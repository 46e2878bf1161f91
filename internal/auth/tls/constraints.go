package tls

import (
	"crypto/x509"
	"encoding/asn1"
	"net"
	"slices"
	"strings"
)

// Go checks the name constraints of an authority only against alternative names. But a user is named by the subject, and a host may be
// named by the common name. Java checks both, and so does this file.

// The tags of a GeneralName (RFC 5280, 4.2.1.6).
const (
	tagEmail     = 1
	tagDNS       = 2
	tagDirectory = 4
	tagURI       = 6
	tagAddress   = 7
)

// subjectConstraints are the constraints of an authority on subjects. Each is the beginning of a canonical name.
type subjectConstraints struct {
	permitted, excluded [][]string
	// complete is true if the extension has nothing but these and the kinds that Go checks.
	complete bool
}

func parseSubjectConstraints(value []byte) (c subjectConstraints, ok bool) {
	type subtree struct{ Base asn1.RawValue }
	var parsed struct {
		Permitted []subtree `asn1:"optional,tag:0"`
		Excluded  []subtree `asn1:"optional,tag:1"`
	}
	if _, err := asn1.Unmarshal(value, &parsed); err != nil {
		return c, false
	}
	c.complete = true
	for i, tree := range slices.Concat(parsed.Permitted, parsed.Excluded) {
		if tree.Base.Tag != tagDirectory {
			c.complete = c.complete && slices.Contains([]int{tagEmail, tagDNS, tagURI, tagAddress}, tree.Base.Tag)
			continue
		}
		name, ok := canonicalName(tree.Base.Bytes)
		switch {
		case !ok:
			return c, false
		case i < len(parsed.Permitted):
			c.permitted = append(c.permitted, name)
		default:
			c.excluded = append(c.excluded, name)
		}
	}
	return c, true
}

func (c subjectConstraints) allow(subject []byte) bool {
	name, ok := canonicalName(subject)
	begins := func(base []string) bool { return len(base) <= len(name) && slices.Equal(base, name[:len(base)]) }
	return ok && (len(c.permitted) == 0 || slices.ContainsFunc(c.permitted, begins)) && !slices.ContainsFunc(c.excluded, begins)
}

// checkNameConstraints applies the constraints of each authority of a chain to the subjects below it. Java ignores those of the trusted
// certificate. Here they count if they are critical, and for the name of a server.
func checkNameConstraints(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	const reason = "its certificate has a name for which its authority may not vouch (name constraints)"
	leaf := chain[0]
	for i := 1; i < len(chain); i++ {
		e := extension(chain[i], oidNameConstraints)
		if e == nil {
			continue
		}
		isAnchor := i == len(chain)-1
		if (!isAnchor || usage == x509.ExtKeyUsageServerAuth) && !allowsCommonName(chain[i], leaf) {
			return refuseCertificate(leaf, reason)
		}
		if isAnchor && !e.Critical {
			continue
		}
		constraints, ok := parseSubjectConstraints(e.Value)
		for _, c := range chain[:i] {
			renewsAuthority := c != leaf && sameName(c.RawSubject, c.RawIssuer)
			if !ok || !renewsAuthority && !constraints.allow(c.RawSubject) {
				return refuseCertificate(c, reason)
			}
		}
	}
	return nil
}

// allowsCommonName applies the constraints on DNS names to a common name that stands for one.
func allowsCommonName(authority, leaf *x509.Certificate) bool {
	name := strings.ToLower(leaf.Subject.CommonName)
	if len(leaf.DNSNames) > 0 || name == "" || strings.ContainsAny(name, " @") || net.ParseIP(name) != nil {
		return true
	}
	within := func(domain string) bool {
		domain = strings.ToLower(domain)
		return domain == "" || name == domain || strings.HasSuffix(name, "."+strings.TrimPrefix(domain, "."))
	}
	reaches := func(domain string) bool { return within(domain) || matchesHost(name, domain) }
	permitted := authority.PermittedDNSDomains
	return (len(permitted) == 0 || slices.ContainsFunc(permitted, within)) && !slices.ContainsFunc(authority.ExcludedDNSDomains, reaches)
}
