package tls

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"

	"gregor/internal/base/javaregex"
)

// PrincipalRules is the parsed ssl.principal.mapping.rules, which maps the subject of a client
// certificate to a user name.
type PrincipalRules struct{ rules []rule }

// rule rewrites the subjects that fully match its pattern. A rule without a pattern is DEFAULT,
// which returns every subject unchanged.
type rule struct {
	pattern *javaregex.Pattern
	rewrite *javaregex.Rewriter
	to      string
	lower   bool
	upper   bool
}

// oneRule matches one rule and the separator after it.
var oneRule = regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)

// ParsePrincipalRules parses ssl.principal.mapping.rules. An empty text means DEFAULT.
func ParsePrincipalRules(text string) (*PrincipalRules, error) {
	if strings.TrimSpace(text) == "" {
		text = "DEFAULT"
	}
	p := &PrincipalRules{}
	for rest := text; ; {
		rest = strings.TrimLeft(rest, ", \t\n")
		if rest == "" {
			return p, nil
		}
		m := oneRule.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf(
				"ssl.principal.mapping.rules: invalid rule %q; write DEFAULT or RULE:pattern/replacement/, followed by L or U for lower or upper case",
				rest)
		}
		rest = rest[len(m[0]):]
		r := rule{to: m[3], lower: m[4] == "L", upper: m[4] == "U"}
		if m[1] == "" {
			var err error
			if r.pattern, err = javaregex.Compile(m[2]); err == nil {
				r.rewrite, err = javaregex.NewRewriter(m[2])
			}
			if err != nil {
				return nil, fmt.Errorf("ssl.principal.mapping.rules: %w", err)
			}
		}
		p.rules = append(p.rules, r)
	}
}

// Name returns the user name for a certificate, according to the first matching rule.
func (p *PrincipalRules) Name(c *x509.Certificate) (string, error) { return p.apply(DN(c.RawSubject)) }

func (p *PrincipalRules) apply(name string) (string, error) {
	for _, r := range p.rules {
		if r.pattern == nil {
			return name, nil
		}
		matches, err := r.pattern.Matches(name)
		if err != nil {
			return "", err
		}
		if !matches {
			continue
		}
		user, err := r.rewrite.Replace(name, r.to)
		switch {
		case err != nil:
			return "", err
		case r.lower:
			user = strings.ToLower(user)
		case r.upper:
			user = strings.ToUpper(user)
		}
		return user, nil
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches the certificate's name %s", name)
}
