package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/javafloat"
)

// Entry describes one key of a resource for DescribeConfigs.
type Entry struct {
	Name      string
	Value     *string // Value is nil if the value is null or secret.
	Source    Source
	Type      Type
	Sensitive bool
	ReadOnly  bool
	Synonyms  []Synonym // Synonyms lists all sources of the value, in order of precedence.
	Doc       string    // see [Key.Documentation]; "" for an unknown setting
}

// Synonym is one source of a value.
type Synonym struct {
	Name   string
	Value  *string
	Source Source
}

// DescribeBroker describes the documented keys of a running broker, and its unknown properties. It
// includes a gregor-specific key only if the key is set, or is passed as an argument.
func (l *Live) DescribeBroker(asked ...string) []Entry {
	v := l.Load()
	var entries []Entry
	for _, k := range Keys(ScopeBroker) {
		_, set := v.source[k.Name]
		isUnasked := k.Own && !slices.Contains(asked, k.Name)
		if !set && (k.Internal || k.Removed || isUnasked || k.dynamicOnly()) {
			continue
		}
		e := k.entry(v)
		e.ReadOnly = k.Update == ReadOnly
		e.Synonyms = v.synonyms(k.Name)
		e.Source = SourceDefault
		if len(e.Synonyms) > 0 {
			e.Source = e.Synonyms[0].Source
		}
		if _, ok := v.references[e.Source][k.Name]; ok {
			e.Value = e.Synonyms[0].Value
		}
		entries = append(entries, e)
	}
	others := maps.Clone(v.extra)
	for _, source := range runTimeSources {
		for name, r := range v.references[source] {
			others[name] = r.written
		}
	}
	for _, name := range sortedKeys(others) {
		if Lookup(ScopeBroker, name) != nil || mayBeSecret(name, others[name]) && v.synonyms(name)[0].Source == SourceStatic {
			continue
		}
		// The entry and its synonyms carry no values, because an unknown property may be a secret.
		synonyms := v.synonyms(name)
		source := synonyms[0].Source
		entries = append(entries, Entry{Name: name, Source: source, Sensitive: true, ReadOnly: source == SourceStatic, Synonyms: synonyms})
	}
	return entries
}

// DescribeDefaults describes the dynamic cluster-wide defaults of the broker settings.
func (l *Live) DescribeDefaults() []Entry {
	v := l.Load()
	var entries []Entry
	for _, layer := range v.layers {
		if layer.source != SourceClusterDefault {
			continue
		}
		written := map[string]string{}
		maps.Copy(written, layer.props)
		for name, r := range v.references[layer.source] {
			written[name] = r.written
		}
		for _, name := range sortedKeys(written) {
			value := written[name]
			e := Entry{Name: name, Value: &value, Source: SourceClusterDefault}
			if k := Lookup(ScopeBroker, name); k == nil || k.Sensitive() {
				e.Sensitive, e.Value = true, nil
			} else {
				e.Type, e.ReadOnly, e.Doc = k.Type, k.Update == ReadOnly, k.Documentation()
			}
			e.Synonyms = []Synonym{{Name: name, Value: e.Value, Source: SourceClusterDefault}}
			entries = append(entries, e)
		}
	}
	return entries
}

// Describe describes the documented keys of a topic, a group or a client metrics subscription.
func (v *Values) Describe() []Entry {
	var entries []Entry
	for _, k := range Keys(v.scope) {
		own, set := v.source[k.Name]
		if k.Internal && (!set || k.Name != restoreKey) || k.Own && !set {
			continue
		}
		e := k.entry(v)
		var syn []Synonym
		switch {
		case v.scope == ScopeClientMetrics:
			// A client metrics subscription has neither defaults nor synonyms.
		case len(k.Inherits) > 0:
			syn = v.parent.synonyms(k.Inherits[0].Name)
		case v.scope == ScopeGroup:
			syn = []Synonym{{Name: k.Name, Value: k.Default, Source: SourceDefault}}
		}
		if set {
			syn = append([]Synonym{{Name: k.Name, Value: e.Value, Source: own}}, syn...)
		}
		e.Synonyms, e.Source = syn, SourceDefault
		if len(syn) > 0 {
			e.Source = syn[0].Source
		}
		entries = append(entries, e)
	}
	return entries
}

// dynamicOnly reports whether a key can be set only at run time, not in a properties file. Only the
// replication throttles are such keys.
func (k *Key) dynamicOnly() bool {
	return strings.HasSuffix(k.Name, "replication.throttled.rate") || k.Name == "replica.alter.log.dirs.io.max.bytes.per.second"
}

func (k *Key) entry(v *Values) Entry {
	e := Entry{Name: k.Name, Type: k.Type, Sensitive: k.Sensitive(), Doc: k.Documentation()}
	if _, ok := v.Text(k.Name); ok && !e.Sensitive {
		text := k.format(v.value(k.Name, k.Type))
		e.Value = &text
	}
	return e
}

// groupsOfSynonyms are broker keys for the same setting in different units. The first one that is
// set wins.
var groupsOfSynonyms = [][]string{
	{"log.roll.ms", "log.roll.hours"},
	{"log.roll.jitter.ms", "log.roll.jitter.hours"},
	{"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
}

func brokerSynonyms(name string) []string {
	// log.flush.interval.ms falls back to log.flush.scheduler.interval.ms, but not vice versa.
	if name == "log.flush.interval.ms" {
		return []string{name, "log.flush.scheduler.interval.ms"}
	}
	for _, group := range groupsOfSynonyms {
		if slices.Contains(group, name) {
			return group
		}
	}
	return []string{name}
}

// synonyms lists the sources of a broker setting's value, in order of precedence. The list includes
// equivalent keys, such as log.retention.hours for log.retention.ms. As in Kafka, it starts at the
// first entry with exactly the requested name. So the list for log.retention.ms is empty if only
// log.retention.hours is set.
func (v *Values) synonyms(name string) []Synonym {
	var all []Synonym
	add := func(name, value string, source Source) {
		s := Synonym{Name: name, Value: &value, Source: source}
		if k := Lookup(ScopeBroker, name); k == nil || k.Sensitive() {
			s.Value = nil
		}
		all = append(all, s)
	}
	group := brokerSynonyms(name)
	for _, l := range v.layers {
		for _, n := range group {
			if r, ok := v.references[l.source][n]; ok {
				// The value refers to a config provider, as in ${file:PATH:KEY}. Show that text,
				// and not what it resolves to. Otherwise a user who may alter settings could read
				// any file of the broker.
				add(n, r.written, l.source)
			} else if text, ok := l.props[n]; ok {
				add(n, text, l.source)
			}
		}
	}
	for _, n := range group {
		if k := Lookup(ScopeBroker, n); k != nil && k.Default != nil {
			add(n, *k.Default, SourceDefault)
		}
	}
	for len(all) > 0 && all[0].Name != name {
		all = all[1:]
	}
	return all
}

// format formats a typed value like Kafka.
func (k *Key) format(v any) string {
	switch v := v.(type) {
	case bool:
		return strconv.FormatBool(v)
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		return javafloat.Format(v, 64)
	case []string:
		return strings.Join(v, ",")
	case string:
		return v
	}
	return ""
}
