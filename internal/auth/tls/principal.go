package tls

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"

	"gregor/internal/base/javaregex"
)

// PrincipalRules are ssl.principal.mapping.rules: how the name in a client's certificate becomes the name of a user.
type PrincipalRules struct{ rules []rule }

// rule rewrites the names that its pattern matches as a whole. The one without a pattern is DEFAULT, which takes every name as it is.
type rule struct {
	pattern *javaregex.Pattern
	rewrite *javaregex.Rewriter
	to      string
	lower   bool
	upper   bool
}

// oneRule is a rule and what separates it from the next one.
var oneRule = regexp.MustCompile(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)

// ParsePrincipalRules reads the setting. "" is DEFAULT.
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
			return nil, fmt.Errorf("ssl.principal.mapping.rules: invalid rule %q; write DEFAULT or RULE:pattern/replacement/, followed by L or U for lower or upper case", rest)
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

// Name is the name of the user that a certificate is for. The first rule that matches counts.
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
