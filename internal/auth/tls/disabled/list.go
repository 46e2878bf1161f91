package disabled

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/base/properties"
)

// These are the values of the "usage" constraint in a disabledAlgorithms entry. Other values, such
// as SignedJAR, are accepted but never match.
const (
	TLSServer            = "TLSServer"
	TLSClient            = "TLSClient"
	HandshakeSignature   = "HandshakeSignature"
	CertificateSignature = "CertificateSignature"
)

// Use describes an algorithm and the context in which it is used.
type Use struct {
	Names   []string // Java's names for the algorithm and its components
	KeyBits int      // the key size, or 0 if the Use is not a key or curve
	Usages  []string
	// PublicAuthority reports whether the chain ends at one of the system's CAs. A nil function
	// means false.
	PublicAuthority func() bool
}

// List contains the entries of one or more disabledAlgorithms properties. An empty List forbids
// nothing.
type List []entry

// entry is one item of a disabledAlgorithms property. It forbids the named algorithm if all its
// conditions are met.
type entry struct {
	property, text string
	name           string
	conditions     []func(Use) bool
}

// Parse parses a Java security property such as jdk.tls.disabledAlgorithms. It skips the entry
// "include jdk.disabled.namedCurves", so the caller must add those curves itself.
func Parse(property, value string) (List, error) {
	var list List
	for _, text := range Split(value) {
		text = strings.Join(strings.Fields(text), " ")
		if strings.EqualFold(text, "include jdk.disabled.namedCurves") {
			continue
		}
		e, err := parseEntry(text)
		if err != nil {
			return nil, fmt.Errorf("%s: the entry %q is not valid: %w", property, text, err)
		}
		e.property = property
		list = append(list, e)
	}
	return list, nil
}

// Split splits a comma-separated Java property, whose whole value may be in double quotes.
func Split(value string) []string {
	value = strings.TrimSpace(value)
	if len(value) > 1 && value[0] == '"' && value[len(value)-1] == '"' {
		value = value[1 : len(value)-1]
	}
	return properties.List(value)
}

func parseEntry(text string) (entry, error) {
	name, rest, _ := strings.Cut(text, " ")
	isCurve := strings.EqualFold(name, "NIST") || strings.EqualFold(name, "X9.62")
	if isCurve && !strings.Contains(rest, " ") { // such as "NIST P-256"
		name, rest = text, ""
	}
	e := entry{text: text, name: name}
	if strings.Contains(name, "*") && (!strings.HasPrefix(name, "TLS_") || strings.ContainsAny(name, `?[\`)) {
		return e, errors.New("only the name of a cipher suite, which begins with TLS_, may have a *")
	}
	if rest == "" {
		return e, nil
	}
	for part := range strings.SplitSeq(rest, "&") {
		condition, err := parseCondition(strings.Fields(part))
		if err != nil {
			return e, err
		}
		e.conditions = append(e.conditions, condition)
	}
	return e, nil
}

func parseCondition(words []string) (func(Use) bool, error) {
	switch {
	case len(words) == 3 && words[0] == "keySize":
		return parseKeySize(words[1], words[2])
	case len(words) == 1 && strings.EqualFold(words[0], "jdkCA"):
		return func(u Use) bool { return u.PublicAuthority != nil && u.PublicAuthority() }, nil
	case len(words) == 2 && words[0] == "denyAfter":
		day, err := time.Parse(time.DateOnly, words[1])
		if err != nil {
			return nil, errors.New("write the date as YYYY-MM-DD")
		}
		return func(Use) bool { return !time.Now().Before(day) }, nil
	case len(words) > 1 && words[0] == "usage":
		return func(u Use) bool {
			return slices.ContainsFunc(words[1:], func(usage string) bool { return lists.ContainsFold(u.Usages, usage) })
		}, nil
	}
	return nil, errors.New(
		`put commas between entries; after a name may stand "keySize < N", "jdkCA", "denyAfter DATE" and "usage NAME", joined by &`)
}

func parseKeySize(operator, number string) (func(Use) bool, error) {
	limit, err := strconv.Atoi(number)
	if err != nil || !slices.Contains([]string{"<", "<=", "==", "!=", ">=", ">"}, operator) {
		return nil, errors.New("write keySize, one of < <= == != >= >, and a number of bits")
	}
	return func(u Use) bool {
		switch {
		case u.KeyBits == 0:
			return false
		case u.KeyBits < limit:
			return operator == "<" || operator == "<=" || operator == "!="
		case u.KeyBits > limit:
			return operator == ">" || operator == ">=" || operator == "!="
		}
		return operator == "==" || operator == "<=" || operator == ">="
	}, nil
}

// Check returns an error if the list forbids u. The error names the matching entry.
func (l List) Check(u Use) error {
	for _, e := range l {
		if e.forbids(u) {
			return fmt.Errorf("%s has the entry %q", e.property, e.text)
		}
	}
	return nil
}

func (e entry) forbids(u Use) bool {
	if !slices.ContainsFunc(u.Names, e.names) {
		return false
	}
	for _, holds := range e.conditions {
		if !holds(u) {
			return false
		}
	}
	return true
}

func (e entry) names(name string) bool {
	if !strings.Contains(e.name, "*") {
		return strings.EqualFold(e.name, name)
	}
	// The pattern is always valid, because parseEntry allows no special character except "*".
	matches, _ := path.Match(e.name, name)
	return matches
}
