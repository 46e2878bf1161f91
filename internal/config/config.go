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

// Type is the type of a value. The numbers are those of DescribeConfigs responses.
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
	ReadOnly    Update = iota // only in the properties file
	PerBroker                 // for one broker
	ClusterWide               // for all brokers, or for one
)

// Source says where a value comes from. The numbers are those of DescribeConfigs responses.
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

// Key is one row of the table.
type Key struct {
	Scope     Scope
	Name      string
	Type      Type
	Default   *string // nil: no value
	ValidText string  // valid values in the words of Kafka's documentation; "" if all values of the type are valid
	High      bool    // importance HIGH
	Internal  bool    // not part of Kafka's documented interface
	Update    Update
	Status    Status
	Why       string    // reason for the status; for Later, a key of laterBrings
	Removed   bool      // Kafka 3.9 has this key, 4.x does not
	Own       bool      // Kafka does not have this key
	Inherits  []Inherit // for topic and group keys: broker keys with the default value; the first one that is set wins

	valid  rule
	parsed any // the parsed Default
}

// Status says whether a key works.
type Status int8

const (
	Used       Status = iota // works as in Kafka
	Refused                  // values other than the default are refused, because ignoring them would cost security, durability or data
	Irrelevant               // has no meaning in this program
	Later                    // accepted with a warning, because this version does not have the feature
)

var statusNames = map[string]Status{"used": Used, "refused": Refused, "irrelevant": Irrelevant, "later": Later}

// laterBrings names the features that keys with the status Later belong to, by the word in the table.
var laterBrings = map[string]string{
	"metrics": "JMX and Java reporters of metrics (web.listener serves Prometheus)",
}

// Inherit names a broker key. Its value, multiplied by Factor, is the default of a topic or group key.
type Inherit struct {
	Name   string
	Factor int64
}

// Sensitive reports whether the value must never be shown.
func (k *Key) Sensitive() bool { return k.Type == TypePassword }

// An Error is an invalid value. Nothing was changed.
type Error struct {
	Key    string
	Value  *string // nil: no value
	Reason string  // what is wrong, in Kafka's words if it has a message
	Valid  string  // the valid values; "" if Reason is enough

	whole bool // Reason is the whole message, as in Kafka
	long  bool // the message also lists the valid values
}

// Error returns the message of Apache Kafka's broker and tools. [ParseBroker] adds the valid values.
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

// A Warning is about a key that is accepted but has no effect.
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

// Parse checks text against the type and the valid values of the key. It returns a bool, string, int64 (INT, SHORT,
// LONG), float64 or []string. The error is an [*Error].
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
		return once(splitList(text)), nil
	default:
		return trimmed, nil
	}
}

// once removes duplicates from a list, as Kafka does (KIP-1161).
func once(list []string) []string {
	var kept []string
	for _, s := range list {
		if !slices.Contains(kept, s) {
			kept = append(kept, s)
		}
	}
	return kept
}

// splitList splits at commas and removes blanks around the elements. An empty text is an empty list.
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
