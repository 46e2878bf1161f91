package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"gregor/internal/base/javaregex"
)

const rulesKey = "sasl.kerberos.principal.to.local.rules"

// rule is a parsed RULE:[parts:format](pattern)s/from/to/g/L. Everything after the square brackets
// is optional. The zero value is the rule DEFAULT.
type rule struct {
	parts int // number of components to match: 1 for ann@REALM, 2 for kafka/host@REALM
	// format builds the text to match from a principal. For kafka/host@REALM, $0 is REALM and $1 is
	// kafka.
	format  string
	pattern *javaregex.Pattern
	replace func(text, to string) (string, error)
	to      string
	letters string // L: lower case, U: upper case
}

var ruleSyntax = regexp.MustCompile(`^RULE:\[([12]):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$`)

func parseRules(list string) (rules []rule, err error) {
	for text := range strings.SplitSeq(cmp.Or(list, "DEFAULT"), ",") {
		text = strings.TrimSpace(text)
		if text == "DEFAULT" {
			rules = append(rules, rule{})
			continue
		}
		m := ruleSyntax.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("%s has the invalid rule %q; write DEFAULT, or a rule such as RULE:[1:$1@$0](.*@EXAMPLE.COM)s/@.*//",
				rulesKey, text)
		}
		r := rule{parts: int(m[1][0] - '0'), format: m[2], to: m[5], letters: m[7]}
		if r.pattern, err = javaregex.Compile(cmp.Or(m[3], ".*")); err != nil {
			return nil, fmt.Errorf("%s: %w", rulesKey, err)
		}
		from, err := javaregex.NewRewriter(m[4])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", rulesKey, err)
		}
		r.replace = from.ReplaceFirst
		if m[6] != "" {
			r.replace = from.Replace
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// userName maps a Kerberos principal to a user name with the first matching rule.
func userName(rules []rule, parts []string, realm, defaultRealm string) (string, error) {
	if len(parts) != 1 && len(parts) != 2 {
		return "", errors.New("the principal must be NAME@REALM or NAME/HOST@REALM")
	}
	for _, r := range rules {
		name, fits, err := r.apply(parts, realm, defaultRealm)
		switch {
		case err != nil:
			return "", err
		case !fits:
		case name == "" || strings.ContainsAny(name, "/@"):
			return "", fmt.Errorf("%s makes the name %q, which must not be empty or have a / or @", rulesKey, name)
		default:
			return name, nil
		}
	}
	if defaultRealm == "" {
		return "", fmt.Errorf("no rule of %s fits the principal; DEFAULT needs default_realm in krb5.conf (%s)", rulesKey, ConfigKey)
	}
	return "", fmt.Errorf("no rule of %s fits the principal", rulesKey)
}

func (r rule) apply(parts []string, realm, defaultRealm string) (name string, fits bool, err error) {
	if r.parts != len(parts) {
		return parts[0], r.parts == 0 && realm == defaultRealm && realm != "", nil
	}
	name = strings.NewReplacer("$0", realm, "$1", parts[0], "$2", parts[len(parts)-1]).Replace(r.format)
	fits, err = r.pattern.Matches(name)
	if !fits {
		return "", false, err
	}
	name, err = r.replace(name, r.to)
	switch r.letters {
	case "L":
		name = strings.ToLower(name)
	case "U":
		name = strings.ToUpper(name)
	}
	return name, true, err
}
