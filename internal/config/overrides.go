package config

import (
	"errors"
	"maps"
)

// runTimeSources lists the sources of dynamic settings, in order of precedence.
var runTimeSources = []Source{SourceBroker, SourceClusterDefault}

// overrides contains a node's dynamic settings, with their references resolved. They may be
// invalid. Nothing in this file asks a provider, so trying many combinations reads no file.
type overrides struct {
	values     map[Source]map[string]string
	references map[Source]references
}

func anySetting(string) bool { return true }

// with returns a copy of v that has the selected dynamic settings of wanted instead of its own.
func (v *Values) with(wanted *overrides, isSelected func(name string) bool) (*Values, error) {
	var layers []layer
	merged := map[Source]references{}
	for _, source := range runTimeSources {
		layers = append(layers, layer{source, overlay(v.layer(source), wanted.values[source], isSelected)})
		merged[source] = overlay(v.references[source], wanted.references[source], isSelected)
	}
	next, err := newValues(ScopeBroker, nil, append(layers, layer{SourceStatic, v.staticProps()})...)
	if err != nil {
		return nil, err
	}
	next.leftovers = v.leftovers
	next.references = merged
	if err := checkBroker(next); err != nil {
		return nil, errors.New(next.Redact(err.Error()))
	}
	return next, nil
}

// overlay returns the selected settings of wanted, and the others of old.
func overlay[V any](old, wanted map[string]V, isSelected func(name string) bool) map[string]V {
	next := map[string]V{}
	maps.Copy(next, wanted)
	maps.DeleteFunc(next, func(name string, _ V) bool { return !isSelected(name) })
	for name, value := range old {
		if !isSelected(name) {
			next[name] = value
		}
	}
	return next
}

// overrides returns the dynamic settings of v.
func (v *Values) overrides() *overrides {
	values := map[Source]map[string]string{}
	for _, source := range runTimeSources {
		values[source] = v.layer(source)
	}
	return &overrides{values, v.references}
}

// changedBy returns the sorted names of the dynamic settings that differ in wanted, either as
// written or as resolved.
func (v *Values) changedBy(wanted *overrides) []string {
	sameValue := func(a, b string) bool { return a == b }
	sameReference := func(a, b reference) bool { return a.written == b.written }
	var names []string
	for _, source := range runTimeSources {
		names = append(names, changedNames(v.layer(source), wanted.values[source], sameValue)...)
		names = append(names, changedNames(v.references[source], wanted.references[source], sameReference)...)
	}
	return sortedSet(names)
}

// changedNames returns the settings that wanted adds to old, alters or deletes.
func changedNames[V any](old, wanted map[string]V, same func(a, b V) bool) []string {
	var names []string
	for name, value := range wanted {
		if before, found := old[name]; !found || !same(before, value) {
			names = append(names, name)
		}
	}
	for name := range old {
		if _, found := wanted[name]; !found {
			names = append(names, name)
		}
	}
	return names
}

// layer returns the properties of one source.
func (v *Values) layer(source Source) map[string]string {
	for _, l := range v.layers {
		if l.source == source {
			return l.props
		}
	}
	return nil
}
