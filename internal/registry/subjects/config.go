package subjects

import "strings"

// Config is the configuration of a subject or context.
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

// Tidy converts a freshly decoded config to the canonical form in which it is stored.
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

// Valid reports whether l is a known compatibility level.
func (l Level) Valid() bool { return l == "NONE" || l.Backward() || l.Forward() }

// Backward reports whether a new schema must read old data.
func (l Level) Backward() bool { return l.direction() == "BACKWARD" || l.direction() == "FULL" }

// Forward reports whether old schemas must read new data.
func (l Level) Forward() bool { return l.direction() == "FORWARD" || l.direction() == "FULL" }

// Transitive reports whether a new schema is checked against all earlier versions instead of only
// the latest.
func (l Level) Transitive() bool { return l.direction() != string(l) }

func (l Level) direction() string { return strings.TrimSuffix(string(l), "_TRANSITIVE") }

// Mode determines which changes a subject or context allows.
type Mode string

// The modes. As in Confluent's registry 8.3, ReadOnlyOverride behaves like ReadOnly, and Forward
// like Import.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"
	Forward          Mode = "FORWARD"
)

// Valid reports whether m is a known mode.
func (m Mode) Valid() bool { return m == ReadWrite || m.IsReadOnly() || m.Imports() }

// IsReadOnly reports whether the mode forbids all changes except to the mode itself.
func (m Mode) IsReadOnly() bool { return m == ReadOnly || m == ReadOnlyOverride }

// Imports reports whether clients choose the ids of new schemas in this mode.
func (m Mode) Imports() bool { return m == Import || m == Forward }
