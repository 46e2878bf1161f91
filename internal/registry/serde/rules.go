package serde

import (
	"encoding/json"
	"fmt"
	"slices"

	"gregor/internal/registry/client"
)

// ruleSet contains the rules that affect encoding and decoding. It omits migration rules, which
// matter only to readers that convert data to another schema version.
type ruleSet struct {
	Domain   []rule `json:"domainRules"`   // rules that encrypt, mask or check fields
	Encoding []rule `json:"encodingRules"` // rules that encrypt the whole payload
}

type rule struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Mode     string `json:"mode"`
	Disabled bool   `json:"disabled"`
}

func rulesOf(s client.Schema) (rules ruleSet, err error) {
	if len(s.RuleSet) == 0 {
		return ruleSet{}, nil
	}
	if err := json.Unmarshal(s.RuleSet, &rules); err != nil {
		return ruleSet{}, fmt.Errorf("the rules of the schema cannot be read: %w", err)
	}
	return rules, nil
}

// CheckWritable returns an error if the schema has a rule that writers must execute. Ignoring such
// a rule could write data in plain text that must be encrypted.
func CheckWritable(s client.Schema) error {
	rules, err := rulesOf(s)
	for _, r := range slices.Concat(rules.Domain, rules.Encoding) {
		if !r.Disabled && r.Mode != "READ" {
			return fmt.Errorf(
				"the schema has the rule %q of type %s, which gregor cannot execute; write its records with a client that can",
				r.Name, r.Type)
		}
	}
	return err
}

// CheckReadable returns an error if the schema has an encoding rule, because its data cannot be
// decoded without executing the rule. Rules on single fields are allowed; such fields are shown as
// stored.
func CheckReadable(s client.Schema) error {
	rules, err := rulesOf(s)
	for _, r := range rules.Encoding {
		if !r.Disabled {
			return fmt.Errorf("the data is encoded by the rule %q of type %s, which gregor cannot execute", r.Name, r.Type)
		}
	}
	return err
}
