package config

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Values is the effective configuration of one broker, topic or group. It never changes.
type Values struct {
	scope  Scope
	layers []layer           // the first layer that has a key wins
	extra  map[string]string // properties with unknown names
	typed  map[string]any    // typed contains the parsed value of each key that a layer sets.
	source map[string]Source
	parent *Values // parent is the broker's configuration, from which a topic or group inherits.

	references map[Source]references // the dynamic settings whose values contain a ${...}
	leftovers  []Warning             // what was taken out of the static properties
}

// layer is a set of properties from one source.
type layer struct {
	source Source
	props  map[string]string
}

// newValues parses layers, which are in order of precedence. It keeps unknown keys in Values.extra.
func newValues(scope Scope, parent *Values, layers ...layer) (*Values, error) {
	layers = withoutJavaAtRunTime(scope, layers)
	v := &Values{
		scope:  scope,
		layers: layers,
		parent: parent,
		typed:  map[string]any{},
		source: map[string]Source{},
		extra:  map[string]string{},
	}
	for _, l := range layers {
		for _, name := range sortedKeys(l.props) {
			key := Lookup(scope, name)
			if key == nil {
				if _, ok := v.extra[name]; !ok && !isProcessWide(name) {
					v.extra[name] = l.props[name]
				}
				continue
			}
			parsed, err := key.Parse(l.props[name])
			if err != nil {
				return nil, err
			}
			if _, ok := v.source[name]; ok {
				continue
			}
			v.typed[name], v.source[name] = parsed, l.source
		}
	}
	return v, nil
}

// raw returns the unparsed effective value of a key, and its source. ok is false if the key has no
// value.
func (v *Values) raw(k *Key) (text string, source Source, ok bool) {
	for _, l := range v.layers {
		if s, ok := l.props[k.Name]; ok {
			return s, l.source, true
		}
	}
	if v.parent != nil && len(k.Inherits) > 0 {
		return v.inherited(k)
	}
	if k.Default == nil {
		return "", SourceDefault, false
	}
	return *k.Default, SourceDefault, true
}

// inherited returns the value that a topic or group key inherits from the broker. It uses the first
// broker key in k.Inherits that is explicitly set, or else the first that has a default.
func (v *Values) inherited(k *Key) (text string, source Source, ok bool) {
	var first *Inherit
	for i := range k.Inherits {
		in := &k.Inherits[i]
		bk := Lookup(ScopeBroker, in.Name)
		s, src, has := v.parent.raw(bk)
		if has && src != SourceDefault {
			return scale(s, in.Factor), src, true
		}
		if has && first == nil {
			first = in
		}
	}
	if first == nil {
		return "", SourceDefault, false
	}
	s, _, _ := v.parent.raw(Lookup(ScopeBroker, first.Name))
	return scale(s, first.Factor), SourceDefault, true
}

// value returns the parsed value of the named setting, or nil if the setting has no value.
func (v *Values) value(name string, want ...Type) any {
	k := Lookup(v.scope, name)
	if k == nil {
		panic(fmt.Sprintf("config: no %s key %s", v.scope, name))
	}
	if !slices.Contains(want, k.Type) {
		panic(fmt.Sprintf("config: %s is of type %s", name, k.Type))
	}
	if t, ok := v.typed[name]; ok {
		return t
	}
	if v.parent != nil && len(k.Inherits) > 0 {
		if text, _, ok := v.inherited(k); ok {
			if t, err := k.parseType(text); err == nil {
				return t
			}
		}
		return nil
	}
	return k.parsed
}

// Int64 returns an INT, SHORT or LONG value, or 0 for null (see [Values.Has]).
func (v *Values) Int64(name string) int64 {
	n, _ := v.value(name, TypeInt, TypeShort, TypeLong).(int64)
	return n
}

// Int returns an INT or SHORT value, or 0 for null.
func (v *Values) Int(name string) int {
	n, _ := v.value(name, TypeInt, TypeShort).(int64)
	return int(n)
}

// Int32 returns an INT or SHORT value, or 0 for null.
func (v *Values) Int32(name string) int32 { return int32(v.Int(name)) }

// Bool returns a BOOLEAN value.
func (v *Values) Bool(name string) bool {
	b, _ := v.value(name, TypeBoolean).(bool)
	return b
}

// Float returns a DOUBLE value.
func (v *Values) Float(name string) float64 {
	f, _ := v.value(name, TypeDouble).(float64)
	return f
}

// String returns a STRING, CLASS or PASSWORD value, or "" for null.
func (v *Values) String(name string) string {
	s, _ := v.value(name, TypeString, TypeClass, TypePassword).(string)
	return s
}

// List returns a LIST value, or nil for null or an empty list. The caller must not change the
// slice.
func (v *Values) List(name string) []string {
	l, _ := v.value(name, TypeList).([]string)
	return l
}

// Millis returns a setting in milliseconds as a duration. A value that would overflow is capped at
// the maximum duration.
func (v *Values) Millis(name string) time.Duration {
	ms := v.Int64(name)
	if ms > int64(maxDuration/time.Millisecond) {
		return maxDuration
	}
	return time.Duration(ms) * time.Millisecond
}

const maxDuration = time.Duration(1<<63 - 1)

// Has reports whether the key has a value, including a default.
func (v *Values) Has(name string) bool {
	k := Lookup(v.scope, name)
	if k == nil {
		return false
	}
	_, _, ok := v.raw(k)
	return ok
}

// Text returns the unparsed value of a setting, and whether the setting has a value.
func (v *Values) Text(name string) (string, bool) {
	k := Lookup(v.scope, name)
	if k == nil {
		if s, ok := v.extra[name]; ok {
			return s, true
		}
		return v.javaText(name)
	}
	s, _, ok := v.raw(k)
	return s, ok
}

// Source says where a value comes from. For a topic or group key without an override it is the
// source of the inherited broker key.
func (v *Values) Source(name string) Source {
	k := Lookup(v.scope, name)
	if k == nil {
		return SourceUnknown
	}
	_, s, _ := v.raw(k)
	return s
}

// Extra returns a copy of the properties whose names are not known keys.
func (v *Values) Extra() map[string]string { return maps.Clone(v.extra) }
