package subjects

import "strings"

// Config is the configuration of a scope.
type Config struct {
	Alias              string    `json:"alias,omitempty"`
	AliasForDeks       string    `json:"aliasForDeks,omitempty"`
	Normalize          *bool     `json:"normalize,omitzero"`
	ValidateFields     *bool     `json:"validateFields,omitzero"`
	ValidateNewSchemas *bool     `json:"validateNewSchemas,omitzero"`
	ValidateRules      *bool     `json:"validateRules,omitzero"`
	Level              Level     `json:"compatibilityLevel,omitempty"`
	Policy             string    `json:"compatibilityPolicy,omitempty"`
	Group              string    `json:"compatibilityGroup,omitempty"`
	DefaultMetadata    *Metadata `json:"defaultMetadata,omitzero"`
	OverrideMetadata   *Metadata `json:"overrideMetadata,omitzero"`
	DefaultRuleSet     *RuleSet  `json:"defaultRuleSet,omitzero"`
	OverrideRuleSet    *RuleSet  `json:"overrideRuleSet,omitzero"`
}

// Tidy brings a freshly decoded config into its stored form.
func (c *Config) Tidy() {
	c.Level = Level(strings.ToUpper(string(c.Level)))
	c.Policy = strings.ToUpper(c.Policy)
	c.DefaultMetadata.Tidy()
	c.OverrideMetadata.Tidy()
	c.DefaultRuleSet.Tidy()
	c.OverrideRuleSet.Tidy()
}

// Level is a compatibility level, in upper case.
type Level string

// Valid reports whether the level exists.
func (l Level) Valid() bool { return l == "NONE" || l.Backward() || l.Forward() }

// Backward reports whether a new schema must read old data.
func (l Level) Backward() bool { return l.direction() == "BACKWARD" || l.direction() == "FULL" }

// Forward reports whether old schemas must read new data.
func (l Level) Forward() bool { return l.direction() == "FORWARD" || l.direction() == "FULL" }

// Transitive reports whether all versions count, and not only the latest.
func (l Level) Transitive() bool { return l.direction() != string(l) }

func (l Level) direction() string { return strings.TrimSuffix(string(l), "_TRANSITIVE") }

// Mode says which changes a scope allows.
type Mode string

// The modes. As in Confluent's 8.3, ReadOnlyOverride acts as ReadOnly, and Forward as Import.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"
	Forward          Mode = "FORWARD"
)

// Valid reports whether the mode exists.
func (m Mode) Valid() bool { return m == ReadWrite || m.IsReadOnly() || m.Imports() }

// IsReadOnly reports whether only the mode itself may change.
func (m Mode) IsReadOnly() bool { return m == ReadOnly || m == ReadOnlyOverride }

// Imports reports whether clients choose the ids.
func (m Mode) Imports() bool { return m == Import || m == Forward }
