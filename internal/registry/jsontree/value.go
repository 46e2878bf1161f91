package jsontree

import (
	"slices"
	"strconv"
	"strings"
)

// Kind is the type of a JSON value.
type Kind uint8

// The kinds of JSON values.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

// String returns the name of the kind for error messages, such as "an array".
func (k Kind) String() string {
	return [...]string{"null", "a boolean", "a number", "a string", "an array", "an object"}[k]
}

// Value is a node of a JSON tree. It is safe for concurrent reads. A nil *Value represents an
// absent value, on which Is, IsInteger and Get may be called.
type Value struct {
	Kind    Kind
	Bool    bool
	Text    string // the content of a String, or a Number as it was written
	Items   []*Value
	Members []Member // the members of an Object; change the keys only with Set and Delete

	// positions maps each key to its index in Members. Set builds it only when the object has more
	// than searchedMembers keys.
	positions map[string]int
}

// Member is a key of an object with its value.
type Member struct {
	Key   string
	Value *Value
}

// searchedMembers is the number of members up to which a linear search is cheaper than a map.
const searchedMembers = 12

// NewString returns a Value of kind String.
func NewString(s string) *Value { return &Value{Kind: String, Text: s} }

// NewStrings returns an Array of Strings.
func NewStrings(texts []string) *Value {
	array := &Value{Kind: Array}
	for _, s := range texts {
		array.Items = append(array.Items, NewString(s))
	}
	return array
}

// Is reports whether v is non-nil and of kind k.
func (v *Value) Is(k Kind) bool { return v != nil && v.Kind == k }

// IsInteger reports whether v is a number that is written with neither a fraction nor an exponent.
func (v *Value) IsInteger() bool {
	return v.Is(Number) && strings.TrimLeft(v.Text, "-0123456789") == ""
}

// Int returns the value of v if v is an integer that fits into the given number of bits.
func (v *Value) Int(bits int) (n int64, ok bool) {
	if !v.Is(Number) {
		return 0, false
	}
	n, err := strconv.ParseInt(v.Text, 10, bits)
	return n, err == nil
}

// Float returns the float64 that is nearest to a Number, which may be infinite.
func (v *Value) Float() float64 {
	f, _ := strconv.ParseFloat(v.Text, 64)
	return f
}

// Get returns the value of a key in constant time, or nil if v is not an object with that key.
func (v *Value) Get(key string) *Value {
	if v == nil {
		return nil
	}
	if i, ok := v.position(key); ok {
		return v.Members[i].Value
	}
	return nil
}

// Set sets the value of a key in an object. An existing key keeps its position.
func (v *Value) Set(key string, value *Value) {
	if i, ok := v.position(key); ok {
		v.Members[i].Value = value
		return
	}
	v.Members = append(v.Members, Member{key, value})
	if v.positions == nil {
		v.index()
		return
	}
	v.positions[key] = len(v.Members) - 1
}

// Delete removes a key from an object, in linear time.
func (v *Value) Delete(key string) {
	if i, ok := v.position(key); ok {
		v.Members = slices.Delete(v.Members, i, i+1)
		v.index()
	}
}

func (v *Value) position(key string) (int, bool) {
	if v.positions != nil {
		i, ok := v.positions[key]
		return i, ok
	}
	i := slices.IndexFunc(v.Members, func(m Member) bool { return m.Key == key })
	return i, i >= 0
}

func (v *Value) index() {
	v.positions = nil
	if len(v.Members) <= searchedMembers {
		return
	}
	v.positions = make(map[string]int, len(v.Members))
	for i, m := range v.Members {
		v.positions[m.Key] = i
	}
}

// TagsKey is the key under which Avro and JSON Schema objects list their tags.
const TagsKey = "confluent:tags"

// Tags returns the distinct strings in the array under TagsKey, in their order. v may be nil.
func (v *Value) Tags() (tags []string) {
	array := v.Get(TagsKey)
	if array == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, item := range array.Items {
		if item.Is(String) && !seen[item.Text] {
			seen[item.Text] = true
			tags = append(tags, item.Text)
		}
	}
	return tags
}

// SetTags replaces the tags of an object. It removes TagsKey if there are no tags.
func (v *Value) SetTags(tags []string) {
	if len(tags) == 0 {
		v.Delete(TagsKey)
		return
	}
	v.Set(TagsKey, NewStrings(tags))
}
