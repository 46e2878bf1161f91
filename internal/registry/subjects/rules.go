package subjects

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

const maxRuleNameBytes = 256

// RuleSet contains the rules that clients execute on records. The registry only stores them. Its
// exported methods accept a nil receiver.
type RuleSet struct {
	Migration []Rule `json:"migrationRules,omitempty"`
	Domain    []Rule `json:"domainRules,omitempty"`
	Encoding  []Rule `json:"encodingRules,omitempty"`
	EnableAt  string `json:"enableAt,omitempty"`
}

// Rule is a check or a transformation that clients apply to records, such as the encryption of a
// field.
type Rule struct {
	Name      string            `json:"name,omitempty"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind"`
	Mode      string            `json:"mode"`
	Type      string            `json:"type,omitempty"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// Tidy converts s to canonical form: it fills in defaults, sorts the tags, and replaces empty
// collections with nil.
func (s *RuleSet) Tidy() {
	if s == nil {
		return
	}
	for _, phase := range s.phases() {
		var tidy []Rule
		for _, r := range *phase {
			r.Kind = cmp.Or(r.Kind, "TRANSFORM")
			r.Mode = cmp.Or(r.Mode, "WRITEREAD")
			r.Tags = sortedSet(r.Tags)
			r.Params = nilIfEmpty(r.Params)
			tidy = append(tidy, r)
		}
		*phase = tidy
	}
}

func (s *RuleSet) phases() [3]*[]Rule { return [3]*[]Rule{&s.Migration, &s.Domain, &s.Encoding} }
func (s *RuleSet) all() []Rule        { return slices.Concat(s.Migration, s.Domain, s.Encoding) }

// HasType reports whether s contains a rule of the given type.
func (s *RuleSet) HasType(ruleType string) bool {
	return s != nil && slices.ContainsFunc(s.all(), func(r Rule) bool { return r.Type == ruleType })
}

// Merge returns the rules of s followed by those of the argument. If both have a rule with the same
// name and phase, the argument's rule wins.
func (s *RuleSet) Merge(over *RuleSet) *RuleSet {
	if s == nil || over == nil {
		return cmp.Or(s, over)
	}
	merged := *s
	merged.EnableAt = cmp.Or(over.EnableAt, s.EnableAt)
	for i, phase := range merged.phases() {
		added := *over.phases()[i]
		var names []string
		for _, r := range added {
			names = append(names, r.Name)
		}
		*phase = append(rulesWithout(*phase, names), added...)
	}
	return &merged
}

// Without returns a copy that lacks the named rules.
func (s *RuleSet) Without(names []string) *RuleSet {
	if s == nil {
		return nil
	}
	rest := *s
	for _, phase := range rest.phases() {
		*phase = rulesWithout(*phase, names)
	}
	return &rest
}

func rulesWithout(rules []Rule, names []string) (rest []Rule) {
	names = slices.Sorted(slices.Values(names))
	for _, r := range rules {
		if _, named := slices.BinarySearch(names, r.Name); !named {
			rest = append(rest, r)
		}
	}
	return rest
}

// Validate returns an error for rules that clients or Confluent's registry could not read.
func (s *RuleSet) Validate() error {
	if s == nil {
		return nil
	}
	if !slices.Contains([]string{"", "ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"}, s.EnableAt) {
		return errors.New("enableAt must be ALL, CLIENT, GATEWAY, SERVER or NONE")
	}
	seen := map[string]bool{}
	for i, r := range s.all() {
		if seen[r.Name] {
			return fmt.Errorf("two rules have the name %q", r.Name)
		}
		seen[r.Name] = true
		if err := r.validate(i < len(s.Migration)); err != nil {
			return fmt.Errorf("rule %q: %w", r.Name, err)
		}
	}
	return nil
}

func (r Rule) validate(isMigration bool) error {
	forth, back, both := "WRITE", "READ", "WRITEREAD"
	if isMigration {
		forth, back, both = "UPGRADE", "DOWNGRADE", "UPDOWN"
	}
	switch {
	case !isRuleName(r.Name):
		return fmt.Errorf("a name has up to %d letters, digits, _ and -, and begins with a letter or _", maxRuleNameBytes)
	case r.Type == "":
		return errors.New("it needs a type, such as CEL")
	case r.Kind != "TRANSFORM" && r.Kind != "CONDITION":
		return errors.New("its kind must be TRANSFORM or CONDITION")
	case r.Mode != forth && r.Mode != back && r.Mode != both:
		return fmt.Errorf("its mode must be %s, %s or %s", forth, back, both)
	case r.Mode != both && strings.Contains(r.OnSuccess+r.OnFailure, ","):
		return fmt.Errorf("it has two actions, so its mode must be %s", both)
	}
	return nil
}

func isRuleName(name string) bool {
	for i, c := range name {
		allowed := unicode.IsLetter(c) || c == '_' || i > 0 && (unicode.IsDigit(c) || c == '-')
		if !allowed {
			return false
		}
	}
	return name != "" && len(name) <= maxRuleNameBytes
}

func (s *RuleSet) appendIdentity(b []byte) []byte {
	for _, r := range s.all() {
		b = appendAll(b, r.Name, r.Doc, r.Kind, r.Mode, r.Type)
		b = appendPairs(appendAll(b, r.Tags...), r.Params)
		b = appendAll(b, r.Expr, r.OnSuccess, r.OnFailure)
		if r.Disabled {
			b = append(b, 1)
		}
	}
	return append(b, s.EnableAt...)
}
