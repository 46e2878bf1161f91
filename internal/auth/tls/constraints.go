package tls

import (
	"crypto/x509"
	"encoding/asn1"
	"net"
	"slices"
	"strings"
)

// crypto/x509 checks a CA's name constraints only against subject alternative names. But the
// principal comes from the subject, and a host may be identified by the common name. Java checks
// the subject and the common name too, and so does this file.

// The tags of a GeneralName (RFC 5280, 4.2.1.6).
const (
	tagEmail     = 1
	tagDNS       = 2
	tagDirectory = 4
	tagURI       = 6
	tagAddress   = 7
)

// subjectConstraints are a CA's name constraints on certificate subjects. Each constraint lists the
// leading components of a distinguished name, the most general first, in normalized form.
type subjectConstraints struct {
	permitted, excluded [][]string
	// complete is true if every name constraint in the CA's certificate is enforced: either here,
	// because it applies to the subject, or by crypto/x509.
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
	if ok && len(name) == 0 {
		return true // constraints do not apply to an empty subject (RFC 5280, 4.2.1.10)
	}
	begins := func(base []string) bool { return len(base) <= len(name) && slices.Equal(base, name[:len(base)]) }
	return ok && (len(c.permitted) == 0 || slices.ContainsFunc(c.permitted, begins)) && !slices.ContainsFunc(c.excluded, begins)
}

const outsideConstraints = "its certificate has a name that its authority may not certify (name constraints)"

// checkNameConstraints checks the subject of each certificate in a chain against the name
// constraints of the CAs above it. The trust anchor's constraints apply only if they are marked
// critical. Java always ignores them.
func checkNameConstraints(chain []*x509.Certificate) error {
	leaf := chain[0]
	for i := 1; i < len(chain); i++ {
		e := extension(chain[i], oidNameConstraints)
		isAnchor := i == len(chain)-1
		if e == nil || isAnchor && !e.Critical {
			continue
		}
		name := leaf.Subject.CommonName
		if !isAnchor && len(leaf.DNSNames) == 0 && isHostName(name) && !allowsHost(chain[i], name) {
			return refuseCertificate(leaf, outsideConstraints)
		}
		constraints, ok := parseSubjectConstraints(e.Value)
		for _, c := range chain[:i] {
			renewsAuthority := c != leaf && sameName(c.RawSubject, c.RawIssuer)
			if !ok || !renewsAuthority && !constraints.allow(c.RawSubject) {
				return refuseCertificate(c, outsideConstraints)
			}
		}
	}
	return nil
}

// checkHostConstraints applies the name constraints of all CAs in a chain to the host that a client
// connects to. The check in crypto/x509 is not enough, because verifyHost also accepts a common
// name and partial wildcards.
func checkHostConstraints(chain []*x509.Certificate, host string) error {
	forbids := func(authority *x509.Certificate) bool { return !allowsHost(authority, host) }
	if net.ParseIP(host) == nil && slices.ContainsFunc(chain[1:], forbids) {
		return refuse(outsideConstraints, "%s", host)
	}
	return nil
}

// isHostName reports whether Java would treat a common name as a DNS name.
func isHostName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-"
	for label := range strings.SplitSeq(strings.ToLower(name), ".") {
		if label == "" || label[0] == '-' || strings.Trim(label, allowed) != "" {
			return false
		}
	}
	return net.ParseIP(name) == nil
}

// allowsHost reports whether a CA's DNS name constraints permit host.
func allowsHost(authority *x509.Certificate, host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	within := func(domain string) bool {
		domain = strings.ToLower(domain)
		return domain == "" || host == domain || strings.HasSuffix(host, "."+strings.TrimPrefix(domain, "."))
	}
	permitted := authority.PermittedDNSDomains
	return (len(permitted) == 0 || slices.ContainsFunc(permitted, within)) && !slices.ContainsFunc(authority.ExcludedDNSDomains, within)
}
