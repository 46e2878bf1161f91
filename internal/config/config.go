package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Scope is the kind of resource that a key configures.
type Scope int8

const (
	ScopeBroker Scope = iota
	ScopeTopic
	ScopeGroup
	ScopeClientMetrics
)

func (s Scope) String() string {
	return [...]string{"broker", "topic", "group", "client-metrics"}[s]
}

// Type is the type of a setting's value. The constants have the numbers that DescribeConfigs uses.
type Type int8

const (
	TypeBoolean  Type = 1
	TypeString   Type = 2
	TypeInt      Type = 3
	TypeShort    Type = 4
	TypeLong     Type = 5
	TypeDouble   Type = 6
	TypeList     Type = 7
	TypeClass    Type = 8
	TypePassword Type = 9
)

var typeNames = map[string]Type{
	"BOOLEAN": TypeBoolean, "STRING": TypeString, "INT": TypeInt, "SHORT": TypeShort, "LONG": TypeLong,
	"DOUBLE": TypeDouble, "LIST": TypeList, "CLASS": TypeClass, "PASSWORD": TypePassword,
}

func (t Type) String() string {
	for name, typ := range typeNames {
		if typ == t {
			return name
		}
	}
	return "UNKNOWN"
}

// Update says whether a broker key can change while the broker runs (KIP-226).
type Update int8

const (
	ReadOnly    Update = iota // The key can be set only in the properties file.
	PerBroker                 // The key can be changed for a single broker.
	ClusterWide               // The key can be changed for all brokers, or for a single broker.
)

// Source identifies where a value comes from. The constants have the numbers that DescribeConfigs
// uses.
type Source int8

const (
	SourceUnknown        Source = 0
	SourceTopic          Source = 1
	SourceBroker         Source = 2 // set at run time for one broker
	SourceClusterDefault Source = 3 // set at run time for all brokers
	SourceStatic         Source = 4 // the properties file
	SourceDefault        Source = 5
	SourceBrokerLogger   Source = 6
	SourceClientMetrics  Source = 7
	SourceGroup          Source = 8
)

func (s Source) String() string {
	switch s {
	case SourceTopic:
		return "DYNAMIC_TOPIC_CONFIG"
	case SourceBroker:
		return "DYNAMIC_BROKER_CONFIG"
	case SourceClusterDefault:
		return "DYNAMIC_DEFAULT_BROKER_CONFIG"
	case SourceStatic:
		return "STATIC_BROKER_CONFIG"
	case SourceDefault:
		return "DEFAULT_CONFIG"
	case SourceBrokerLogger:
		return "DYNAMIC_BROKER_LOGGER_CONFIG"
	case SourceClientMetrics:
		return "DYNAMIC_CLIENT_METRICS_CONFIG"
	case SourceGroup:
		return "DYNAMIC_GROUP_CONFIG"
	}
	return "UNKNOWN"
}

// Key defines one setting. The definitions are loaded from the tables in the directory facts/.
type Key struct {
	Scope   Scope
	Name    string
	Type    Type
	Default *string // Default is nil if the key has no default.
	// ValidText describes the valid values as Kafka's documentation does. It is empty if every
	// value of the type is valid.
	ValidText string
	// High is set if Kafka's documentation gives the key the importance HIGH.
	High bool
	// Internal is set for keys that Kafka does not document.
	Internal bool
	Update   Update
	Status   Status
	// Why explains the Status. If Status is [Later] (not implemented yet), Why is a key of the map
	// missingFeatures.
	Why string
	// Removed is set for keys that exist in Kafka 3.9, but not in 4.x.
	Removed bool
	// Own is set for keys that Kafka's table of settings lacks: those of gregor itself, of the
	// authorizer, and of plugins.
	Own bool
	// Inherits lists the broker keys that provide the default of a topic or group key. The first
	// broker key that is set wins.
	Inherits []Inherit

	valid  rule
	parsed any // the parsed Default
}

// Status describes how far gregor supports a key.
type Status int8

const (
	// Used marks a key that works as in Kafka.
	Used Status = iota
	// Refused marks an unsupported key that must keep its default. Silently ignoring another value
	// would put security, durability or data at risk.
	Refused
	// Irrelevant keys have no meaning in gregor, and are ignored.
	Irrelevant
	// Later marks a key of a feature that this version lacks. The key is accepted with a warning.
	Later
)

var statusNames = map[string]Status{"used": Used, "refused": Refused, "irrelevant": Irrelevant, "later": Later}

// missingFeatures describes the Kafka features that this version lacks. Settings with the status
// [Later] refer to an entry through Key.Why.
var missingFeatures = map[string]string{
	"metrics": "JMX and Java reporters of metrics (web.listener serves Prometheus)",
}

// Inherit names a broker key. Its value, multiplied by Factor, is the default of a topic or group
// key.
type Inherit struct {
	Name   string
	Factor int64
}

// Sensitive reports whether the value must never be shown.
func (k *Key) Sensitive() bool { return k.Type == TypePassword }

// Error describes an invalid setting. The operation that returns it has changed nothing.
type Error struct {
	Key    string
	Value  *string // Value is nil if the setting has no value.
	Reason string  // Reason explains the error, with Kafka's message if there is one.
	Valid  string  // Valid describes the valid values, and may be empty.

	whole bool // whole means that Reason is the complete message.
	long  bool // long means that the message also lists the valid values.
}

// Error returns the same message as Apache Kafka's broker and tools. If the error comes from
// [ParseBroker], the message also lists the valid values.
func (e *Error) Error() string {
	value := "null"
	if e.Value != nil {
		value = *e.Value
	}
	text := fmt.Sprintf("Invalid value %s for configuration %s: %s", value, e.Key, e.Reason)
	if e.whole {
		text = e.Reason
	}
	if e.long && e.Valid != "" {
		text += "; valid values: " + e.Valid
	}
	return text
}

// Warning describes a setting that is accepted, but has no effect or is probably a mistake.
type Warning struct {
	Key     string
	Message string
}

func (w Warning) String() string { return w.Key + ": " + w.Message }

func (k *Key) fail(value string, reason string) *Error {
	if k.Sensitive() {
		value = "[hidden]"
	}
	return &Error{Key: k.Name, Value: &value, Reason: reason, Valid: k.ValidText}
}

// Parse checks text against the type and the valid values of the key. It returns a bool, string,
// int64 (INT, SHORT, LONG), float64 or []string. The error is an [*Error].
func (k *Key) Parse(text string) (any, error) {
	v, err := k.parseType(text)
	if err != nil {
		return nil, err
	}
	if k.valid != nil {
		if reason := k.valid(v); reason != "" {
			return nil, k.fail(text, reason)
		}
	}
	return v, nil
}

func (k *Key) parseType(text string) (any, error) {
	trimmed := trim(text)
	switch k.Type {
	case TypeBoolean:
		switch strings.ToLower(trimmed) {
		case "true":
			return true, nil
		case "false":
			return false, nil
		}
		return nil, k.fail(text, "Expected value to be either true or false")
	case TypeInt, TypeShort, TypeLong:
		bits := map[Type]int{TypeInt: 32, TypeShort: 16, TypeLong: 64}[k.Type]
		n, err := strconv.ParseInt(trimmed, 10, bits)
		if err != nil {
			return nil, k.fail(text, "Not a number of type "+k.Type.String())
		}
		return n, nil
	case TypeDouble:
		f, err := strconv.ParseFloat(trimmed, 64)
		if err != nil {
			return nil, k.fail(text, "Not a number of type DOUBLE")
		}
		return f, nil
	case TypeList:
		return withoutDuplicates(splitList(text)), nil
	default:
		return trimmed, nil
	}
}

// withoutDuplicates keeps only the first occurrence of each element, as Kafka does for lists
// (KIP-1161).
func withoutDuplicates(list []string) []string {
	var kept []string
	for _, s := range list {
		if !slices.Contains(kept, s) {
			kept = append(kept, s)
		}
	}
	return kept
}

// splitList splits at commas and removes blanks around the elements. An empty text is an empty
// list.
func splitList(text string) []string {
	text = strings.TrimSpace(text)
	if text == "" {
		return nil
	}
	parts := strings.Split(text, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}
