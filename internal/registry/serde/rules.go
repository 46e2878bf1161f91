package serde

import (
	"encoding/json"
	"fmt"
	"slices"

	"gregor/internal/registry/client"
)

// ruleSet lacks the migration rules, which only matter to a reader that wants another version than the writer's.
type ruleSet struct {
	Domain   []rule `json:"domainRules"`   // encrypt, mask or check fields
	Encoding []rule `json:"encodingRules"` // encrypt all of the data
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

// CheckWritable refuses a schema whose writers must execute a rule. Without it a record could have in plain text what must be encrypted.
func CheckWritable(s client.Schema) error {
	rules, err := rulesOf(s)
	for _, r := range slices.Concat(rules.Domain, rules.Encoding) {
		if !r.Disabled && r.Mode != "READ" {
			return fmt.Errorf("the schema has the rule %q of type %s, which gregor cannot execute; write its records with a client that can", r.Name, r.Type)
		}
	}
	return err
}

// checkReadable refuses a schema whose data is not in its format. Single encrypted fields are shown as they are stored.
func checkReadable(s client.Schema) error {
	rules, err := rulesOf(s)
	for _, r := range rules.Encoding {
		if !r.Disabled {
			return fmt.Errorf("the data is encoded by the rule %q of type %s, which gregor cannot execute", r.Name, r.Type)
		}
	}
	return err
}
